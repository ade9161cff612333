// The settings for TLS to upstream servers. The pools of pipelines and the backends of TLS routes use them.

import { z } from 'zod';
import { meshFields } from '../mesh-identity.ts';

export const upstreamTls = z.strictObject({
  verify: z.boolean(),
  /**
   * The trusted CAs as PEM, or `` for the system's roots. `ca`, `certificate` and `key` are all marked as secret,
   * because they can come from Secrets, which may hold anything.
   */
  ca: z.string().meta({ secret: true }),
  certificate: z.string().meta({ secret: true }),
  key: z.string().meta({ secret: true }),
  /** The name that is sent as SNI and expected in each server's certificate. The default is the server's name or address. */
  serverName: z.string().optional(),
  /**
   * If set, the server's certificate must have one of these names, and `serverName` is only used for SNI. A name with a
   * colon is a URI, such as a SPIFFE ID. Any other name is a DNS name.
   */
  subjectAltNames: z.array(z.string()).min(1).optional(),
  mesh: meshFields.upstream,
});
