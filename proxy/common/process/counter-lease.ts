// The lifetime of counters that threads share (proxy/runtime/threads/shared-arena.ts). Their memory is reused once the
// last lease on them has ended in every thread.

/**
 * When this thread's last lease on the counters ends, `words` is replaced by private zeros, so that a late write cannot
 * reach memory that another key has taken. Keep the handle, and read `words` at each use. Only the `words` of permanent
 * counters may be stored. `words` is aligned for views with elements of 8 bytes.
 */
export interface Counters {
  readonly words: Int32Array;
}

/** Returns the same counters for the same key in all threads. Without a lease, they are permanent. */
export type OpenCounters = (key: string, slots: number, lease?: CounterLease) => Counters;

/** Counters that no other thread sees. */
export function privateCounters(slots: number): Counters {
  return { words: new Int32Array(slots) };
}

export class CounterLease {
  /** The unit that `easegress status` names if there is no room. Empty for the proxy as a whole. */
  readonly unit: string;
  private holders = 1;
  /** Created on demand, because every filter has a lease and few have counters. */
  private cleanups: Map<unknown, () => void> | null = null;

  constructor(unit: string) {
    this.unit = unit;
  }

  get hasEnded(): boolean {
    return this.holders <= 0;
  }

  /**
   * Cleanups run in reverse order, so one that is added after opening counters may still use them. Returns false, and
   * adds nothing, if `subject` already has a cleanup.
   */
  onEnd(subject: unknown, cleanup: () => void): boolean {
    if (this.cleanups?.has(subject) === true) return false;
    (this.cleanups ??= new Map()).set(subject, cleanup);
    return true;
  }

  /** Adds a holder. The lease ends when each holder has called release(). */
  retain(): this {
    this.holders++;
    return this;
  }

  release(): void {
    if (--this.holders !== 0 || this.cleanups === null) return;
    for (const cleanup of [...this.cleanups.values()].toReversed()) cleanup();
    this.cleanups = null;
  }
}
