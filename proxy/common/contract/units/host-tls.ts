// TLS settings of one host on a shared port. The server name in the ClientHello selects them.

import { z } from 'zod';

/** The handshake requests and verifies a client certificate. Pipelines decide what the result means. */
const clientPolicy = z.strictObject({
  /** Digest of the other fields. */
  id: z.string().min(1),
  /** PEM. */
  ca: z.string().min(1).meta({ secret: true }),
  /** PEM; `` for none. */
  crl: z.string().meta({ secret: true }),
  /** Maximum number of intermediate CAs. */
  depth: z.number().int().min(0),
});
export type ClientPolicy = z.infer<typeof clientPolicy>;

export const hostTls = z.strictObject({
  clients: clientPolicy.optional(),
  /** Selects and orders the port's cipher suites for TLS 1.2. Ignored if the port has none of them. */
  ciphers: z.array(z.string()).optional(),
  /** The client's cipher suite order takes precedence. */
  clientOrder: z.literal(true).optional(),
  /** Name of the endpoints unit that gets the connections, still encrypted. */
  passthrough: z.string().optional(),
});
export type HostTls = z.infer<typeof hostTls>;
