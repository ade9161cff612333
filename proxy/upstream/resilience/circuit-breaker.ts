// The circuit breaker of one upstream, with resilience4j's arithmetic. Its state is in memory that all data threads
// share, so they open and close it together. A lock guards all changes; checking a closed circuit needs no lock.
//
//   closed ── too many failures or slow calls ──▶ open ── wait is over ──▶ half-open ─┬─ trial calls are good ─▶ closed
//                                                  ▲                                 └─ bad, or not done in time ─┐
//                                                  └──────────────────────────────────────────────────────────────┘
//
//   words: lock · id · since (s, ms) · openings · cause (3) · lacked server · permits · total · failures · slow · next  |  the window
//   window: two bits for each of the last calls, or (second, total, failures, slow) for each of the last seconds

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { withLock } from '#proxy/common/process/thread-lock.ts';
import type { CounterLease, Counters, OpenCounters } from '#proxy/common/process/counter-lease.ts';

export type BreakerPolicy = NonNullable<UpstreamContent['breaker']>;

interface FinishedCall {
  readonly failed: boolean;
  readonly ms: number;
  /** The pool had no server that the call could reach. */
  readonly lackedServer?: boolean;
}

const word = {
  lock: 0,
  id: 1,
  seconds: 2,
  ms: 3,
  /** How often it has opened since it was last closed. */
  openings: 4,
  /** Total, failures and slow calls when it last opened. */
  cause: 5,
  /** 1 if the latest failed call reached no server. */
  lackedServer: 8,
  permits: 9,
  total: 10,
  failures: 11,
  slow: 12,
  next: 13,
  window: 14,
} as const;
const bucketWords = 4;
/** In longer windows, a bucket covers more than a second. */
const maxBuckets = 1024;

/** The low bits of the id. The other bits change with every state transition. */
const state = { closed: 0, open: 1, halfOpen: 2 } as const;
type State = keyof typeof state;
export const breakerStates: readonly State[] = ['closed', 'open', 'halfOpen'];
const oneChange = 4;

/** What acquire() returns instead of a permit. */
export const notPermitted = -1;

export function breakerWords({ window, size }: BreakerPolicy): number {
  return word.window + (window === 'calls' ? Math.ceil(size / 16) : Math.min(size, maxBuckets) * bucketWords);
}

/**
 * `owner` is the upstream's `routeBackend`, or else its identity. The key contains the policy, so the state survives all other
 * changes of the upstream.
 */
export function sharedBreaker(
  owner: string,
  policy: BreakerPolicy,
  counters: OpenCounters,
  lease: CounterLease,
): CircuitBreaker {
  return new CircuitBreaker(policy, counters(`breaker ${owner} ${canonicalJson(policy)}`, breakerWords(policy), lease));
}

export class CircuitBreaker {
  readonly policy: BreakerPolicy;
  /** Called in the thread that changes the state. */
  onChange: ((to: State) => void) | null = null;
  private readonly counters: Counters;
  private readonly minimum: number;
  private readonly buckets: number;
  private readonly bucketMs: number;

  /** `counters` have the length breakerWords(), and are initially zero. */
  constructor(policy: BreakerPolicy, counters: Counters) {
    this.policy = policy;
    this.counters = counters;
    this.minimum = policy.window === 'calls' ? Math.min(policy.minimum, policy.size) : policy.minimum;
    this.buckets = Math.min(policy.size, maxBuckets);
    this.bucketMs = (policy.size / this.buckets) * 1000;
  }

  get state(): State {
    if (this.policy.mode === 'forcedOpen') return 'open';
    return breakerStates[Atomics.load(this.words, word.id) & 3] ?? 'closed';
  }

  /** The counts that last opened the circuit. */
  get opening(): Readonly<Record<'total' | 'failures' | 'slow' | 'times', number>> {
    const [total = 0, failures = 0, slow = 0] = this.words.subarray(word.cause);
    return { total, failures, slow, times: this.at(word.openings) };
  }

  /** Milliseconds until an open circuit allows trial calls. */
  openFor(now: number): number {
    if (this.state !== 'open') return 0;
    const { openMs, maxOpenMs = 0 } = this.policy;
    const grown = openMs * 1.5 ** Math.min(this.at(word.openings) - 1, 100);
    return Math.max(0, this.since + Math.max(openMs, Math.min(grown, maxOpenMs)) - now);
  }

  /** Returns a permit, which must be passed to record() or release(). `now` must use the same clock in all threads. */
  acquire(now: number): number {
    if (this.policy.mode === 'forcedOpen') return notPermitted;
    const id = Atomics.load(this.words, word.id);
    return (id & 3) === state.closed ? id : withLock(this.words, word.lock, () => this.tryOut(now));
  }

  /** Records a finished call. Calls that started in an earlier state are ignored. */
  record(permit: number, call: FinishedCall, now: number): void {
    const slow = call.ms >= this.policy.slowMs;
    withLock(this.words, word.lock, () => {
      const { words } = this;
      if (words[word.id] !== permit) return;
      if (call.failed) words[word.lackedServer] = call.lackedServer === true ? 1 : 0;
      if ((permit & 3) === state.closed) {
        this.count(call.failed, slow, now);
        if (this.at(word.total) >= this.minimum && this.isBad()) this.change('open', now);
        return;
      }
      this.add(1, call.failed, slow);
      if (this.at(word.total) >= this.policy.trials) this.change(this.isBad() ? 'open' : 'closed', now);
    });
  }

  /**
   * Called when the pool has a new or recovered server. If calls have been failing for lack of servers, an open circuit
   * stops waiting, and any other circuit forgets those calls, which could otherwise still open it. The same holds if
   * the pool had no server at all, because the requests that a dying server loses can open the circuit first.
   */
  serverArrived(now: number, poolWasEmpty: boolean): void {
    withLock(this.words, word.lock, () => {
      if (!poolWasEmpty && this.at(word.lackedServer) === 0) return;
      this.words[word.lackedServer] = 0;
      if (this.state === 'open') this.setSince(this.since - this.openFor(now));
      else if (this.state === 'halfOpen') this.change('halfOpen', now);
      else this.words.fill(0, word.total);
    });
  }

  /** Returns the permit of a call that is neither a success nor a failure, such as one whose client disconnected. */
  release(permit: number): void {
    if ((permit & 3) !== state.halfOpen) return;
    withLock(this.words, word.lock, () => {
      if (this.words[word.id] === permit) this.words[word.permits] = this.at(word.permits) - 1;
    });
  }

  /** Whether an outcome that takes `ms` longer arrives in time. Trial calls that end too late open the circuit again. */
  canWait(permit: number, ms: number): boolean {
    const { trialMs } = this.policy;
    return (permit & 3) !== state.halfOpen || trialMs === 0 || trialMs > 2 * ms;
  }

  private tryOut(now: number): number {
    const { words, policy } = this;
    if (this.state === 'halfOpen' && policy.trialMs > 0 && now - this.since >= policy.trialMs) {
      this.change('open', this.since + policy.trialMs);
    }
    if (this.state === 'open') {
      if (this.openFor(now) > 0) return notPermitted;
      this.change('halfOpen', now);
    }
    if (this.state === 'halfOpen') {
      if (this.at(word.permits) >= policy.trials) {
        if (now - this.since < Math.max(policy.openMs, 1000)) return notPermitted;
        // Trial calls may never end if their server hangs or their thread has died, so new trials replace them.
        this.setSince(now);
        words[word.permits] = this.at(word.total);
      }
      words[word.permits] = this.at(word.permits) + 1;
    }
    return this.at(word.id);
  }

  private change(to: State, now: number): void {
    const { words } = this;
    if (to === 'closed') words[word.openings] = 0;
    if (to === 'open') {
      words[word.openings] = this.at(word.openings) + 1;
      words.copyWithin(word.cause, word.total, word.slow + 1);
    }
    words.fill(0, word.permits);
    this.setSince(now);
    // Never negative, so that no permit looks like `notPermitted`.
    Atomics.store(words, word.id, (((this.at(word.id) & ~3) + oneChange) & 0x7fffffff) | state[to]);
    this.onChange?.(to);
  }

  private get words(): Int32Array {
    return this.counters.words;
  }

  private get since(): number {
    return this.at(word.seconds) * 1000 + this.at(word.ms);
  }

  private setSince(now: number): void {
    this.words[word.seconds] = Math.floor(now / 1000);
    this.words[word.ms] = Math.floor(now % 1000);
  }

  /** Both thresholds are inclusive. */
  private isBad(): boolean {
    const total = this.at(word.total);
    const { failureRate, slowRate } = this.policy;
    return this.at(word.failures) * 100 >= failureRate * total || this.at(word.slow) * 100 >= slowRate * total;
  }

  private count(failed: boolean, slow: boolean, now: number): void {
    if (this.policy.window === 'calls') this.countCall(failed, slow);
    else this.countSecond(failed, slow, now);
  }

  private countCall(failed: boolean, slow: boolean): void {
    const { words, policy } = this;
    const next = this.at(word.next);
    const place = word.window + (next >> 4);
    const shift = (next & 15) * 2;
    if (this.at(word.total) === policy.size) {
      const oldest = this.at(place) >>> shift;
      this.add(-1, (oldest & 1) !== 0, (oldest & 2) !== 0);
    }
    words[place] = (this.at(place) & ~(3 << shift)) | (((failed ? 1 : 0) | (slow ? 2 : 0)) << shift);
    words[word.next] = (next + 1) % policy.size;
    this.add(1, failed, slow);
  }

  private countSecond(failed: boolean, slow: boolean, now: number): void {
    const { words, buckets } = this;
    const current = Math.floor(now / this.bucketMs);
    // Another thread may have read a later time already.
    const last = this.at(word.next);
    for (let second = Math.max(last + 1, current - buckets + 1); second <= current; second++) {
      const bucket = word.window + (second % buckets) * bucketWords;
      words[word.total] = this.at(word.total) - this.at(bucket + 1);
      words[word.failures] = this.at(word.failures) - this.at(bucket + 2);
      words[word.slow] = this.at(word.slow) - this.at(bucket + 3);
      words.fill(0, bucket, bucket + bucketWords);
    }
    const latest = Math.max(last, current);
    words[word.next] = latest;
    const bucket = word.window + (latest % buckets) * bucketWords;
    words[bucket + 1] = this.at(bucket + 1) + 1;
    if (failed) words[bucket + 2] = this.at(bucket + 2) + 1;
    if (slow) words[bucket + 3] = this.at(bucket + 3) + 1;
    this.add(1, failed, slow);
  }

  private add(calls: 1 | -1, failed: boolean, slow: boolean): void {
    const { words } = this;
    words[word.total] = this.at(word.total) + calls;
    if (failed) words[word.failures] = this.at(word.failures) + calls;
    if (slow) words[word.slow] = this.at(word.slow) + calls;
  }

  private at(index: number): number {
    return this.words[index] as number;
  }
}
