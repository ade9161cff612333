// Applies the policies of a pool to a request, from the outside in: circuit breaker, time limit, redirects, retries.
// Upstreams without policies skip this file.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { isStandby } from '#proxy/common/contract/units/names.ts';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { UpstreamEvent } from '#proxy/common/contract/reports/upstream-events.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { type CallEnd, outcomeOf } from '#proxy/protocols/exchange/outcome.ts';
import { CounterLease, type Counters, type OpenCounters } from '#proxy/common/process/counter-lease.ts';
import { breakerState } from './breaker-state.ts';
import { endByError, establishedStreamMs, isExempt, reachedNoServer } from '../call-end.ts';
import { CallbackRelay } from '../callback-relay.ts';
import { type CircuitBreaker, notPermitted, sharedBreaker } from './circuit-breaker.ts';
import type { Deadline, DeadlineQueue } from './deadlines.ts';
import { sumWaitingCalls, wordsPerThread } from './waiting-calls.ts';
import { Redirects } from './redirects.ts';
import { RetriedCall, type RetryOwner } from './retry.ts';
import { noCall, type UpstreamCall, type UpstreamCallbacks, type UpstreamRequest } from '../upstream.ts';

/** What all data threads have in common. */
export interface SharedCounters {
  /** Milliseconds, the same in all threads. */
  now(): number;
  readonly counters: OpenCounters;
  count?(upstream: string, event: UpstreamEvent): void;
  /** Called with the reason when a closed circuit opens, and with null when it closes again. */
  breakerChanged?(upstream: string, reason: string | null): void;
}

export class Policies {
  private readonly limits: DeadlineQueue | null;
  readonly breaker: CircuitBreaker | null = null;
  private readonly lease: CounterLease;
  /** Null until a call times out in a proxy with several threads. */
  private waiting: Counters | null = null;
  readonly shared: SharedCounters;
  readonly codes: readonly number[];
  private readonly retry: UpstreamContent['retry'];
  private readonly redirects: Redirects | null;
  readonly content: UpstreamContent;
  readonly owner: RetryOwner;
  private readonly name: string;
  private readonly identity: string;

  constructor(
    name: string,
    content: UpstreamContent,
    deps: { readonly owner: RetryOwner; readonly shared: SharedCounters; readonly limits: DeadlineQueue | null },
  ) {
    const { breaker, retry } = content;
    this.owner = deps.owner;
    this.shared = deps.shared;
    this.limits = deps.limits;
    this.retry = retry;
    this.redirects = content.redirects === undefined ? null : new Redirects(content, this);
    this.content = content;
    this.codes = breaker?.codes ?? [];
    this.name = name;
    this.identity = identityOf({ name, content });
    this.lease = new CounterLease(name);
    if (breaker === undefined) return;
    const circuit = sharedBreaker(content.routeBackend ?? this.identity, breaker, this.shared.counters, this.lease);
    this.breaker = circuit;
    circuit.onChange = (to) => {
      if (to === 'halfOpen') return;
      this.count(to === 'open' ? 'breaker_opened' : 'breaker_closed');
      if (circuit.opening.times > 1) return;
      this.shared.breakerChanged?.(this.identity, breakerState(circuit, this.shared.now())?.reason ?? null);
    };
  }

  get isStandby(): boolean {
    return isStandby(this.name);
  }

  waitingCalls(): number {
    const { owner, shared, lease } = this;
    const { thread = 0, threads = 1 } = owner.clock;
    const calls = owner.active - owner.established;
    if (threads === 1) return calls;
    this.waiting ??= shared.counters(`waiting ${this.name}`, threads * wordsPerThread, lease);
    return sumWaitingCalls(this.waiting, { thread, calls, now: shared.now() }, this.content.timeout);
  }

  dispose(): void {
    this.lease.release();
  }

  count(event: UpstreamEvent): void {
    this.shared.count?.(this.identity, event);
  }

  *states(): Generator<LiveState> {
    const { breaker, retry, owner } = this;
    const state = breaker === null ? null : breakerState(breaker, this.shared.now());
    if (state !== null) yield state;
    if (retry !== undefined && owner.retryBudget.ranOutRecently(owner.clock.now())) {
      const reason = 'failed requests need more than one retry per two requests, so some of them are not retried';
      yield { kind: 'retry', subject: 'retry budget', state: 'exhausted', degraded: true, reason };
    }
  }

  send(request: UpstreamRequest, callbacks: UpstreamCallbacks, waited = 0): UpstreamCall {
    const { breaker } = this;
    const limits = isExempt(this.content, 'timeLimit', request) ? null : this.limits;
    if (breaker === null && limits === null) return this.sendInside(request, callbacks);
    if (limits !== null && waited >= limits.ms) {
      callbacks.error(this.exceeded());
      return noCall;
    }
    const now = this.shared.now();
    const permit = breaker?.acquire(now) ?? 0;
    if (permit === notPermitted) this.count('breaker_rejected');
    if (permit === notPermitted && breaker?.policy.mode !== 'metricsOnly') {
      callbacks.error(new ProxyError('CircuitOpen', `the circuit breaker of ${this.content.title} is open`));
      return noCall;
    }
    return new GuardedCall(this, request, callbacks, limits).begin(permit, now, waited);
  }

  /** Counts a request that exceeded its time limit, and returns its error. */
  exceeded(): ProxyError {
    this.count('time_limit_exceeded');
    return new ProxyError('UpstreamTimeout', `no response within the limit of ${this.limits?.ms ?? 0} ms`);
  }

  sendInside(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall {
    return this.redirects?.send(request, callbacks) ?? this.sendWithRetries(request, callbacks);
  }

  sendWithRetries(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall {
    const { retry, owner } = this;
    if (retry === undefined) return owner.attempt(request, callbacks, null);
    return new RetriedCall(this, retry, request, callbacks).begin();
  }
}

/** A request with a circuit breaker, a time limit or both. The time limit ends with the response head. */
class GuardedCall extends CallbackRelay implements UpstreamCall, Deadline {
  due = 0;
  previous: Deadline | null = null;
  next: Deadline | null = null;
  private readonly policies: Policies;
  private readonly request: UpstreamRequest;
  /** Null if the request has no time limit. */
  private readonly limits: DeadlineQueue | null;
  private permit = notPermitted;
  private startedAt = 0;
  private over = false;
  private lackedServer = false;
  /** While a gRPC call awaits its trailers: the milliseconds that its response head took. */
  private headMs: number | null = null;
  /** A separate timer for a request that has already waited, because all entries of the queue get the full time. */
  private rest: { readonly due: number; readonly isShort: boolean; cancel(): void } | null = null;

  constructor(
    policies: Policies,
    request: UpstreamRequest,
    callbacks: UpstreamCallbacks,
    limits: DeadlineQueue | null,
  ) {
    super(callbacks);
    this.limits = limits;
    this.policies = policies;
    this.request = request;
  }

  override get dueAt(): number {
    return this.rest?.due ?? this.due;
  }

  begin(permit: number, now: number, waited: number): this {
    const { limits } = this;
    const { owner } = this.policies;
    this.permit = permit;
    this.startedAt = now;
    if (limits !== null && waited > 0) {
      const ms = limits.ms - waited;
      const cancel = owner.clock.timer(Math.ceil(ms), () => this.expire());
      this.rest = { due: limits.now() + ms, isShort: ms < waited, cancel };
    } else limits?.add(this);
    this.call = this.policies.sendInside(this.request, this);
    return this;
  }

  /** A filter's timeout counts as a failure; a client disconnect does not. */
  cancel(cause: ProxyError): void {
    this.endWith(cause);
    this.call?.cancel(cause);
  }

  head(head: ResponseHead, body: Body | null): void {
    this.end(head, head.awaitsTrailers === true);
    this.callbacks.head(head, body);
  }

  override settled(end: CallEnd): void {
    if (this.headMs !== null) this.record(end, this.headMs);
    this.headMs = null;
    super.settled(end);
  }

  error(cause: ProxyError): void {
    // With a standby, a lack of endpoints does not count as a failure. Otherwise the circuit would open, and keep
    // requests at the standby after an endpoint has returned.
    if (cause.code === 'NoEndpoint' && this.hasStandby) this.end({ status: 0 }, false);
    else this.endWith(cause);
    this.callbacks.error(cause);
  }

  /** Called when the time limit expires. */
  expire(): void {
    const error = this.policies.exceeded();
    // A server that had less than half of the time has not failed.
    this.cancel(this.rest?.isShort === true ? new ProxyError('DeadlineExceeded', error.message) : error);
    this.callbacks.error(error);
  }

  private endWith(cause: ProxyError): void {
    this.lackedServer = reachedNoServer(cause);
    this.end(endByError(this.call, this.request, cause), false);
  }

  /** The duration of an upload depends on the client, so it does not make a call slow. */
  private duration(now: number): number {
    const { uploadedAt } = this;
    return uploadedAt === null ? now - this.startedAt : Math.max(0, this.policies.owner.clock.now() - uploadedAt);
  }

  private end(end: CallEnd, awaitsTrailers: boolean): void {
    if (this.over) return;
    this.over = true;
    const { breaker, content, shared } = this.policies;
    this.limits?.remove(this);
    this.rest?.cancel();
    if (breaker === null || this.permit === notPermitted) return;
    const ms = isExempt(content, 'slowMs', this.request) ? 0 : this.duration(shared.now());
    if (awaitsTrailers && breaker.canWait(this.permit, establishedStreamMs)) {
      // A stream must not hold a trial permit.
      breaker.release(this.permit);
      this.headMs = ms;
    } else if (!this.record(end, ms)) breaker.release(this.permit);
  }

  /** Returns false if the call says nothing about the server. */
  private record(end: CallEnd, ms: number): boolean {
    const { breaker, codes, shared } = this.policies;
    const outcome = outcomeOf(end, codes);
    if (outcome === 'abandoned') return false;
    breaker?.record(this.permit, { failed: outcome === 'failed', ms, lackedServer: this.lackedServer }, shared.now());
    return true;
  }
}
