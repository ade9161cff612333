// How long a response is fresh (RFC 9111 4.2), and when it may be used although it is stale (RFC 5861).

import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { ageOf, type Directives, millisecondsOf, timeOf } from './fields.ts';
import type { CachePolicy } from './policy.ts';
import type { Freshness } from './store/records.ts';

export interface Timing {
  /** Both on the monotonic clock. */
  readonly sentAt: number;
  readonly receivedAt: number;
  /** Date.now() at `receivedAt`. */
  readonly wallClock: number;
}

/** RFC 9110 15.1. */
export const cacheableByDefault: ReadonlySet<number> = new Set([200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501]);

/** The server's directives for this cache. */
export interface CacheDirectives {
  readonly directives: Directives;
  /** The directives also override Expires and Pragma. */
  readonly areExclusive: boolean;
}

/**
 * Computes how long a response stays fresh.
 * Null if neither the server nor the policy gives the response a lifetime.
 */
export function freshnessOf(
  { status, headers }: ResponseHead,
  control: CacheDirectives,
  { policy, timing }: { readonly policy: CachePolicy; readonly timing: Timing },
): Freshness | null {
  const { directives } = control;
  const { sentAt, receivedAt, wallClock } = timing;
  const date = timeOf(headers.get('date')) ?? wallClock;
  const explicit = explicitLifetime(headers, control, date);
  const expiration = status < 400 ? policy.expiration : policy.errorExpiration;
  if (explicit === null && (expiration <= 0 || !(policy.codes ?? cacheableByDefault).has(status))) return null;
  // Without Age the response is first-hand: the time that the server took to render it is not part of its age.
  const ageHeader = ageOf(headers);
  // Date is rounded down to seconds, which would otherwise take up to a second from `max-age=1`.
  const age = Math.max(wallClock - date - 999, ageHeader === null ? 0 : ageHeader + receivedAt - sentAt);
  const left = Math.min(explicit === null ? expiration : explicit - age, policy.maxExpiration);
  const isStrict =
    directives.has('must-revalidate') || directives.has('proxy-revalidate') || directives.has('no-cache');
  const mustRevalidate = isStrict || directives.has('s-maxage');
  // The policy's defaults do not apply to responses that the server never meant to be reused without revalidation.
  const grace = (directive: string, byDefault: number): number =>
    isStrict ? 0 : (millisecondsOf(directives.get(directive)) ?? (mustRevalidate || explicit === 0 ? 0 : byDefault));
  return {
    generatedAt: receivedAt - age,
    expiresAt: receivedAt + left,
    staleWhileRevalidate: grace('stale-while-revalidate', policy.staleWhileRevalidate),
    staleIfError: grace('stale-if-error', policy.staleIfError),
    mustRevalidate,
  };
}

/** An invalid lifetime is 0. */
function explicitLifetime(
  headers: HeaderList,
  { directives, areExclusive }: CacheDirectives,
  date: number,
): number | null {
  if (directives.has('no-cache')) return 0;
  const maxAge = directives.get('s-maxage') ?? directives.get('max-age');
  if (maxAge !== undefined) return millisecondsOf(maxAge) ?? 0;
  if (areExclusive) return directives.has('must-revalidate') ? 0 : null;
  if (headers.has('expires')) return Math.max(0, (timeOf(headers.getAll('expires').join(',')) ?? date) - date);
  return directives.has('must-revalidate') || headers.get('pragma')?.toLowerCase() === 'no-cache' ? 0 : null;
}

/** `refresh`: serve it and revalidate in the background. `request`: the client demands a newer one (RFC 9111 5.2.1). */
export function usability(
  stored: Freshness,
  demands: Directives,
  now: number,
): 'use' | 'refresh' | 'stale' | 'request' {
  const left = stored.expiresAt - now;
  if (demands.size > 0) {
    const isTooOld =
      demands.has('no-cache') ||
      now - stored.generatedAt >= (millisecondsOf(demands.get('max-age')) ?? Number.POSITIVE_INFINITY) ||
      left < (millisecondsOf(demands.get('min-fresh')) ?? Number.NEGATIVE_INFINITY);
    if (isTooOld) return 'request';
    const maxStale = demands.get('max-stale');
    if (!stored.mustRevalidate && (maxStale === '' || -left < (millisecondsOf(maxStale) ?? 0))) return 'use';
  }
  if (left > 0) return 'use';
  return -left < stored.staleWhileRevalidate ? 'refresh' : 'stale';
}

export function coversError({ expiresAt, staleIfError }: Freshness, now: number): boolean {
  return staleIfError > 0 && now < expiresAt + staleIfError;
}
