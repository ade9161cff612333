// TLS to servers, for the pools of pipelines and for the backends of TLS routes.

import { z } from 'zod';
import { meshFields } from '../mesh-identity.ts';

export const upstreamTls = z.strictObject({
  verify: z.boolean(),
  /** PEM; `` = the system's roots. All three fields are secret, because Secrets may have any content. */
  ca: z.string().meta({ secret: true }),
  certificate: z.string().meta({ secret: true }),
  key: z.string().meta({ secret: true }),
  /** The name that is sent as SNI and expected in each server's certificate. The default is the server's name or address. */
  serverName: z.string().optional(),
  /**
   * The certificate must have one of these names, and `serverName` is only sent. A name with a colon is a URI, such as a
   * SPIFFE ID. Any other is a DNS name.
   */
  subjectAltNames: z.array(z.string()).min(1).optional().meta({ since: 14, protects: true }),
  mesh: meshFields.upstream,
});
