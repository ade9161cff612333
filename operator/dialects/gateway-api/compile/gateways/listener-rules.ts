// The specification's rules for a listener that can be checked from the Gateway's spec alone: protocol, conflicts and
// route kinds.

import type { GatewayListener, GatewaySpec } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { gatewayGroup } from '#operator/dialects/gateway-api/resources/shared.ts';
import type { Fault, GatewayFacts, ListenerFacts, ListenerRefusal } from '../facts.ts';
import { covers } from '../hostnames.ts';

export type FieldFault<Reason extends string> = Fault<Reason> & { readonly field: string };

export interface Listeners {
  readonly listeners: readonly GatewayListener[];
}

export type Conflict = FieldFault<'HostnameConflict' | 'ProtocolConflict'>;

const routeKinds = ['HTTPRoute', 'GRPCRoute'];

function speaksHttp({ protocol }: GatewayListener): boolean {
  return protocol === 'HTTP' || protocol === 'HTTPS';
}

export function gatewayRefusal(spec: GatewaySpec): FieldFault<NonNullable<GatewayFacts['refused']>['reason']> | null {
  const parameters = spec.infrastructure?.parametersRef;
  if (parameters !== undefined) {
    const message = `parameters (${parameters.kind} ${parameters.name}) are not supported; remove \`parametersRef\`, and choose the placement with \`gatewayClassName\``;
    return { reason: 'InvalidParameters', field: 'spec.infrastructure.parametersRef', message };
  }
  for (const [index, { type }] of spec.addresses.entries()) {
    if (type === 'IPAddress') continue;
    const message = `addresses of type ${type} are not supported; use IPAddress`;
    return { reason: 'UnsupportedAddress', field: `spec.addresses[${index}].type`, message };
  }
  const names = spec.listeners.map(({ name }) => name);
  const twice = names.findIndex((name, index) => names.indexOf(name) !== index);
  if (twice === -1) return null;
  const message = `two listeners are named ${names[twice]}; give each its own name`;
  return { reason: 'Invalid', field: `spec.listeners[${twice}].name`, message };
}

export function listenerRefusal(listener: GatewayListener): FieldFault<ListenerRefusal> | null {
  const { protocol, tls, allowedRoutes } = listener;
  if (!speaksHttp(listener)) {
    const message = `protocol ${protocol} is not supported; use HTTP or HTTPS`;
    return { reason: 'UnsupportedProtocol', field: 'protocol', message };
  }
  if (protocol === 'HTTP' && tls !== undefined) {
    return unsupported('tls', 'protocol HTTP does not use `tls`; set `protocol: HTTPS`');
  }
  if (tls?.mode === 'Passthrough') return unsupported('tls.mode', 'HTTPS cannot be passed through; use `Terminate`');
  const [option] = Object.keys(tls?.options ?? {});
  if (option !== undefined) {
    const message = `TLS options such as ${option} are not supported; set versions and ciphers in \`proxy.ports\` of the chart instead`;
    return unsupported('tls.options', message);
  }
  if (allowedRoutes.namespaces.from === 'Selector' && allowedRoutes.namespaces.selector === undefined) {
    return unsupported('allowedRoutes.namespaces.selector', '`from: Selector` needs a selector; add one');
  }
  return null;
}

function unsupported(field: string, message: string): FieldFault<ListenerRefusal> {
  return { reason: 'UnsupportedValue', field, message };
}

/** The other listeners on the same port. Those with an unsupported protocol never conflict. */
function siblingsOf(listener: GatewayListener, { listeners }: Listeners): readonly GatewayListener[] {
  return listeners.filter((other) => other !== listener && other.port === listener.port && speaksHttp(other));
}

/** The specification forbids picking a winner, so all listeners of a conflict are refused. */
export function conflictOf(listener: GatewayListener, spec: Listeners): Conflict | null {
  if (!speaksHttp(listener)) return null;
  const { port, protocol, hostname } = listener;
  const siblings = siblingsOf(listener, spec);
  const different = siblings.find((other) => other.protocol !== protocol);
  if (different !== undefined) {
    const message = `port ${port} is ${protocol} here, but ${different.protocol} in listener ${different.name}; move one of them to another port`;
    return { reason: 'ProtocolConflict', field: 'protocol', message };
  }
  const same = siblings.find((other) => other.hostname === hostname);
  if (same === undefined) return null;
  const message = `listener ${same.name} also has port ${port} and ${hostname === undefined ? 'no hostname' : `hostname ${hostname}`}; merge the two, or change the hostname or port of one`;
  return { reason: 'HostnameConflict', field: 'hostname', message };
}

/** A ListenerSet's listener loses to an earlier one, which is not named because it may be another tenant's. */
export function conflictWithEarlier(listener: GatewayListener, earlier: Listeners): Conflict | null {
  const { port, protocol, hostname } = listener;
  // UDP has ports of its own.
  const siblings = protocol === 'UDP' ? [] : siblingsOf(listener, earlier);
  const different = siblings.find((other) => other.protocol !== protocol);
  if (different !== undefined) {
    const message = `port ${port} is ${different.protocol} in the Gateway or an older ListenerSet; use that protocol, or another port`;
    return { reason: 'ProtocolConflict', field: 'protocol', message };
  }
  if (!siblings.some((other) => other.hostname === hostname)) return null;
  const message = `the Gateway or an older ListenerSet already has port ${port} and ${hostname === undefined ? 'no hostname' : `hostname ${hostname}`}; change the hostname or port`;
  return { reason: 'HostnameConflict', field: 'hostname', message };
}

/** The hostnames that other listeners on the same port take from this one. */
export function narrowerThan(listener: GatewayListener, spec: Listeners): string[] {
  const { hostname: own = '' } = listener;
  if (own !== '' && !own.startsWith('*')) return [];
  const others = siblingsOf(listener, spec).map(({ hostname = '' }) => hostname);
  return [...new Set(others.filter((other) => other !== own && covers(own, other)))];
}

export function overlapOf(listener: GatewayListener, spec: Listeners): ListenerFacts['overlap'] {
  if (listener.protocol !== 'HTTPS') return undefined;
  const { hostname: own = '', port } = listener;
  const other = siblingsOf(listener, spec).find(({ hostname = '' }) => covers(own, hostname) || covers(hostname, own));
  if (other === undefined) return undefined;
  const message = `the hostname overlaps with that of listener ${other.name} on port ${port}; a client that reuses a connection for the other listener gets 421`;
  return { reason: 'OverlappingHostnames', message };
}

export function kindsOf(listener: GatewayListener): {
  readonly supported: readonly string[];
  readonly fault: FieldFault<'InvalidRouteKinds'> | null;
} {
  if (!speaksHttp(listener)) return { supported: [], fault: null };
  const { kinds } = listener.allowedRoutes;
  if (kinds.length === 0) return { supported: routeKinds, fault: null };
  const known = kinds.filter(({ group, kind }) => group === gatewayGroup && routeKinds.includes(kind));
  const supported = [...new Set(known.map(({ kind }) => kind))];
  const unknown = kinds.find((kind) => !known.includes(kind));
  if (unknown === undefined) return { supported, fault: null };
  const message = `${unknown.kind} of group ${JSON.stringify(unknown.group)} is not supported; use HTTPRoute or GRPCRoute of group ${gatewayGroup}`;
  const field = `allowedRoutes.kinds[${kinds.indexOf(unknown)}]`;
  return { supported, fault: { reason: 'InvalidRouteKinds', field, message } };
}
