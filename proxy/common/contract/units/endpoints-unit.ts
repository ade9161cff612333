// The content of an endpoints unit (units.ts): the addresses of a Service's port, or of a pool with registries.

import { z } from 'zod';

export const upstreamProtocol = z.enum(['http1', 'http2', 'auto']);

/** Live. Name: `endpoints/<namespace>/<service>/<port name or number>`. */
export const endpointsContent = z.strictObject({
  scheme: z.enum(['http', 'https']),
  /** The default is `http1`. */
  protocol: upstreamProtocol.optional(),
  /** If set, the requests of one client address go to the same endpoint, whatever the balancer. */
  affinity: z.literal('client').optional(),
  /**
   * The registry services that supply the addresses. An upstream's `servers` are then only a fallback. While a service
   * is not `known`, a proxy keeps its current addresses for that service.
   */
  discovery: z.array(z.strictObject({ registry: z.string(), service: z.string(), known: z.boolean() })).optional(),
  addresses: z.array(
    z.strictObject({
      ip: z.string(),
      port: z.number().int(),
      ready: z.boolean(),
      terminating: z.boolean(),
      /** Index in `discovery`. `scheme` and `protocol` do not apply to such an address. */
      from: z.number().int().min(0).optional(),
      /** An address from `discovery` uses TLS. */
      secure: z.literal(true).optional(),
      /** The name that resolved to `ip`. */
      host: z.string().optional(),
      /** The default is 1. */
      weight: z.number().int().min(1).optional(),
      /** Only set if the Service prefers endpoints in the zone, or on the node, of the proxy. */
      zone: z.string().optional(),
      node: z.string().optional(),
      /** A sidecar with this SPIFFE ID takes the connections, which use the mesh's mutual TLS. */
      meshId: z.string().optional(),
      /** A user wrote the address into an EndpointSlice; see `servers` of an upstream. */
      outside: z.literal(true).optional(),
    }),
  ),
});
