// The pool sets that the upstreams of a thread share. Upstreams of one namespace that lead to the same endpoints with the
// same connection settings use one set, so memory and the work for a changed Pod do not grow with the number of routes.

import type { ConnectionSettings } from './connection-settings.ts';
import type { UpstreamQueues } from '../deps.ts';
import type { PoolSet } from './pool-set.ts';

const byQueues = new WeakMap<UpstreamQueues, SharedPools>();

/** The upstreams that share their queues are those of one thread. */
export function sharedPoolsOf(queues: UpstreamQueues): SharedPools {
  return byQueues.getOrInsertComputed(queues, () => new SharedPools());
}

class SharedPools {
  /** Key: the namespace and the name of the endpoints unit. */
  private readonly sets = new Map<string, readonly PoolSet[]>();

  /** Returns the set with these settings, and adds the caller to its users. */
  join(key: string, settings: ConnectionSettings, create: () => PoolSet): PoolSet {
    const sets = this.sets.getOrInsertComputed(key, () => []);
    const known = sets.find((set) => set.settings === settings);
    if (known !== undefined) {
      known.users++;
      return known;
    }
    const set = create();
    set.sharedAs = key;
    this.sets.set(key, sets.concat(set));
    return set;
  }

  /** Drains the set when its last user leaves. Also takes sets that were never shared. */
  leave(set: PoolSet): void {
    if (--set.users > 0) return;
    for (const pool of set.all) pool.drain();
    const others = this.sets.get(set.sharedAs)?.filter((other) => other !== set) ?? [];
    if (others.length === 0) this.sets.delete(set.sharedAs);
    else this.sets.set(set.sharedAs, others);
  }
}
