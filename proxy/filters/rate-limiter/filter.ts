// RateLimiter: the first entry of `urls` that matches a request decides whether it continues immediately, waits for a
// permit, or is rejected. In the mode `log`, every request continues immediately. The counting is in proxy/limits/rate.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { LimitHeaders, setRefusalHeaders, wholeSeconds } from '#proxy/limits/rate/limit-headers.ts';
import { refused } from '#proxy/limits/rate/rate-algorithm.ts';
import {
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type PipelineResponse,
  type RequestContext,
  defineFilter,
} from '#proxy/pipeline/filter.ts';
import { afterDelay } from '#proxy/pipeline/later.ts';
import {
  type RequestedOperations,
  requestedOperationsSlot,
  type UnreadRequest,
  unreadRequestSlot,
} from '#proxy/pipeline/record-slots.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { PathError } from '#proxy/common/primitives/paths/path-readings.ts';
import { EffortError } from '#proxy/common/primitives/text/regexp.ts';
import { matchPath } from '#proxy/toolkit/fields/path-match.ts';
import { compileEntries, type Entry } from './entries.ts';
import { type RateLimiterSpec, rateLimiterSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof rateLimiterSchema>;

/** What a request costs at one entry. */
interface Charge {
  readonly entry: Entry;
  readonly permits: number;
}

const anyOperation = Symbol('any operation');

export const rateLimiter = defineFilter({
  schema: rateLimiterSchema,
  create: (spec, scope) => new RateLimiterFilter(spec, scope),
});

class RateLimiterFilter implements FilterInstance<Result> {
  private readonly scope: FilterScope;
  private readonly entries: readonly Entry[];
  private readonly hasOperations: boolean;
  private readonly exempt: CidrSet | null;
  private readonly status: number;
  private readonly onlyLogs: boolean;
  /** Created on the first refusal: there are as many filters as routes, and most never refuse a request. */
  private error: ProxyError | null = null;

  constructor(spec: RateLimiterSpec, scope: FilterScope) {
    this.scope = scope;
    this.exempt = spec.exemptIPs === undefined ? null : new CidrSet(spec.exemptIPs);
    this.status = spec.statusCode ?? 429;
    this.onlyLogs = spec.mode === 'log';
    this.entries = compileEntries(spec, scope);
    this.hasOperations = this.entries.some(({ operations }) => operations !== null);
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null || this.exempt?.has(ctx.realIp) === true) return '';
    if (this.onlyLogs) return this.log(ctx, request);
    if (this.uncountable(ctx, request)?.refuse() === true) return 'rateLimited';
    let wait = 0;
    for (const charge of this.chargesFor(ctx, request)) {
      const own = this.enforce(ctx, request, charge);
      if (own === refused) return 'rateLimited';
      wait = Math.max(wait, own);
    }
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

  /** A request whose operations are unknown would evade an entry with `operations`, so it must not reach one. */
  private uncountable(ctx: RequestContext, request: PipelineRequest): UnreadRequest | null {
    const unread = this.hasOperations ? ctx.get(unreadRequestSlot) : null;
    return unread !== null && this.entryFor(ctx, request, anyOperation)?.operations ? unread : null;
  }

  /**
   * Each operation of a request counts for the first entry that matches it, so that a client cannot hide a limited field
   * behind another one. An entry without `operations` counts the request once.
   */
  private chargesFor(ctx: RequestContext, request: PipelineRequest): readonly Charge[] {
    const calls = this.hasOperations ? ctx.get(requestedOperationsSlot)?.calls : undefined;
    if (calls === undefined) {
      const entry = this.entryFor(ctx, request, null);
      return entry === undefined ? [] : [{ entry, permits: 1 }];
    }
    const charges = new Map<string, Charge>();
    for (const [name, { length }] of Map.groupBy(calls, (call) => call)) {
      const entry = this.entryFor(ctx, request, name);
      if (entry === undefined) continue;
      const earlier = charges.get(entry.id)?.permits ?? 0;
      charges.set(entry.id, { entry, permits: entry.operations === null ? earlier || 1 : earlier + length });
    }
    return [...charges.values()];
  }

  private entryFor(
    ctx: RequestContext,
    request: PipelineRequest,
    operation: string | null | typeof anyOperation,
  ): Entry | undefined {
    return matchPath(ctx, request, (path) =>
      this.entries.find(
        ({ methods, url, operations }) =>
          (methods.length === 0 || methods.includes(request.method)) &&
          (operations === null || operation === anyOperation || (operation !== null && operations(operation))) &&
          url(path),
      ),
    );
  }

  /** Returns the milliseconds to wait, or `refused` after it has set the response. */
  private enforce(ctx: RequestContext, request: PipelineRequest, { entry, permits }: Charge): number {
    const client = entry.clientOf?.(ctx, request) ?? '';
    const now = this.scope.now();
    if (entry.limit.settings.maxConcurrent !== undefined) {
      const leave = entry.limit.enter(client, now);
      if (leave === null) return this.refuse(ctx, 0, null);
      ctx.onDone(leave);
    }
    const permit = ctx.sideEffects?.of(`${entry.id} ${client}`);
    if (permit?.isDone === true) return 0;
    const wait = entry.limit.take(client, now, permits);
    if (wait === refused) {
      return this.refuse(
        ctx,
        entry.limit.retryAfter(now, permits),
        entry.announce === 'never' ? null : headersOf(entry),
      );
    }
    if (permit !== undefined) permit.isDone = true;
    if (entry.announce === 'always') announce(ctx, entry, now);
    return wait;
  }

  /**
   * Handles a request in the mode `log`. The limit gets a copy of the request, because matching may rewrite the path,
   * and `limitBy` removes the duplicates of its header.
   */
  private log(ctx: RequestContext, request: PipelineRequest): Result {
    // An enforced refusal would have ended the request, so a request that is routed again is reported only once.
    const refusal = ctx.sideEffects?.of(`refusal by ${this.scope.id}`);
    if (refusal?.isDone === true) return '';
    let reason: string | null = null;
    try {
      const copy = { ...request, headers: request.headers.clone() };
      reason = this.uncountable(ctx, copy)?.reason ?? null;
      for (const charge of this.chargesFor(ctx, copy)) reason ??= this.countAsIfEnforced(ctx, copy, charge);
    } catch (error) {
      if (!(error instanceof PathError || error instanceof EffortError)) throw error;
      reason = error.message;
    }
    if (reason === null) return '';
    if (refusal !== undefined) refusal.isDone = true;
    this.scope.count('would_refuse');
    ctx.addTag(`${this.scope.name} would refuse: ${reason}`);
    return '';
  }

  /** Uses the counters as enforce() does. Returns why the request would be refused, or null. */
  private countAsIfEnforced(ctx: RequestContext, request: PipelineRequest, { entry, permits }: Charge): string | null {
    const { limit } = entry;
    const client = entry.clientOf?.(ctx, request) ?? '';
    const now = this.scope.now();
    const leave = limit.settings.maxConcurrent === undefined ? undefined : limit.enter(client, now);
    if (leave === null) return `too many concurrent requests for the policy ${limit.settings.name}`;
    const permit = ctx.sideEffects?.of(`${entry.id} ${client}`);
    const wait = permit?.isDone === true ? 0 : limit.take(client, now, permits);
    if (wait === refused) {
      leave?.();
      return `too many requests for the policy ${limit.settings.name}`;
    }
    if (permit !== undefined) permit.isDone = true;
    // An enforced limit would have delayed the request by `wait`, so the request stays in flight that much longer.
    if (leave !== undefined) ctx.onDone(wait === 0 ? leave : () => void this.scope.timer(Math.ceil(wait), leave));
    return null;
  }

  /** If the flow tolerates the refusal, an existing response keeps its body and headers, as in Easegress. */
  private refuse(ctx: RequestContext, retryAfterMs: number, limitHeaders: LimitHeaders | null): typeof refused {
    const { scope, status } = this;
    scope.count('refused');
    const kept = ctx.isTolerated('rateLimited') ? ctx.response : null;
    const response = kept ?? { status, reason: '', headers: new HeaderList(), body: null };
    response.status = status;
    response.reason = '';
    setRefusalHeaders(response.headers, retryAfterMs);
    const operations = kept === null ? ctx.get(requestedOperationsSlot) : null;
    if (operations !== null) explainRefusal(response, operations, retryAfterMs);
    limitHeaders?.append(response.headers, { remaining: 0, resetMs: retryAfterMs });
    ctx.response = response;
    ctx.fail((this.error ??= new ProxyError('RateLimited', `filter ${scope.name}: too many requests`, { status })));
    return refused;
  }
}

const goOn = (): Result => '';

/** Clients of MCP and GraphQL show neither the status nor `Retry-After` to their users. */
function explainRefusal(response: PipelineResponse, operations: RequestedOperations, retryAfterMs: number): void {
  const { length } = operations.calls;
  const advice = `retry in ${wholeSeconds(retryAfterMs)} s${length > 1 ? `, or ask for fewer than ${length} fields at once` : ''}`;
  const { type, body } = operations.formatRefusal(429, `too many requests for ${quoted(operations.name)}; ${advice}`);
  response.headers.set('Content-Type', type);
  response.body = new BufferBody(Buffer.from(body));
}

function announce(ctx: RequestContext, entry: Entry, now: number): void {
  const quota = entry.limit.quota(now);
  const onResponse = ({ headers }: PipelineResponse): void => headersOf(entry).append(headers, quota);
  ctx.onResponse(onResponse);
  ctx.sideEffects?.responseHooks.push(onResponse);
}

function headersOf(entry: Entry): LimitHeaders {
  return (entry.headers ??= new LimitHeaders(entry.limit.settings));
}
