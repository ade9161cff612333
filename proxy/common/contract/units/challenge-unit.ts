// The answer to an ACME challenge (RFC 8555 8.3, RFC 8737). Name: `challenge/<id of the certificate>`. All proxies of its
// audience get it. It is not live, because the operator must know that they have it before the CA asks.

import { z } from 'zod';
import type { Period } from '../../primitives/crypto/validity.ts';
import { isAutoCert } from './names.ts';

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

const warningMs = 21 * 86_400_000;

/** True in the last 21 days. An automatically renewed certificate must also be in the last quarter of its life. */
export function expiresSoon(
  { name, content }: { readonly name: string; readonly content: Period },
  now: number,
): boolean {
  return isAutoCert(name) ? isRenewalOverdue(content, now) : content.notAfter - now < warningMs;
}

/** True once less than 21 days and less than a quarter of the lifetime are left. */
export function isRenewalOverdue({ notBefore, notAfter }: Period, now: number): boolean {
  return notAfter - now < Math.min(warningMs, (notAfter - notBefore) / 4);
}
