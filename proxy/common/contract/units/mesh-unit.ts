// Units for sidecars that intercept the connections of their Pod. Such a sidecar starts with the unit of its Pod, and asks
// for a destination when the application first connects to its address. So its memory does not grow with the cluster.
//
//   mesh/pod/<namespace>/<pod> ──▶ mesh/networks
//   mesh/to/<address>[/<namespace of the callers>] ──▶ owner ──▶ rule ──▶ …
//                                                  └─▶ endpoints (live)

import { z } from 'zod';
import { unitName, meshUnit } from './names.ts';

/** With `detect`, a client that sends nothing for a moment counts as `tcp`. */
const portProtocol = z.enum(['http', 'tcp', 'detect']);
export type PortProtocol = z.infer<typeof portProtocol>;

const portPolicy = z.strictObject({
  protocol: portProtocol,
  /** Cleartext is refused. */
  strict: z.boolean(),
  /** SPIFFE IDs that may open opaque TCP connections. Null admits every member of the mesh. */
  tcpCallers: z.array(z.string()).nullable(),
  /** Cleartext HTTP is parsed, because a rate limit applies. Otherwise it passes unchanged. */
  limited: z.boolean(),
});
export type PortPolicy = z.infer<typeof portPolicy>;

/**
 * Stands for all ports of a Pod that no container or Service declares. When a Pod leaves its Service, a port may become
 * undeclared while callers still have HTTP connections to it. Their requests use the rule with this number as its host.
 */
export const fallbackPort = 0;

export const meshContent = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('pod'),
    audience: z.string(),
    /** The names of the Services that select the Pod. */
    services: z.array(z.string()),
    /** Its name in metrics: its first Service, or else its ServiceAccount. */
    workload: z.string(),
    addresses: z.array(z.string()),
    /** By number. Unless a port is `tcp`, the incoming listener has a rule with that number as its host. */
    ports: z.record(z.string(), portPolicy),
    /** Always `tcp`. Connections that are already parsed as HTTP use the rule of `fallbackPort`. */
    otherPorts: portPolicy,
  }),
  /** Addresses outside of these CIDRs are not in the mesh, so a sidecar need not ask for them. */
  z.strictObject({ type: z.literal('networks'), networks: z.array(z.string()) }),
  z.strictObject({
    type: z.literal('serviceAddress'),
    /** `namespace/name`. */
    service: z.string(),
    /** By number. Other ports are outside the mesh. */
    ports: z.record(
      z.string(),
      z.strictObject({
        protocol: portProtocol,
        /** For opaque TCP. */
        endpoints: z.string(),
        /** For HTTP: the owner, and the host of its rule. */
        route: z.strictObject({ owner: z.string(), host: z.string() }).nullable(),
      }),
    ),
  }),
  z.strictObject({
    type: z.literal('podAddress'),
    service: z.string(),
    meshId: z.string(),
    /** By number. `plain` ports are called without TLS, and `explicit` ones through a sidecar that does not intercept. */
    ports: z.record(z.string(), z.enum([...portProtocol.options, 'plain', 'explicit'])),
    otherPorts: z.enum(['tcp', 'plain']),
  }),
  /** The answer for an address that is not in the mesh. */
  z.strictObject({ type: z.literal('outside') }),
  /** For the console and `easegress status`. No sidecar gets it. */
  z.strictObject({
    type: z.literal('summary'),
    service: z.string(),
    mode: z.enum(['strict', 'permissive', 'disable']),
    /** Which calls from sidecars use mutual TLS. */
    encrypted: z.enum(['all', 'some', 'none']),
    /** No port of any of its Pods takes cleartext. */
    refusesCleartext: z.boolean(),
    withoutSidecar: z.array(z.string()),
  }),
]);
export type MeshContent = z.infer<typeof meshContent>;
export type MeshPart<T extends MeshContent['type']> = Extract<MeshContent, { type: T }>;

export const networksUnit = unitName('mesh', 'networks');

/** The listener in the owners of destinations. Each sidecar replaces it with its own. */
export const anyOutgoingListener = meshUnit('listener', '*', '*', 'outgoing');

/** The topic on which a sidecar lists all addresses whose units it needs. Its hello has the same list. */
export const destinationsTopic = 'destinations';
/** The number of addresses that fit into one report from a sidecar. */
export const maxDestinations = 1500;
export const destinationList = z.array(z.string().regex(/^[\da-f.:]{2,45}$/)).max(maxDestinations);

export function meshReferences(content: MeshContent): string[] {
  if (content.type === 'pod') return [networksUnit];
  if (content.type !== 'serviceAddress') return [];
  return Object.values(content.ports).flatMap(({ endpoints, route }) => [endpoints].concat(route?.owner ?? []));
}
