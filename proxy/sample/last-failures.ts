// The last failures of one kind on one thread. A route that fails all the time would push out every other failure within a
// second, so the last one of each route is kept for longer.

import { shownFailures } from '#proxy/contract/seen-requests.ts';
import { Recent, type Kept } from './recent.ts';

const maxRoutes = 50;

export class LastFailures {
  private readonly recent = new Recent(shownFailures);
  /** Failures that have left `recent`, by route, oldest first. */
  private readonly earlier = new Map<string, Kept>();

  add(entry: Kept): void {
    const replaced = this.recent.add(entry);
    // The new failure stands for its route.
    if (replaced === undefined || isSameRoute(replaced, entry)) return;
    const { listener, owner, rule, pathIndex } = replaced.request;
    const route = `${rule || owner || listener} ${pathIndex}`;
    this.earlier.delete(route);
    this.earlier.set(route, replaced);
    if (this.earlier.size > maxRoutes) this.earlier.delete(this.earlier.keys().next().value ?? '');
  }

  entries(): Kept[] {
    return [...this.recent.entries, ...this.earlier.values()];
  }
}

function isSameRoute({ request: a }: Kept, { request: b }: Kept): boolean {
  return a.rule === b.rule && a.pathIndex === b.pathIndex && a.owner === b.owner && a.listener === b.listener;
}
