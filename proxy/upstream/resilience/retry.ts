// One request to a pool with a Retry policy. It makes attempts in sequence until one succeeds, the policy or the budget
// stops them, or the client disconnects. An attempt is a whole call with its own timeout. The callbacks get one
// outcome.
//
//   attempt ─┬─▶ success ─────────────▶ outcome
//      ▲     └─▶ failure ─┬─ no more ─▶ outcome
//      └──── back-off ◀───┘

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { UpstreamEvent } from '#proxy/common/contract/reports/upstream-events.ts';
import type { Body, RepeatableBody, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { ProxyError, type ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import { grpcCode, httpStatusOf, outcomeOf } from '#proxy/protocols/exchange/outcome.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { isGrpcCancellation, idempotent, reachedNoServer, safeMethods } from '../call-end.ts';
import { CallbackRelay } from '../callback-relay.ts';
import { discardAnswer, unwanted } from '../discard.ts';
import type { SilentEndpoints } from '../health/silent.ts';
import type { RetryBudget } from './retry-budget.ts';
import type { FailedAttempt, UpstreamCall, UpstreamCallbacks, UpstreamRequest } from '../upstream.ts';

export type RetryPolicy = NonNullable<UpstreamContent['retry']>;

export interface RetryOwner {
  readonly clock: Clock & { random(): number; readonly thread?: number; readonly threads?: number };
  readonly retryBudget: RetryBudget;
  readonly silent: SilentEndpoints;
  /** Attempts in progress. */
  readonly active: number;
  /** Those of the attempts in progress whose response has begun. */
  readonly established: number;
  /** Whether the pool's other servers do no better than this failing endpoint. */
  isTroubleCommon(endpoint: string): boolean;
  /** Makes one attempt, avoiding the endpoints in `failed` unless there is no other. */
  attempt(request: UpstreamRequest, callbacks: UpstreamCallbacks, failed: ReadonlySet<string> | null): UpstreamCall;
}

interface RetryDeps {
  readonly owner: RetryOwner;
  readonly isStandby: boolean;
  /** The attempts of all threads that wait for a response. */
  waitingCalls(): number;
  count(event: UpstreamEvent): void;
}

/** Caps exponential delays, unless the base delay is longer. */
const maxWaitMs = 60_000;

/** A pool in which at most this many calls wait is not overloaded, so retries may hide a pause of all its servers. */
const maxQuietCalls = 10;

/** Another attempt would end the same way. */
const final: ReadonlySet<ProxyErrorCode> = new Set(['ConnectForbidden', 'UpstreamTooLarge', 'UpgradeRefused']);

export class RetriedCall extends CallbackRelay implements UpstreamCall {
  wasRepeated = false;
  private readonly deps: RetryDeps;
  private readonly owner: RetryOwner;
  private readonly policy: RetryPolicy;
  private readonly request: UpstreamRequest;
  private attempts = 0;
  private failed: Set<string> | null = null;
  private cancelWait: (() => void) | null = null;
  /** The failed attempt whose response the caller reads during the back-off. */
  private stillRead: UpstreamCall | null = null;

  constructor(deps: RetryDeps, policy: RetryPolicy, request: UpstreamRequest, callbacks: UpstreamCallbacks) {
    super(callbacks);
    this.deps = deps;
    this.owner = deps.owner;
    this.policy = policy;
    this.request = request;
  }

  begin(): this {
    this.owner.retryBudget.request(this.owner.active);
    this.attempt();
    return this;
  }

  cancel(cause: ProxyError): void {
    this.cancelWait?.();
    this.cancelWait = null;
    this.call?.cancel(cause);
  }

  head(head: ResponseHead, body: Body | null): void {
    const { call } = this;
    const { codes } = this.policy;
    const failed = outcomeOf(head, codes) === 'failed';
    if (!failed && this.attempts > 1) this.deps.count('retry_succeeded');
    // Only UNAVAILABLE says that another attempt may succeed. A handler that has thrown would throw again.
    const isPermanent = codes.length === 0 && (head.grpcStatus ?? grpcCode.unavailable) !== grpcCode.unavailable;
    if (call === null || !failed || isPermanent || this.isMaintenancePage(head) || !this.mayRepeat(null)) {
      this.callbacks.head(head, body);
      return;
    }
    this.repeat(httpStatusOf(head), null);
    if (body !== null && this.readDiscarded(head, body)) this.stillRead = call;
    else discardAnswer(call, this.request, body);
  }

  error(cause: ProxyError): void {
    const isFinal = isGrpcCancellation(this.request, cause) || (reachedNoServer(cause) && this.hasStandby);
    if (!isFinal && this.mayRepeat(cause)) this.repeat(0, cause);
    else this.callbacks.error(cause);
  }

  /** The running attempt has lost its connection and tries another. `idempotent` says that a server may have the request. */
  override repeated(attempt: FailedAttempt): void {
    this.wasRepeated ||= attempt.error?.retry === 'idempotent';
    super.repeated(attempt);
  }

  /** Retries would only delay the page, possibly beyond the route's time limit. */
  private isMaintenancePage({ status, headers }: ResponseHead): boolean {
    return status === 503 && this.deps.isStandby && headers.get('retry-after') !== undefined;
  }

  /**
   * Whether a GET or HEAD has timed out at a server that is now known to be down, so that the standby may get the retry.
   * When a node dies, one request is lost on each idle connection before a connection attempt reveals the failure.
   */
  private isLostRead(cause: ProxyError | null): boolean {
    const { owner, request } = this;
    if (cause?.code !== 'UpstreamTimeout' || !safeMethods.has(request.method) || !this.hasStandby) return false;
    return owner.silent.isDown(this.endpoint, owner.clock.now());
  }

  private attempt(): void {
    this.attempts++;
    this.call = null;
    const { attempts } = this;
    const call = this.owner.attempt(this.request, this, this.failed);
    if (attempts === this.attempts) this.call = call;
  }

  private mayRepeat(cause: ProxyError | null): boolean {
    const unsent = cause !== null && (cause.retry === 'unsent' || cause.code === 'NoEndpoint');
    if (cause !== null && (final.has(cause.code) || (cause.source !== 'upstream' && !unsent))) return false;
    const decision = this.decide(unsent, cause?.code === 'UpstreamTimeout' && !unsent && !this.isLostRead(cause));
    this.deps.count(decision);
    return decision === 'retry';
  }

  /** A request that the server may have processed is only repeated if it is idempotent (RFC 9110 9.2.2). */
  private decide(unsent: boolean, mayStillRun: boolean): UpstreamEvent {
    const { policy, request, owner } = this;
    if (this.attempts >= policy.attempts) return 'retry_attempts_exhausted';
    const safe = unsent || policy.anyMethod === true || idempotent.has(request.method);
    if (!safe || !canResend(request.body)) return 'retry_not_repeatable';
    // Servers usually finish a request that has timed out, so its retry would keep an overloaded pool from catching up.
    if (mayStillRun && this.deps.waitingCalls() > maxQuietCalls && owner.isTroubleCommon(this.endpoint))
      return 'retry_pool_overloaded';
    return owner.retryBudget.take(owner.clock.now()) ? 'retry' : 'retry_budget_exhausted';
  }

  private repeat(status: number, cause: ProxyError | null): void {
    const { endpoint } = this;
    (this.failed ??= new Set()).add(endpoint);
    const wait = waitBefore(this.policy, this.attempts, this.owner.clock.random());
    this.callbacks.repeated?.({ endpoint, status, error: cause, wait, isLostRead: this.isLostRead(cause) });
    this.cancelWait = this.owner.clock.timer(wait, () => {
      this.cancelWait = null;
      this.stillRead?.cancel(unwanted);
      this.stillRead = null;
      this.attempt();
    });
  }
}

/** Milliseconds to wait after the given attempt, counted from 1. `random` is in [0, 1). */
export function waitBefore({ wait, growth, jitter }: RetryPolicy, attempt: number, random: number): number {
  const base = Math.min(wait * growth ** (attempt - 1), Math.max(wait, maxWaitMs));
  return Math.round(base * (1 + jitter * (2 * random - 1)));
}

/** The caller must have had the body buffered (`ctx.keepBody`). */
export function canResend(body: Body | RepeatableBody | null): boolean {
  return body === null || ('copy' in body && body.repeatable);
}
