// The parts of units for TCP, UDP and TLS routes. Such a route is an owner with `stream`. Its one rule has the server names,
// and a path without a pipeline, which counts its connections and answers HTTP requests for those names with 503.

import { z } from 'zod';
import { upstreamTls } from './upstream-tls.ts';

/** The port serves no HTTP. With `tls`, the server name selects the route. */
export const listenerStreams = z.enum(['tcp', 'udp', 'tls']);

export const streamContent = z.strictObject({
  /** `passthrough` and `terminate` are for TLS routes. */
  mode: z.enum(['tcp', 'udp', 'passthrough', 'terminate']),
  /** Each connection picks a backend by weight, and is closed if that backend has no endpoints. */
  backends: z.array(
    z.strictObject({
      endpoints: z.string().nullable(),
      weight: z.number().int().min(1),
      /** With `terminate`: the protocol to agree to if the client offers it. */
      alpn: z.string().optional(),
      /** With `terminate`: the connection to the backend is encrypted again. */
      tls: upstreamTls.optional(),
    }),
  ),
  /**
   * What ReferenceGrants let the route reach: `namespace/service`, or `namespace` for all of its Services. The list does not
   * depend on `backends`, because a connection outlasts the route's reference to its backend, but not the grant.
   */
  grants: z.array(z.string()).optional(),
  /** Server names that belong to more specific listeners: `a.io` or `*.a.io`. */
  exceptHosts: z.array(z.string()).optional(),
  /** Every connection to a backend begins with a PROXY header of this version. */
  proxyProtocol: z.enum(['v1', 'v2']).optional(),
  /** Milliseconds; 0 disables it. */
  idleTimeout: z.number().int().min(0),
  /** For each proxy. */
  maxConnections: z.number().int().min(1).optional(),
});
export type StreamContent = z.infer<typeof streamContent>;

/** What clients speak on a port, as the scheme of a URL. */
export function schemeOfListener(content: {
  readonly protocol: string;
  readonly streams?: string | undefined;
  readonly mqtt?: unknown;
}): string {
  return content.streams ?? (content.mqtt === undefined ? content.protocol : content.protocol.replace('http', 'mqtt'));
}

export function streamProtocolOf({ mode }: StreamContent): 'TCP' | 'UDP' | 'TLS' {
  return mode === 'tcp' ? 'TCP' : mode === 'udp' ? 'UDP' : 'TLS';
}
