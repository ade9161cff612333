// What operator and sidecars agree on. A sidecar is a proxy whose audience is its service, and all instances of a service
// share one view. So units only name what differs between instances, and each sidecar fills it in from its flags:
//
//   listener/mesh/<namespace>/<service>/incoming     address and port of --incoming
//   listener/mesh/<namespace>/<service>/outgoing     address and port of --outgoing
//   a server with the host `application.invalid`     --application-host and --port

import { z } from 'zod';
import { parseMeshUnit, unitName } from './units/names.ts';

export const sidecarPorts = { admin: 13_000, incoming: 13_001, outgoing: 13_002, registry: 13_009 } as const;

/** A sidecar that intercepts answers the kubelet's probes here. */
export const probePort = 13_003;
/** The connections of this user are not intercepted. It must differ from 65532, which many images use. */
export const sidecarUser = 13_001;

const podPrefix = 'pod:';

/** A sidecar that intercepts has a view of its own. This name takes the place of the service in its audience and units. */
export function podMember(pod: string): string {
  return `${podPrefix}${pod}`;
}

/** The reverse of podMember(). Null for the name of a service. */
export function podOfMember(name: string): string | null {
  return name.startsWith(podPrefix) ? name.slice(podPrefix.length) : null;
}

export interface MeshServiceName {
  readonly namespace: string;
  readonly name: string;
}

export type SidecarSide = 'incoming' | 'outgoing';

/** Stands for the application beside the sidecar. The name never resolves (RFC 6761 6.4). */
export const applicationHost = 'application.invalid';

/** A request header on the push port: `<namespace>/<service>`. It is a claim, which the token must back up. */
export const serviceClaimHeader = 'easegress-service';

const audiencePrefix = 'mesh/';

export function sidecarAudience({ namespace, name }: MeshServiceName): string {
  return `${audiencePrefix}${namespace}/${name}`;
}

export function isSidecar(audiences: readonly string[]): boolean {
  return audiences.some((audience) => audience.startsWith(audiencePrefix));
}

/** Returns null unless the audiences are exactly the audience of one service. */
export function serviceOfSidecar(audiences: readonly string[]): MeshServiceName | null {
  const [, namespace, name] = /^mesh\/([^/*]+)\/([^/*]+)$/.exec(audiences[0] ?? '') ?? [];
  return audiences.length !== 1 || namespace === undefined || name === undefined ? null : { namespace, name };
}

export function sidecarListener(service: MeshServiceName, side: SidecarSide): string {
  return unitName('listener', sidecarAudience(service), side);
}

export function isSidecarListener(unit: string): boolean {
  const side = parseMeshUnit('listener', unit)?.side;
  return side === 'incoming' || side === 'outgoing';
}

/** The topic on which a sidecar outside Kubernetes announces its instance. */
export const instanceTopic = 'instance';

export const instanceReport = z.object({
  /** Where other sidecars reach its incoming listener. */
  ip: z.union([z.ipv4(), z.ipv6()]),
  port: z.int().min(1).max(65_535),
  labels: z.record(z.string().max(317), z.string().max(63)).refine((labels) => Object.keys(labels).length <= 64),
  /** `failing`: the last alive probe failed. `leaving`: the sidecar is shutting down, or the application has deregistered. */
  state: z.enum(['alive', 'failing', 'leaving']),
  /** Milliseconds between two probes and reports. */
  intervalMs: z.int().min(10).max(600_000),
});
export type InstanceReport = z.infer<typeof instanceReport>;

/**
 * The operator keeps each announced instance as an EndpointSlice of its service, with this label and the labels of the
 * instance. The slice has one address and one port, which is that of the incoming listener.
 */
export const announcedInstanceLabel = 'easegress.megaease.com/announced-instance';

/** The audience that lets a sidecar act as any service. A token gets it if its line in the token file lists no audience. */
export const anyServiceAudience = 'mesh/*';
