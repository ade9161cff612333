// The answer to an ACME challenge (RFC 8555 8.3, RFC 8737). Name: `challenge/<id of the certificate>`. All proxies of its
// audience get it. It is not live, because the operator must know that they have it before the CA asks.

import { z } from 'zod';

/** The path of HTTP-01 challenges, up to the token. */
export const acmePrefix = '/.well-known/acme-challenge/';
/** The ALPN protocol of TLS-ALPN-01 challenges. */
export const acmeProtocol = 'acme-tls/1';

export const challengeContent = z.strictObject({
  audience: z.string(),
  type: z.enum(['http-01', 'tls-alpn-01']),
  host: z.string(),
  /** Only listeners with the same `gateway` answer; `` stands for those without one. */
  gateway: z.string(),
  token: z.string(),
  keyAuthorization: z.string(),
});
export type ChallengeContent = z.infer<typeof challengeContent>;
