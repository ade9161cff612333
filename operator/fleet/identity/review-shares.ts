// Per-address limits on TokenReviews: concurrent reviews, and a budget of refusals that refills over time. A peer that
// forges tokens exhausts only its own budget, and proxies with valid tokens use none. The table is bounded and evicts
// the least recently seen addresses.

import { evictOldest } from '#proxy/common/primitives/collections.ts';

export const reviewBounds = { running: 4, refused: 10, refusedEveryMs: 2_000, addresses: 4096 };
export type ReviewBounds = typeof reviewBounds;

interface Share {
  running: number;
  /** Refusals remaining in the budget. */
  left: number;
  at: number;
}

export class ReviewShares {
  private readonly now: () => number;
  private readonly bounds: ReviewBounds;
  /** Key: the address. Least recently seen first. */
  private readonly shares = new Map<string, Share>();

  constructor(now: () => number, bounds: ReviewBounds = reviewBounds) {
    this.now = now;
    this.bounds = bounds;
  }

  get size(): number {
    return this.shares.size;
  }

  /** Returns false if the address is at its limit. Otherwise call ended() exactly once. */
  begin(address: string): boolean {
    const { running, refused, addresses } = this.bounds;
    const share = this.shareOf(address) ?? { running: 0, left: refused, at: this.now() };
    if (share.running >= running || share.left < 1) return false;
    share.running++;
    this.shares.delete(address);
    this.shares.set(address, share);
    evictOldest(this.shares, addresses);
    return true;
  }

  ended(address: string, outcome: 'good' | 'refused'): void {
    const share = this.shareOf(address);
    if (share === null) return; // forgotten meanwhile
    share.running--;
    if (outcome === 'refused') share.left--;
    else if (share.running === 0 && share.left >= this.bounds.refused) this.shares.delete(address);
  }

  private shareOf(address: string): Share | null {
    const share = this.shares.get(address);
    if (share === undefined) return null;
    const now = this.now();
    share.left = Math.min(this.bounds.refused, share.left + Math.max(0, now - share.at) / this.bounds.refusedEveryMs);
    share.at = now;
    return share;
  }
}
