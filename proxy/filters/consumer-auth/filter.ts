// ConsumerAuth: identifies the Consumer of a request, applies the Consumer's Plan, and sends the Consumer's name to the
// server.

import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';
import { rejection, rejectWithProblem } from '#proxy/pipeline/answers.ts';
import { Consumer, type ConsumerDirectory, consumerSlot } from '#proxy/pipeline/consumer-directory.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { dropOtherSpellings } from '#proxy/protocols/exchange/copies.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { accessRefusal, consumerWithIdentity, consumerWithKey } from '#proxy/toolkit/consumers/identify.ts';
import { PlanLimits } from '#proxy/toolkit/consumers/plan-limits.ts';
import { consumerNameSlot } from '#proxy/pipeline/record-slots.ts';
import {
  type ConsumerRefusal,
  isUsedUp,
  maxTotalsWaitMs,
  refusals,
  usedUpErrorType,
} from '#proxy/toolkit/consumers/refusals.ts';
import { type KeyPlace, keyPlaceOf } from './key-places.ts';
import { consumerAuthSchema, type ConsumerAuthSpec } from './schema.ts';

export const consumerAuth = defineFilter({
  schema: consumerAuthSchema,
  create: (spec, scope) => new ConsumerAuth(spec, scope),
});

type Result = ResultOf<typeof consumerAuthSchema>;

const results: Readonly<Record<number, Result>> = { 401: 'unauthorized', 403: 'forbidden', 429: 'rateLimited' };

class ConsumerAuth implements FilterInstance<Result> {
  readonly credentialParameters: readonly string[];
  private readonly spec: ConsumerAuthSpec;
  private readonly scope: FilterScope;
  private readonly directory: ConsumerDirectory;
  private readonly places: readonly KeyPlace[];
  private readonly lowerHeader: string;
  /** The scheme that `WWW-Authenticate` asks for. */
  private readonly challenge: string;
  private readonly limits: PlanLimits;
  /** By the code of the refusal. */
  private readonly errors = new Map<string, ProxyError>();

  constructor(spec: ConsumerAuthSpec, scope: FilterScope) {
    this.spec = spec;
    this.scope = scope;
    this.directory = scope.consumers();
    this.places = spec.keyFrom.map(keyPlaceOf);
    this.credentialParameters = spec.keyFrom.flatMap(({ query }) => query ?? []);
    this.lowerHeader = spec.consumerHeader.toLowerCase();
    this.challenge = spec.keyFrom.find(({ scheme }) => scheme !== undefined)?.scheme ?? 'Bearer';
    this.limits = new PlanLimits(scope, spec.rateLimitHeaders === 'always');
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null) return this.refuse(ctx, refusals.missingKey);
    const { consumerSelector, allowPreflights } = this.spec;
    request.headers.delete(this.lowerHeader);
    dropOtherSpellings(request.headers, this.lowerHeader);
    const consumer = this.identify(ctx, request);
    if (allowPreflights && isPreflight(request)) return '';
    if (!(consumer instanceof Consumer)) return this.refuse(ctx, consumer);
    ctx.set(consumerNameSlot, consumer.content.name);
    const refusal = accessRefusal(consumer, consumerSelector) ?? this.limits.admit(ctx, consumer);
    return refusal === refusals.unknownQuota ? this.awaitTotals(ctx, consumer) : this.conclude(ctx, consumer, refusal);
  }

  dispose(): void {
    this.limits.dispose();
  }

  /**
   * Finds the Consumer of a request, and removes its key from the request unless `forwardKey` is set. Values that are
   * not keys of Consumers stay, such as a user's token for the server.
   */
  private identify(ctx: RequestContext, request: PipelineRequest): Consumer | ConsumerRefusal {
    // An outer filter of the same namespace may already have removed the key.
    const admitted = ctx.get(consumerSlot);
    const earlier = admitted?.directory === this.directory && this.places.length > 0 ? admitted : undefined;
    let found: Consumer | ConsumerRefusal | undefined = earlier;
    let otherwise = refusals.missingKey;
    for (const place of this.places) {
      const key = place.read(request, ctx);
      if (key === '') continue;
      otherwise = refusals.wrongKey;
      const holder = key === null ? refusals.repeatedKey : consumerWithKey(this.directory, key);
      if (holder === undefined) continue;
      if (this.spec.forwardKey !== true) place.remove(request, ctx);
      found = found === undefined || found === holder ? holder : refusals.repeatedKey;
    }
    return found ?? consumerWithIdentity([this.directory], request, this.spec.identityClaim) ?? otherwise;
  }

  private async awaitTotals(ctx: RequestContext, consumer: Consumer): Promise<Result> {
    let refusal: ConsumerRefusal | null = refusals.unknownQuota;
    for (const end = this.scope.now() + maxTotalsWaitMs; refusal === refusals.unknownQuota && this.scope.now() < end;) {
      await new Promise<void>((resolve) => void this.scope.timer(50, resolve));
      if (ctx.aborted !== null) return 'unavailable';
      refusal = this.limits.admit(ctx, consumer);
    }
    return this.conclude(ctx, consumer, refusal);
  }

  private conclude(ctx: RequestContext, consumer: Consumer, refusal: ConsumerRefusal | null): Result {
    if (refusal !== null) return this.refuse(ctx, refusal);
    ctx.request?.headers.append(this.spec.consumerHeader, consumer.content.name);
    return '';
  }

  private refuse(ctx: RequestContext, refusal: ConsumerRefusal): Result {
    const { status, code, message, retryAfterMs } = refusal;
    const headers = new HeaderList();
    if (status === 401)
      headers.append(
        'WWW-Authenticate',
        refusal === refusals.missingKey ? this.challenge : `${this.challenge} error="invalid_token"`,
      );
    if (retryAfterMs > 0) headers.append('Retry-After', String(Math.ceil(retryAfterMs / 1000)));
    // Clients of language models do not read problem details, and would sleep until the quota's period ends.
    const forModelClients = isUsedUp(refusal) && { error: { type: usedUpErrorType, code, message } };
    if (forModelClients) headers.append('X-Should-Retry', 'false');
    const places = refusal === refusals.missingKey ? this.places.map(({ title }) => title).join(' or ') : '';
    const error = this.errors.getOrInsertComputed(code, () =>
      status === 429
        ? new ProxyError('RateLimited', `filter ${this.scope.name}: ${code}`)
        : rejection(this.scope, status, code),
    );
    rejectWithProblem(
      ctx,
      error,
      { code, detail: places === '' ? message : `${message}; send it in ${places}`, ...forModelClients },
      headers,
    );
    const result = results[status] ?? 'unavailable';
    this.scope.count(status === 429 ? 'limited' : result);
    return result;
  }
}

function isPreflight({ method, headers, body }: PipelineRequest): boolean {
  return method === 'OPTIONS' && body === null && headers.has('origin') && headers.has('access-control-request-method');
}
