// RateLimiter: the first entry of `urls` that fits a request decides, by its own limiter, whether it goes on at once,
// waits for its cycle, or is refused with 429. The limiters live in shared memory under a key made of the entry and
// its policy, so all threads share one rate, and an update that leaves both alone keeps the counters.

import { ProxyError } from '#proxy/exchange/error.ts';
import { HeaderList } from '#proxy/exchange/headers.ts';
import { type FilterScope, type RequestContext, defineFilter } from '#proxy/pipeline/filter.ts';
import { afterDelay } from '#proxy/pipeline/later.ts';
import { canonicalJson } from '#proxy/primitives/canonical.ts';
import { sha256 } from '#proxy/primitives/crypto/digest.ts';
import { decodedPathOf } from '#proxy/primitives/decoded-path.ts';
import { durationMs } from '#proxy/primitives/duration.ts';
import { clientNetwork } from '#proxy/primitives/ip.ts';
import { cookieOf } from '#proxy/exchange/cookies.ts';
import { type StringTest, compileStringMatcher } from '../string-matcher.ts';
import { ClientLimiters, clientTableWords } from './client-limiters.ts';
import { Limiter, limiterSlots, refused } from './limiter.ts';
import { type RateLimiterSpec, rateLimiterSchema } from './schema.ts';

export const rateLimiter = defineFilter({
  schema: rateLimiterSchema,
  create(spec, scope) {
    const entries = compileEntries(spec, scope);
    // Made for the first request that is refused: there are as many filters as routes, and most never refuse any.
    let error: ProxyError | null = null;
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        const path = decodedPathOf(request.target);
        const entry = entries.find(
          ({ methods, url }) => (methods.length === 0 || methods.includes(request.method)) && url(path),
        );
        if (entry === undefined) return '';
        const now = scope.now();
        const wait = entry.limiter.take(entry.clientOf?.(ctx, request.headers) ?? '', now);
        if (wait === 0) return '';
        scope.count(wait === refused ? 'refused' : 'delayed');
        if (wait === refused) {
          error ??= new ProxyError('RateLimited', `filter ${scope.name}: too many requests`);
          return refuse(ctx, entry.limiter.retryAfter(now), error);
        }
        return afterDelay(ctx, scope, { ms: Math.ceil(wait), resume: goOn });
      },
    };
  },
});

const goOn = (): string => '';

interface Entry {
  readonly methods: readonly string[];
  readonly url: StringTest;
  /** Null = all have one limit. */
  readonly clientOf: ClientOf | null;
  readonly limiter: {
    take(client: string, now: number): number;
    retryAfter(now: number): number;
  };
}

type Policy = RateLimiterSpec['policies'][number];
type ClientOf = (ctx: RequestContext, headers: HeaderList) => string;

function compileEntries(spec: RateLimiterSpec, scope: FilterScope): Entry[] {
  const seen = new Map<string, number>();
  return spec.urls.map((entry) => {
    const name = entry.policyRef || spec.defaultPolicyRef;
    const policy = spec.policies.find((candidate) => candidate.name === name);
    if (policy === undefined) throw new Error(`there is no policy ${JSON.stringify(name ?? '')}`);
    const text = canonicalJson([entry.methods, entry.url, policy]);
    // Two equal entries own a limiter each, though the second is never asked.
    const occurrence = seen.get(text) ?? 0;
    seen.set(text, occurrence + 1);
    const key = sha256(`${text}#${occurrence}`).toString('hex', 0, 16);
    return {
      methods: entry.methods,
      url: compileStringMatcher(entry.url),
      clientOf: policy.limitBy === undefined ? null : clientBy(policy.limitBy),
      limiter: limiterOf(policy, key, scope),
    };
  });
}

function limiterOf(policy: Policy, key: string, scope: FilterScope): Entry['limiter'] {
  const rate = {
    timeout: durationMs(policy.timeoutDuration),
    period: Math.max(1, durationMs(policy.limitRefreshPeriod)),
    perCycle: policy.limitForPeriod,
  };
  const state = scope.shared(key, limiterSlots);
  if (policy.limitBy !== undefined) {
    return new ClientLimiters(rate, `${scope.id} ${key}`, {
      table: scope.sharedByAll('clients', clientTableWords),
      crowd: state,
      onCrowd: () => scope.count('crowded'),
    });
  }
  const limiter = new Limiter(rate, state, scope.now());
  return { take: (_, now) => limiter.take(now), retryAfter: (now) => limiter.retryAfter(now) };
}

/** Each kind begins with another letter, so that no header can name somebody else's address. */
function clientBy({ header, cookie }: NonNullable<Policy['limitBy']>): ClientOf {
  const byAddress: ClientOf = ({ realIp }) => `a${clientNetwork(realIp)}`;
  if (header !== undefined) {
    const name = header.toLowerCase();
    return (ctx, headers) => {
      const value = headers.get(name) ?? '';
      return value === '' ? byAddress(ctx, headers) : `h${value}`;
    };
  }
  if (cookie === undefined) return byAddress;
  return (ctx, headers) => {
    const value = cookieOf(headers, cookie);
    return value === '' ? byAddress(ctx, headers) : `c${value}`;
  };
}

/** An answer that is there already keeps its body and headers, as in Easegress. */
function refuse(ctx: RequestContext, retryAfterMs: number, error: ProxyError): string {
  const response = ctx.response ?? { status: 429, reason: '', headers: new HeaderList(), body: null };
  response.status = 429;
  response.reason = '';
  response.headers.set('X-EG-Rate-Limiter', 'too-many-requests');
  response.headers.set('Retry-After', String(Math.max(1, Math.ceil(retryAfterMs / 1000))));
  ctx.response = response;
  ctx.fail(error);
  return 'rateLimited';
}
