// A server that takes spans or log records, as units and settings describe it.

import { z } from 'zod';

export const collectorContent = z.strictObject({
  /** The first three are OTLP. `zipkin` is version 2 of its JSON API, and takes spans only. */
  protocol: z.enum(['grpc', 'http/protobuf', 'http/json', 'zipkin']),
  /** With `http` or `https`. Without a path, that of the signal is used, such as `/v1/traces`. */
  url: z.string().refine((text) => URL.canParse(text)),
  headers: z.record(z.string(), z.string().meta({ secret: true })),
  gzip: z.boolean(),
  /** PEM. The default is the system's roots. */
  ca: z.string().optional(),
  /** A tenant says where it leads, which may not be inside the cluster. */
  outside: z.literal(true).optional(),
});
export type Collector = z.infer<typeof collectorContent>;

/**
 * The URL of a collector from what people write: a URL, or `host:port`, which `insecure` gives a scheme. Null if it is
 * neither, or if it has a user name, which would show in logs.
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
