// The kubelet has no certificate of the mesh. So the webhook points the probes and HTTP hooks of a Pod at its sidecar, and
// passes their definitions to it.

import { z } from 'zod';

const port = z.int().min(1).max(65_535);
/** 0 means no limit. */
const timeoutSeconds = z.int().min(0);

const forwardedProbe = z.discriminatedUnion('type', [
  z.object({ type: z.literal('tcpSocket'), port, timeoutSeconds }),
  z.object({
    type: z.literal('grpc'),
    port,
    timeoutSeconds,
    service: z.string().nullish(),
    mode: z.enum(['Plaintext', 'TLS']).nullish(),
  }),
  z.object({
    type: z.literal('httpGet'),
    port,
    timeoutSeconds,
    path: z.string().nullish(),
    scheme: z.string().nullish(),
    protocol: z.enum(['HTTP1', 'HTTP2']).nullish(),
    httpHeaders: z.array(z.object({ name: z.string(), value: z.string() })).nullish(),
  }),
]);
export type ForwardedProbe = z.infer<typeof forwardedProbe>;

/** By the path at which the sidecar runs each. Paths cannot be guessed, because a hook may stop the application. */
export const forwardedProbes = z.record(z.string(), forwardedProbe);
export type ForwardedProbes = z.infer<typeof forwardedProbes>;

/** Parses the table of probes that a sidecar forwards. Null if the text is not such a table. */
export function parseProbes(json: string): ForwardedProbes | null {
  try {
    return forwardedProbes.safeParse(JSON.parse(json)).data ?? null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
