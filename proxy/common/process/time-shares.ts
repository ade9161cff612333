// Per-caller CPU budgets: a share of one core plus a burst, so that expensive requests delay only their caller. In the
// admission webhook each namespace is a caller, and unauthenticated peers together are one. On the push port each proxy
// is one. The table is bounded; a caller without an entry has its full budget.

import { evictOldest } from '../primitives/collections.ts';

interface Spent {
  leftMs: number;
  at: number;
}

export interface TimeShare {
  readonly burstMs: number;
  /** Fraction of a core, from 0 to 1. */
  readonly share: number;
  /** The minimum cost of a request, including its overhead. */
  readonly leastMs: number;
}

export class TimeShares {
  private readonly now: () => number;
  private readonly bound: TimeShare;
  private readonly maxEntries: number;
  /** By caller, least recently active first. */
  private readonly spent = new Map<string, Spent>();

  /** `now`: monotonic milliseconds. */
  constructor(now: () => number, bound: TimeShare, maxEntries = 1024) {
    this.now = now;
    this.bound = bound;
    this.maxEntries = maxEntries;
  }

  get size(): number {
    return this.spent.size;
  }

  /** False while the caller's budget is exhausted. */
  mayAsk(asker: string): boolean {
    return this.leftOf(asker) > 0;
  }

  /** Milliseconds until the caller may send a request; 0 = now. */
  waitMs(asker: string): number {
    const left = this.leftOf(asker);
    return left > 0 ? 0 : Math.ceil((1 - left) / this.bound.share);
  }

  take(asker: string, ms: number): void {
    const leftMs = this.leftOf(asker) - Math.max(ms, this.bound.leastMs);
    this.spent.delete(asker);
    this.spent.set(asker, { leftMs, at: this.now() });
    evictOldest(this.spent, this.maxEntries);
  }

  private leftOf(asker: string): number {
    const { burstMs, share } = this.bound;
    const known = this.spent.get(asker);
    return known === undefined ? burstMs : Math.min(burstMs, known.leftMs + (this.now() - known.at) * share);
  }
}
