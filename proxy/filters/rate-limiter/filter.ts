// RateLimiter: the first entry of `urls` that matches a request decides whether it continues immediately, waits for a
// permit, or is rejected. The counting is in proxy/limits/rate.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { LimitHeaders, setRefusalHeaders } from '#proxy/limits/rate/limit-headers.ts';
import { refused } from '#proxy/limits/rate/rate-algorithm.ts';
import {
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineResponse,
  type RequestContext,
  defineFilter,
} from '#proxy/pipeline/filter.ts';
import { afterDelay } from '#proxy/pipeline/later.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { matchPath } from '#proxy/toolkit/fields/path-match.ts';
import { compileEntries, type Entry } from './entries.ts';
import { type RateLimiterSpec, rateLimiterSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof rateLimiterSchema>;

export const rateLimiter = defineFilter({
  schema: rateLimiterSchema,
  create: (spec, scope) => new RateLimiterFilter(spec, scope),
});

class RateLimiterFilter implements FilterInstance<Result> {
  private readonly scope: FilterScope;
  private readonly entries: readonly Entry[];
  private readonly exempt: CidrSet | null;
  private readonly status: number;
  /** Created on the first refusal: there are as many filters as routes, and most never refuse a request. */
  private error: ProxyError | null = null;

  constructor(spec: RateLimiterSpec, scope: FilterScope) {
    this.scope = scope;
    this.exempt = spec.exemptIPs === undefined ? null : new CidrSet(spec.exemptIPs);
    this.status = spec.statusCode ?? 429;
    this.entries = compileEntries(spec, scope);
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null || this.exempt?.has(ctx.realIp) === true) return '';
    const entry = matchPath(ctx, request, (path) =>
      this.entries.find(({ methods, url }) => (methods.length === 0 || methods.includes(request.method)) && url(path)),
    );
    if (entry === undefined) return '';
    const client = entry.clientOf?.(ctx, request) ?? '';
    const now = this.scope.now();
    if (entry.limit.settings.maxConcurrent !== undefined) {
      const leave = entry.limit.enter(client, now);
      if (leave === null) return this.refuse(ctx, 0, null);
      ctx.onDone(leave);
    }
    const permit = ctx.sideEffects?.of(`${entry.id} ${client}`);
    if (permit?.isDone === true) return '';
    const wait = entry.limit.take(client, now);
    if (wait === refused) {
      return this.refuse(ctx, entry.limit.retryAfter(now), entry.announce === 'never' ? null : headersOf(entry));
    }
    if (permit !== undefined) permit.isDone = true;
    if (entry.announce === 'always') announce(ctx, entry, now);
    if (wait === 0) return '';
    this.scope.count('delayed');
    return afterDelay(ctx, this.scope, { ms: Math.ceil(wait), resume: goOn });
  }

  *states(): Generator<LiveState> {
    const now = this.scope.now();
    for (const [index, { limit }] of this.entries.entries()) {
      if (!limit.hasStates(now)) continue;
      const place = this.entries.length > 1 ? ` (urls[${index}])` : '';
      yield* limit.states(`rate limit ${limit.settings.name} of filter ${this.scope.name}${place}`, now);
    }
  }

  dispose(): void {
    for (const { limit } of this.entries) limit.dispose();
  }

  /** An existing response keeps its body and headers, as in Easegress. */
  private refuse(ctx: RequestContext, retryAfterMs: number, limitHeaders: LimitHeaders | null): Result {
    const { scope, status } = this;
    scope.count('refused');
    const response = ctx.response ?? { status, reason: '', headers: new HeaderList(), body: null };
    response.status = status;
    response.reason = '';
    setRefusalHeaders(response.headers, retryAfterMs);
    limitHeaders?.append(response.headers, { remaining: 0, resetMs: retryAfterMs });
    ctx.response = response;
    ctx.fail((this.error ??= new ProxyError('RateLimited', `filter ${scope.name}: too many requests`, { status })));
    return 'rateLimited';
  }
}

const goOn = (): Result => '';

function announce(ctx: RequestContext, entry: Entry, now: number): void {
  const quota = entry.limit.quota(now);
  const onResponse = ({ headers }: PipelineResponse): void => headersOf(entry).append(headers, quota);
  ctx.onResponse(onResponse);
  ctx.sideEffects?.responseHooks.push(onResponse);
}

function headersOf(entry: Entry): LimitHeaders {
  return (entry.headers ??= new LimitHeaders(entry.limit.settings));
}
