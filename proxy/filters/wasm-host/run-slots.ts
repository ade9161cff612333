// Limits how many data threads run a module at the same time. Each slot is a lock.

import type { Counters } from '#proxy/common/process/counter-lease.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { tryLock, unlock } from '#proxy/common/process/thread-lock.ts';

/** Few proxies have more threads, so higher limits are not enforced. */
const maxSlots = 64;
/** Most runs finish much sooner. */
const briefWaitMs = 1;

export class RunSlots {
  private readonly slots: Counters | null;
  private readonly count: number;
  /** Each thread sticks to its own slot where possible. */
  private held: number;

  constructor(count: number, scope: Pick<FilterScope, 'shared' | 'random'>) {
    this.slots = count > maxSlots ? null : scope.shared('runs', maxSlots);
    this.count = count;
    this.held = Math.floor(scope.random() * count);
  }

  /** With `mayBlock`, the thread waits briefly if all slots are taken. */
  take(mayBlock: boolean): boolean {
    const { slots } = this;
    if (slots === null) return true;
    for (let tried = 0; tried < this.count; tried++) {
      if (tryLock(slots.words, this.held)) return true;
      this.held = (this.held + 1) % this.count;
    }
    return mayBlock && tryLock(slots.words, this.held, briefWaitMs);
  }

  release(): void {
    if (this.slots !== null) unlock(this.slots.words, this.held);
  }
}
