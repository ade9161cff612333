// The most recent failures of one kind on one thread. A route that fails constantly would push out every other failure
// within a second, so each route's last failure is kept longer. Redacting takes a few microseconds, too much for every
// request of a flood, so only some failures are admitted.

import { shownFailures } from '#proxy/common/contract/reports/seen-requests.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { RecentSamples, type KeptSample } from './recent.ts';

const maxRoutes = 50;
export const failuresPerSecond = 100;
/** Includes the first failures of other routes. */
const maxPerSecond = 500;

export class LastFailures {
  private readonly recent = new RecentSamples(shownFailures);
  /** Failures that have left `recent`, by route, oldest first. */
  private readonly earlier = new Map<string, KeptSample>();
  /** The paths, by unit, of the failures that were admitted in the current second. */
  private readonly admitted = new Map<string, Set<number>>();
  private count = 0;
  private secondEnds = 0;

  admits({ listener, owner, rule, pathIndex }: RequestRecord, now: number): boolean {
    if (now >= this.secondEnds) {
      this.secondEnds = now + 1000;
      this.admitted.clear();
      this.count = 0;
    }
    const unit = rule || owner || listener;
    const paths = this.admitted.get(unit);
    if (this.count >= (paths?.has(pathIndex) === true ? failuresPerSecond : maxPerSecond)) return false;
    this.count++;
    this.admitted.set(unit, (paths ?? new Set<number>()).add(pathIndex));
    return true;
  }

  add(entry: KeptSample): void {
    const replaced = this.recent.add(entry);
    // The new failure supersedes the older failure of the same route.
    if (replaced === undefined || isSameRoute(replaced, entry)) return;
    const { listener, owner, rule, pathIndex } = replaced.request;
    const route = `${rule || owner || listener} ${pathIndex}`;
    this.earlier.delete(route);
    this.earlier.set(route, replaced);
    evictOldest(this.earlier, maxRoutes);
  }

  entries(): KeptSample[] {
    return [...this.recent.entries, ...this.earlier.values()];
  }
}

function isSameRoute({ request: a }: KeptSample, { request: b }: KeptSample): boolean {
  return a.rule === b.rule && a.pathIndex === b.pathIndex && a.owner === b.owner && a.listener === b.listener;
}
