// Lets an overloaded data thread keep more garbage while the container has room. Waiting requests reach the old
// generation, so a small heap would need a full collection every few seconds. Each one can use up a small CPU quota for
// most of a second, and so delays the quiet hosts too.

import type { MemoryUsage } from '../container-memory.ts';
import { collectIncrementally, lastingBytes } from './collect.ts';
import type { Heap } from './garbage-limit.ts';
import { growthPercent, setHeapGrowth } from './heap-flags.ts';

/** How much more than usual the old generation may grow between two full collections. */
const allowanceBytes = 64 * 1024 * 1024;
/** The allowance ends at this share of the memory limit, which is below the thresholds of the alert and of refusals. */
const maxMemoryShare = 0.7;
/** The allowance outlasts an overload by this time, because a rush has gaps. */
const holdMs = 10_000;

type GrowingHeap = Omit<Heap, 'collectYoung'> & { setHeapGrowth(percent: number): void };

export class GarbageAllowance {
  private readonly heap: GrowingHeap;
  private overloadedAt = Number.NEGATIVE_INFINITY;
  private isGranted = false;
  /** The size of the old generation when the allowance began. Null once the allowance's garbage has been collected. */
  private bytesBefore: number | null = null;

  constructor(heap: GrowingHeap = { lastingBytes, collectIncrementally, setHeapGrowth }) {
    this.heap = heap;
  }

  /** Call several times a second. Each call sets V8's heap growth again, because another thread may have reset that flag. */
  review(now: number, isOverloaded: boolean, { used, limit }: MemoryUsage): void {
    if (isOverloaded) this.overloadedAt = now;
    if (now - this.overloadedAt > holdMs || used > limit * maxMemoryShare) return this.withdraw();
    const bytes = this.heap.lastingBytes();
    this.bytesBefore ??= bytes;
    this.isGranted = true;
    this.heap.setHeapGrowth(growthPercent + Math.round((100 * allowanceBytes) / bytes));
  }

  /** V8 only reads the flag at the end of a collection, so the first collection after the allowance is started here. */
  private withdraw(): void {
    if (this.isGranted) this.heap.setHeapGrowth(growthPercent);
    this.isGranted = false;
    if (this.bytesBefore === null || this.heap.lastingBytes() < this.bytesBefore * (1 + growthPercent / 100)) return;
    this.bytesBefore = null;
    this.heap.collectIncrementally();
  }
}
