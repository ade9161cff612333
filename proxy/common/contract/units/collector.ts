// A server that receives spans or log records, as described in units and settings.

import { z } from 'zod';

export const collectorContent = z.strictObject({
  /** The first three are OTLP. `zipkin` is version 2 of its JSON API, and takes spans only. */
  protocol: z.enum(['grpc', 'http/protobuf', 'http/json', 'zipkin']),
  /** An `http` or `https` URL. Without a path, the signal's default path is used, such as `/v1/traces`. */
  url: z.string().refine((text) => URL.canParse(text)),
  headers: z.record(z.string(), z.string().meta({ secret: true })),
  gzip: z.boolean(),
  /** PEM. The default is the system's roots. */
  ca: z.string().optional(),
  /** A tenant chose this address, so it must not be inside the cluster. */
  outside: z.literal(true).optional(),
  /** The host is a tenant's Service, so the company's HTTP proxy is not used even if the name does not resolve. */
  isService: z.literal(true).optional(),
});
export type Collector = z.infer<typeof collectorContent>;

/**
 * Builds a collector URL from user input: a URL, or `host:port`, for which `insecure` selects the scheme. Returns null
 * if it is neither, or if it has a user name, which would appear in logs.
 */
export function collectorUrl(endpoint: string, insecure = false): string | null {
  const text = endpoint.trim();
  const url = URL.parse(text.includes('://') ? text : `${insecure ? 'http' : 'https'}://${text}`);
  if (url === null || url.hostname === '' || url.username !== '' || url.password !== '') return null;
  return url.protocol === 'http:' || url.protocol === 'https:' ? url.href : null;
}

const transportHeader =
  /^(connection|content-(length|type|encoding)|host|keep-alive|proxy-connection|te|transfer-encoding|upgrade)$/i;

/** Whether both HTTP and gRPC can carry the header. */
export function isCollectorHeader(name: string, value: string): boolean {
  return /^[\w.-]+$/.test(name) && !transportHeader.test(name) && /^[\x20-\x7e]*$/.test(value);
}
