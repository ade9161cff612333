// Settings of the ports that Gateways open: their own ports in a cluster, and in a folder the ports without an HTTPServer.

import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { fleetPort } from '#operator/compile/listeners/fleet.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { find, type Parsed, type PortSettings } from '#operator/compile/engine/inputs.ts';
import { portSettingsOf } from '#operator/compile/listeners/port-settings.ts';
import { defaultPortSettings } from '#operator/dialects/ingress/compile/stream-ports.ts';
import type { GatewayListener } from '../../resources/gateway.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { gatewayPorts } from '../claims.ts';
import { classOf } from './classes.ts';
import { type ClientValidation, clientValidationOf, lacksAuthority, noValidation } from './client-validation.ts';
import {
  conflictOf,
  gatewayRefusal,
  routabilityObstacle,
  listenerRefusal,
  hasTls,
  terminatesTls,
} from './listener-rules.ts';
import { admittedListeners, firstOverLimit } from './listener-sets.ts';

/** `key`: `namespace/name`. */
export function findGateway(read: Reader, key: string): Parsed<'Gateway'> | null {
  const slash = key.indexOf('/');
  return find(read, 'Gateway', key.slice(0, slash), key.slice(slash + 1));
}

/** Limits, trusted peers and the TLS policy come from the fleet's Ingress port with the same protocol. */
export function ownPortSettings(read: Reader, https: boolean, { clientAuth, ca }: ClientValidation): PortSettings {
  const ingress = read.get(ingressOptions, '');
  const model = fleetPort(read, String(ingress[https ? 'https' : 'http'])) ?? defaultPortSettings;
  const fixed = { address: '', https, http3: ingress.http3, refused: false, clientCa: '', clientCrl: '' };
  const settings = portSettingsOf({ ...model, ...fixed });
  if (clientAuth === 'none') return settings;
  // portSettingsOf() wrote this JSON.
  const tls = canonicalJson({ ...(JSON.parse(settings.tls) as TlsContent), clientAuth, ca });
  return { ...settings, clientAuth, caCertBase64: ca, tls };
}

/** In a folder, the oldest Gateway with a valid listener on the port decides its settings. Reads only inputs. */
export function portOfGateways(
  read: Reader,
  port: string,
): { gateway: string; title: string; settings: PortSettings } | null {
  const ingress = read.get(ingressOptions, '');
  if (port === String(ingress.private)) return null;
  // A Gateway appears once for each of its ListenerSets that has the port.
  const examined = new Set<string>();
  for (const [, gateway] of read.get(gatewayPorts, port)?.entries() ?? []) {
    if (examined.has(gateway)) continue;
    examined.add(gateway);
    const { object, source } = findGateway(read, gateway) ?? {};
    if (object === undefined || object === null || source === undefined) continue;
    const { spec } = object;
    const found = classOf(read, spec.gatewayClassName);
    if (found.state !== 'ours' || found.placement.kind === 'separate' || gatewayRefusal(spec) !== null) continue;
    if (spec.addresses.some(({ value }) => value !== '') || routabilityObstacle(spec, false) !== null) continue;
    const listener = firstListenerOn(read, object, Number(port));
    if (listener === undefined) continue;
    const https = hasTls(listener);
    const clients = terminatesTls(listener)
      ? clientValidationOf(read, source.origin, spec, listener.port)
      : noValidation;
    if (!lacksAuthority(clients))
      return { gateway, title: `Gateway ${gateway}`, settings: ownPortSettings(read, https, clients) };
  }
  return null;
}

/**
 * Returns the first valid HTTP, HTTPS or TLS listener on the port. The Gateway's own listeners come before those of its
 * ListenerSets.
 */
function firstListenerOn(read: Reader, gateway: TypedObject<'Gateway'>, port: number): GatewayListener | undefined {
  const { namespace, name, spec } = gateway;
  const opensPort = (each: GatewayListener): boolean =>
    each.port === port && (each.protocol === 'HTTP' || hasTls(each)) && listenerRefusal(each) === null;
  const own = spec.listeners.find((each) => opensPort(each) && conflictOf(each, spec) === null);
  if (own !== undefined) return own;
  const scope = { gateway: `${namespace}/${name}`, port };
  for (const { listener } of admittedListeners(read, gateway, scope, firstOverLimit(read, gateway))) {
    if (opensPort(listener)) return listener;
  }
  return undefined;
}
