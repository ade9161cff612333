// Decides whether an error ends an ACME order. CAs read from lagging replicas and run behind proxies with their own
// error pages, so only an explicit refusal does. After any other error, the order keeps its key, URL and challenge.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { FailedAttempt } from '../schedule.ts';
import type { CertificateRecord } from '../storage/storage.ts';
import { AcmeError } from './client.ts';

/** The CA has declared the order, its authorization or its challenge invalid, or the order cannot be completed. */
export class OrderRefusedError extends AcmeError {}

/** Problems with the name or the key, which no repetition changes (RFC 8555 6.7). */
const finalTypes = new Set(['badCSR', 'badPublicKey', 'caa', 'rejectedIdentifier', 'unsupportedIdentifier']);
const transientTypes = new Set(['', 'accountDoesNotExist', 'badNonce', 'rateLimited', 'serverInternal']);
/** An order is given up after this many consecutive attempts that got a 404, a 410 or a rejection: about four minutes. */
const maxDenials = 8;

/** Describes the failed attempt. The result's `order` is the one to continue, or undefined if it has ended. */
export function classifyFailure(
  error: unknown,
  { order }: CertificateRecord,
  now: number,
): Pick<FailedAttempt, 'message' | 'isRefusal' | 'retryAfter'> & Pick<CertificateRecord, 'order'> {
  const { type = '', status = 0, retryAfter = null } = error instanceof AcmeError ? error : {};
  const denials = isRejection(error) || status === 404 || status === 410 ? (order?.denials ?? 0) + 1 : 0;
  const isPlaced = order?.url !== undefined;
  const isRefusal =
    error instanceof OrderRefusedError ||
    (isRejection(error) && (!isPlaced || finalTypes.has(type))) ||
    (isPlaced && denials >= maxDenials);
  const isOver = order === undefined || isRefusal || (order.expiresAt ?? Infinity) < now;
  return { message: messageOf(error), isRefusal, retryAfter, order: isOver ? undefined : { ...order, denials } };
}

/** Whether the CA itself objects to the content of a request. */
export function isRejection(error: unknown): boolean {
  if (!(error instanceof AcmeError) || transientTypes.has(error.type)) return false;
  return error.status >= 400 && error.status < 500 && error.status !== 429;
}

/**
 * What a rate limit applies to; null if the error is no rate limit. ACME has no field for that, so this matches the
 * messages of Let's Encrypt.
 */
export function limitScope(error: unknown, name: string): 'account' | 'name' | 'unknown' | null {
  if (!(error instanceof AcmeError)) return null;
  const { status, type, retryAfter, message } = error;
  if (status !== 429 && type !== 'rateLimited' && retryAfter === null) return null;
  if (/too many (new orders|(new )?registrations|currently pending)/i.test(message)) return 'account';
  const domain = name.split('.').slice(-2).join('.');
  return message.includes(domain) || /too many (certificates|failed)/i.test(message) ? 'name' : 'unknown';
}
