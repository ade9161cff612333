// Finds the listener unit for a listener of a Gateway. A shared Gateway uses a port of the fleet or the folder, and must
// agree with its settings. A separate one binds the port that the leader has recorded in the Gateway's Service.

import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { type Output, emit, sameOutput } from '#operator/compile/engine/emit.ts';
import { fleetSource } from '#operator/compile/listeners/fleet-listeners.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import type { GatewayListener } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { gatewayServiceName, isGatewayService } from '#operator/dialects/gateway-api/resources/placement.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import { type Reader, type CellKind, levels } from '#operator/compile/engine/graph.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { find, withMetadata } from '#operator/compile/engine/inputs.ts';
import { deciderOf, settingsOf } from '#operator/compile/listeners/listeners.ts';
import {
  type StreamPort,
  type StreamProtocol,
  fleetStreamPort,
  streamPort,
} from '#operator/dialects/ingress/compile/stream-ports.ts';
import { hasStreamServiceCell } from '#operator/dialects/ingress/nginx/compile/stream-services.ts';
import { listenerOf } from '#proxy/common/contract/units/names.ts';
import { allocatedPorts } from '../claims.ts';
import type { ClientValidation } from './client-validation.ts';
import { hasTls, streamModeOf } from './listener-rules.ts';
import { isClusterOnly } from '../../resources/routability.ts';
import { gatewayOptions } from '../options.ts';

export interface WantedPort {
  readonly port: number;
  readonly https: boolean;
  readonly clients: ClientValidation;
  readonly stream?: StreamContent['mode'] | undefined;
  /** The namespace of the Gateway. */
  readonly namespace: string;
}

/** `namespace` is that of the Gateway. */
export function wantedPort(listener: GatewayListener, namespace: string, clients: ClientValidation): WantedPort {
  return { port: listener.port, https: hasTls(listener), stream: streamModeOf(listener), clients, namespace };
}

export function sharedPort(read: Reader, wanted: WantedPort): { unit: string } | { unavailable: string } {
  const { port, https, clients, stream } = wanted;
  if (stream === 'tcp' || stream === 'udp') return sharedStreamPort(read, stream, wanted);
  const ofFleet = read.get(fleetInput, '') !== null;
  const separate = ofFleet ? ', or use a GatewayClass with the placement `separate`' : '';
  if (port === read.get(ingressOptions, '').private) {
    return { unavailable: `port ${port} is the private port for clients inside the cluster; choose another port` };
  }
  const settings = settingsOf(read, String(port));
  if (settings === null) {
    const line = `- {name: port-${port}, port: ${port}${https ? ', https: true' : ''}}`;
    const unavailable = ofFleet
      ? `proxies do not listen on port ${port}; add \`${line}\` to \`proxy.ports\` in the values of the chart${separate}`
      : `an HTTPServer with errors has port ${port}; correct it, or choose another port`;
    return { unavailable };
  }
  const differs = (what: string): { unavailable: string } => ({
    unavailable: `port ${port} ${what}, as set by ${deciderOf(read, String(port))}; choose another port${separate}`,
  });
  if (settings.https !== https) return differs(`is ${settings.https ? 'HTTPS' : 'HTTP'}`);
  if (stream === 'passthrough' && settings.clientAuth !== 'none') return differs('verifies client certificates');
  const isSame = settings.clientAuth === clients.clientAuth && settings.caCertBase64.trim() === clients.ca.trim();
  if (clients.clientAuth !== 'none' && !isSame) {
    return differs(`verifies ${settings.clientAuth === 'none' ? 'no client certificates' : 'clients differently'}`);
  }
  return { unit: listenerOf(port, settings.address) };
}

/** Whoever has such a port gets all of its traffic, so with strict tenancy the administrator assigns it. */
function sharedStreamPort(read: Reader, protocol: StreamProtocol, { port, namespace }: WantedPort): StreamPort {
  const found = streamPort(read, protocol, port);
  if ('unavailable' in found) return found;
  if (read.get(hasStreamServiceCell, `${protocol}/${port}`)) {
    return { unavailable: `port ${port} is in the ConfigMap of --${protocol}-services-configmap; choose another port` };
  }
  const configured = fleetStreamPort(read, protocol, port);
  const owner = configured?.gatewayNamespace;
  if (configured === undefined || owner === namespace || (owner === undefined && !isStrict(read))) return found;
  const unavailable = `port ${port} is not assigned to namespace ${namespace}; set its \`gatewayNamespace\` in \`proxy.ports\` of the chart, or choose another port`;
  return { unavailable };
}

/** The listener unit of a TCP or UDP port, which several Gateways may share. Key: `protocol/port`. */
export const sharedStreamPortCell: CellKind<Output> = {
  name: 'gateway-stream-port',
  level: levels.pipelines,
  same: sameOutput,
  compute(key, read) {
    const [protocol, port] = key.split('/');
    const found = streamPort(read, protocol === 'udp' ? 'udp' : 'tcp', Number(port));
    return {
      units: 'unit' in found ? [emit('listener', found.unit, found.content, [fleetSource])] : [],
      diagnostics: [],
    };
  },
};

/** The port on the proxy Pods. Null until the leader has allocated one. */
export function allocatedPort(read: Reader, gateway: Origin, port: number): number | null {
  const { servicesIn, assumesChart } = read.get(gatewayOptions, '');
  if (servicesIn === null) return assumesChart === true ? port : null;
  const name = gatewayServiceName(gateway.namespace, gateway.name);
  const service = withMetadata(read, `Service/${servicesIn}/${name}`)?.object;
  if (service?.kind !== 'Service' || !isGatewayService(service)) return null;
  const { ports, type } = service.spec;
  // A Gateway that now asks for cluster-internal addresses serves nothing until its Service has stopped being public.
  const { addresses = [] } = find(read, 'Gateway', gateway.namespace, gateway.name)?.object?.spec ?? {};
  if (type !== 'ClusterIP' && isClusterOnly(addresses)) return null;
  const target = ports.find((each) => each.port === port)?.targetPort;
  if (typeof target !== 'number' || target < 1 || target > 65_535) return null;
  // A Service that was edited by hand must not take a port that is in use.
  const isTaken =
    ports.find(({ targetPort }) => targetPort === target)?.port !== port ||
    read.get(allocatedPorts, `${servicesIn} ${target}`)?.first()?.value !== name ||
    read.get(fleetInput, '')?.ports.some((each) => each.bindPort === target || each.port === target) === true;
  return isTaken ? null : target;
}
