// The RateLimiter policy of a pool. It comes before the other policies: a request counts once however often it is retried, and
// neither its wait nor its refusal counts for the circuit breaker. The wait does count for the time limit.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { UpstreamRate } from '#proxy/common/contract/units/upstream-rate.ts';
import { RateLimitError } from '#proxy/limits/rate/limit-headers.ts';
import { refused } from '#proxy/limits/rate/rate-algorithm.ts';
import { type LimitDeps, RateLimit } from '#proxy/limits/rate/rate-limit.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { CounterLease, type Counters, type OpenCounters } from '#proxy/common/process/counter-lease.ts';
import { noCall, type UpstreamCall, type UpstreamCallbacks, type UpstreamRequest } from '../upstream.ts';

export interface PoolRateDeps extends LimitDeps {
  readonly sharedByAll: OpenCounters;
  count(event: 'refused' | 'delayed' | 'crowded'): void;
}

/** The upstream behind the rate limit. */
export interface Forwarding {
  /** 0 = none. */
  readonly timeLimit: number;
  forward(request: UpstreamRequest, callbacks: UpstreamCallbacks, waited: number): UpstreamCall;
}

export class PoolRate {
  private readonly limit: RateLimit;
  readonly lease: CounterLease;
  private readonly deps: PoolRateDeps;
  /** Reused, because a stack trace for each refusal would be expensive under overload. */
  private error: RateLimitError | null = null;

  constructor(unit: string, rate: UpstreamRate, deps: PoolRateDeps) {
    this.deps = deps;
    this.lease = new CounterLease(unit);
    const sharedByAll = (key: string, slots: number): Counters => deps.sharedByAll(key, slots, this.lease);
    this.limit = new RateLimit(rate, `pool limit ${unit} ${canonicalJson(rate)}`, { ...deps, sharedByAll });
  }

  send(request: UpstreamRequest, callbacks: UpstreamCallbacks, next: Forwarding, waited = 0): UpstreamCall {
    const now = this.deps.now();
    const wait = this.limit.take('', now);
    if (wait === 0) return next.forward(request, callbacks, waited);
    if (wait !== refused) {
      // If the time limit expires first, the upstream fails the request at that point without sending it.
      const ms = Math.min(wait, (next.timeLimit || Infinity) - waited);
      const limit = next.timeLimit;
      return this.delay(ms, () => next.forward(request, callbacks, ms < wait ? limit : waited + wait));
    }
    this.deps.count('refused');
    this.error ??= new RateLimitError(this.limit.settings);
    this.error.retryAfterMs = this.limit.retryAfter(now);
    callbacks.error(this.error);
    return noCall;
  }

  states(): Iterable<LiveState> {
    return this.limit.states(`rate limit ${this.limit.settings.name}`, this.deps.now());
  }

  dispose(): void {
    this.limit.dispose();
    this.lease.release();
  }

  private delay(ms: number, send: () => UpstreamCall): UpstreamCall {
    this.deps.count('delayed');
    let call = noCall;
    const cancelTimer = this.deps.timer(Math.ceil(ms), () => (call = send()));
    return {
      get endpoint() {
        return call.endpoint;
      },
      cancel(cause) {
        cancelTimer();
        call.cancel(cause);
      },
    };
  }
}
