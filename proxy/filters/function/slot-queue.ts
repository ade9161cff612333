// Fair access to slots that data threads share. A thread that frees a slot would always be the first to take it again,
// starving the requests of other threads. Each thread therefore publishes when its oldest request started to wait, and
// yields briefly if another thread has an older request.

import type { ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import type { CounterLease, Counters } from '#proxy/common/process/counter-lease.ts';

/** How long a thread yields. Limited, because the older request may be waiting for something else. */
const stepBackMs = 3;
/** In case a thread crashed between freeing a slot and waking the others. */
const maxSleepMs = 1000;

/** Wakes the threads that wait for a shared slot of any function. */
export class SlotNotifier {
  private readonly words: Int32Array;
  private readonly listeners = new Set<() => void>();
  private isAsleep = false;

  constructor({ shared }: ThreadDeps) {
    this.words = shared('function notifier', 1).words;
  }

  /** Counts the notifications. Read it before looking for a slot, and pass it to await(). */
  get sequence(): number {
    return Atomics.load(this.words, 0);
  }

  notify(): void {
    Atomics.add(this.words, 0, 1);
    Atomics.notify(this.words, 0);
  }

  /** Calls `listener` once, when there has been a notification since `sequence` was read. */
  await(sequence: number, listener: () => void): void {
    this.listeners.add(listener);
    if (this.isAsleep || !(this.words.buffer instanceof SharedArrayBuffer)) return;
    this.isAsleep = true;
    const { value } = Atomics.waitAsync(this.words, 0, sequence, maxSleepMs);
    void Promise.resolve(value).then(() => this.wake());
  }

  private wake(): void {
    const listeners = [...this.listeners];
    this.listeners.clear();
    this.isAsleep = false;
    for (const listener of listeners) listener();
  }
}

/** The requests that are waiting in this thread. */
export interface WaitingRequests {
  /** Starts all requests that can start. `mayGo` takes the time since which one waits for a shared slot. */
  advance(mayGo: (since: number) => boolean): void;
  /** When the oldest request started to wait for a shared slot; null if none is waiting. */
  oldest(): number | null;
}

export class SlotQueue {
  /** Per thread: when its oldest request started to wait, in milliseconds modulo 2^32; 0 = none. */
  private readonly stamps: Counters;
  private readonly deps: ThreadDeps;
  private readonly notifier: SlotNotifier;
  private readonly line: WaitingRequests;
  private isDue = false;
  private hasSteppedBack = false;

  constructor(
    key: string,
    { deps, notifier }: { readonly deps: ThreadDeps; readonly notifier: SlotNotifier },
    line: WaitingRequests,
    lease: CounterLease,
  ) {
    this.stamps = deps.shared(key, deps.count, lease);
    this.deps = deps;
    this.notifier = notifier;
    this.line = line;
    Atomics.store(this.stamps.words, deps.index, 0);
    // Other threads must not yield to a request of a function that is gone from this thread.
    lease.onEnd(this, () => Atomics.store(this.stamps.words, deps.index, 0));
  }

  /** Whether a request is waiting in another thread. */
  get isContended(): boolean {
    return this.someOther(() => true);
  }

  /** Advances the line after the current event, so that callers are never re-entered. */
  readonly advanceSoon = (): void => {
    if (this.isDue) return;
    this.isDue = true;
    queueMicrotask(() => {
      this.isDue = false;
      this.advance((since) => this.isOldest(since));
    });
  };

  /** Called when this thread has freed a shared slot. */
  freed(): void {
    if (this.isContended) this.notifier.notify();
    if (this.line.oldest() !== null) this.advanceSoon();
  }

  private advance(mayGo: (since: number) => boolean): void {
    const { deps, notifier, line } = this;
    // Published before the attempt, so that a thread that frees a slot afterwards knows that it must wake this thread.
    const before = Atomics.exchange(this.stamps.words, deps.index, stampOf(line.oldest()));
    const { sequence } = notifier;
    line.advance(mayGo);
    const stamp = stampOf(line.oldest());
    const during = Atomics.exchange(this.stamps.words, deps.index, stamp);
    // It may be another thread's turn.
    if ((during !== stamp || (before !== 0 && before !== stamp)) && this.isContended) notifier.notify();
    if (stamp !== 0) notifier.await(sequence, this.advanceSoon);
  }

  private isOldest(since: number): boolean {
    const own = stampOf(since);
    if (!this.someOther((stamp) => ((own - stamp) | 0) > 0)) return true;
    if (!this.hasSteppedBack) {
      this.hasSteppedBack = true;
      this.deps.timer(stepBackMs, () => {
        this.hasSteppedBack = false;
        this.advance(() => true);
      });
    }
    return false;
  }

  private someOther(test: (stamp: number) => boolean): boolean {
    for (let thread = 0; thread < this.deps.count; thread++) {
      const stamp = Atomics.load(this.stamps.words, thread);
      if (stamp !== 0 && thread !== this.deps.index && test(stamp)) return true;
    }
    return false;
  }
}

function stampOf(since: number | null): number {
  return since === null ? 0 : since | 0 || 1;
}
