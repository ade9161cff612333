// Limits how many data threads run a module at the same time. A slot holds the second in which it was taken, so the slot of a
// thread that crashed becomes free again.

import type { FilterScope } from '#proxy/pipeline/filter.ts';

/** Few proxies have more threads, so higher limits are not enforced. */
const maxSlots = 64;
const staleSeconds = 30;
/** Most runs finish much sooner. */
const briefWaitMs = 1;

export class RunSlots {
  private readonly slots: Int32Array | null;
  private readonly now: () => number;
  private readonly count: number;
  /** Each thread sticks to its own slot where possible. */
  private held: number;

  constructor(count: number, scope: Pick<FilterScope, 'shared' | 'now' | 'random'>) {
    this.slots = count > maxSlots ? null : scope.shared('runs', maxSlots);
    this.now = scope.now;
    this.count = count;
    this.held = Math.floor(scope.random() * count);
  }

  /** With `mayBlock`, the thread waits briefly if all slots are taken. */
  take(mayBlock: boolean): boolean {
    const { slots } = this;
    if (slots === null || this.takeFree(slots)) return true;
    const taken = Atomics.load(slots, this.held);
    if (mayBlock && taken !== 0) Atomics.wait(slots, this.held, taken, briefWaitMs);
    return this.takeFree(slots);
  }

  release(): void {
    if (this.slots === null) return;
    // A negative second means that a thread has found the slot taken.
    if (Atomics.exchange(this.slots, this.held, 0) < 0) Atomics.notify(this.slots, this.held);
  }

  private takeFree(slots: Int32Array): boolean {
    const second = 1 + Math.floor(this.now() / 1000);
    for (let tried = 0; tried < this.count; tried++) {
      const since = Atomics.compareExchange(slots, this.held, 0, second);
      if (since === 0) return true;
      const isStale = second - Math.abs(since) > staleSeconds;
      const next = isStale ? second : -Math.abs(since);
      if (Atomics.compareExchange(slots, this.held, since, next) === since && isStale) return true;
      this.held = (this.held + 1) % this.count;
    }
    return false;
  }
}
