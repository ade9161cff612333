// Records when units last changed, so that `top` can show what changed when a problem began. The initial compile does
// not count as a change.

import type { CompileDelta } from '#operator/compile/result.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';

/** Above this limit, the least recently changed units are evicted. */
export const maxUnits = 2_000;
/** Endpoints change many times during a rollout. */
export const maxPerUnit = 8;

export class RecentChanges {
  private readonly now: () => number;
  /** Oldest first, both the units and their times. */
  private readonly times = new Map<string, readonly number[]>();
  private isStarted = false;

  /** `now` is monotonic, in milliseconds. */
  constructor(now: () => number) {
    this.now = now;
  }

  /** Call it when the initial compile has been published. */
  start(): void {
    this.isStarted = true;
  }

  published({ upserts }: CompileDelta): void {
    if (!this.isStarted) return;
    const now = this.now();
    for (const { unit } of upserts.slice(-maxUnits)) {
      const earlier = this.times.get(unit.name) ?? [];
      this.times.delete(unit.name);
      this.times.set(unit.name, [...earlier.slice(1 - maxPerUnit), now]);
    }
    evictOldest(this.times, maxUnits);
  }

  /** Oldest first. */
  secondsAgo(unit: string): number[] {
    return (this.times.get(unit) ?? []).map((time) => (this.now() - time) / 1000);
  }
}
