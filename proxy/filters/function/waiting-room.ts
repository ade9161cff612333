// The requests of one function that wait for an instance in this data thread. Their number is bounded for the whole proxy.
// Each revision serves its requests in order of arrival.

import type { CounterLease } from '#proxy/common/process/counter-lease.ts';
import { Slots } from './slots.ts';
import type { Revision, Waiter } from './revision.ts';
import type { ThreadState } from './thread-state.ts';
import { SlotQueue, type WaitingRequests } from './slot-queue.ts';

export class WaitingRoom implements WaitingRequests {
  readonly scheduler: SlotQueue;
  readonly slots: Slots;
  private readonly revisions = new Set<Revision>();

  constructor(title: string, thread: ThreadState, lease: CounterLease) {
    this.slots = new Slots(`function ${title} waiting`, thread.deps, lease);
    this.scheduler = new SlotQueue(`function ${title} turns`, thread, this, lease);
  }

  get isEmpty(): boolean {
    return this.revisions.size === 0;
  }

  /** Returns false if the queue is full. */
  enter(waiter: Waiter, revision: Revision, limit: number): boolean {
    const hasSlot = this.slots.take(limit);
    if (hasSlot) {
      revision.waiters.add(waiter);
      revision.usage.addWaiting(1);
      this.revisions.add(revision);
      this.scheduler.advanceSoon();
    }
    revision.usage.missed();
    return hasSlot;
  }

  leave(waiter: Waiter, revision: Revision): void {
    if (this.remove(waiter, revision) && revision.concurrency > 0) this.scheduler.advanceSoon();
  }

  advance(mayGo: (since: number) => boolean): void {
    const open = new Set(this.revisions);
    for (let next = firstOf(open); next !== null; next = firstOf(open)) {
      const { revision, waiter } = next;
      const permit = revision.concurrency === 0 || mayGo(waiter.waitsSince) ? revision.take() : null;
      if (permit === null) {
        open.delete(revision);
        continue;
      }
      this.remove(waiter, revision);
      waiter.proceed(permit);
    }
  }

  oldest(): number | null {
    if (this.isEmpty) return null;
    const limited = [...this.revisions].filter(({ concurrency, servers }) => concurrency > 0 && servers.length > 0);
    return firstOf(limited)?.waiter.waitsSince ?? null;
  }

  private remove(waiter: Waiter, revision: Revision): boolean {
    if (!revision.waiters.delete(waiter)) return false;
    if (revision.waiters.size === 0) this.revisions.delete(revision);
    revision.usage.addWaiting(-1);
    this.slots.release();
    return true;
  }
}

function firstOf(revisions: Iterable<Revision>): { readonly revision: Revision; readonly waiter: Waiter } | null {
  let first = null;
  for (const revision of revisions) {
    const [waiter] = revision.waiters;
    if (waiter !== undefined && (first === null || waiter.waitsSince < first.waiter.waitsSince))
      first = { revision, waiter };
  }
  return first;
}
