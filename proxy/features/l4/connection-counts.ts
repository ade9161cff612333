// Counts the connections of routes with a limit, over all threads of a proxy. Each thread writes its own word, so one that
// replaces a crashed thread starts from zero.

import type { ThreadContext } from '#proxy/runtime/worker/thread-feature.ts';
import { CounterLease, type Counters } from '#proxy/common/process/counter-lease.ts';

export class ConnectionCounts {
  private readonly context: Pick<ThreadContext, 'shared' | 'index' | 'group'>;
  /** The routes that have connections in this thread. */
  private readonly routes = new Map<string, { readonly counts: Counters; readonly lease: CounterLease }>();

  constructor(context: Pick<ThreadContext, 'shared' | 'index' | 'group'>) {
    this.context = context;
  }

  /** Returns the function that gives the slot back, or null if the route has `max` connections. */
  take(route: string, max: number): (() => void) | null {
    const { shared, index, group } = this.context;
    const { counts, lease } = this.routes.getOrInsertComputed(route, () => {
      const first = new CounterLease(route);
      const opened = shared(`l4/${route}`, group?.count ?? 1, first);
      Atomics.store(opened.words, index, 0);
      return { lease: first, counts: opened };
    });
    const leave = (): void => {
      if (Atomics.sub(counts.words, index, 1) > 1) return;
      this.routes.delete(route);
      lease.release();
    };
    const { words } = counts;
    Atomics.add(words, index, 1);
    if (words.reduce((sum, _, thread) => sum + Atomics.load(words, thread), 0) <= max) return leave;
    leave();
    return null;
  }
}
