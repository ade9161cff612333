// What a Cache filter leaves in the context of a request: a cache for each pool that the request may reach later.

import type { MemoryCacheSpec } from './schema.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import { branchSlot } from '#proxy/pipeline/slot.ts';
import { PoolCache } from './pool-cache.ts';
import { type CacheStore, cacheStoreOf } from './store/store.ts';

export const cacheOfferSlot = branchSlot<CacheOffer | null>(null);

export class CacheOffer {
  private readonly spec: MemoryCacheSpec;
  private readonly scope: FilterScope;
  private readonly store: CacheStore;
  private readonly pools = new WeakMap<PoolHandle, PoolCache>();

  constructor(spec: MemoryCacheSpec, scope: FilterScope) {
    this.spec = spec;
    this.scope = scope;
    this.store = cacheStoreOf(scope);
  }

  /** `compresses`: the pool has `compression`. */
  cacheOf(upstream: PoolHandle, compresses: boolean): PoolCache {
    const known = this.pools.get(upstream);
    if (known?.compresses === compresses) return known;
    const made = new PoolCache(this.spec, this.scope, { upstream, compresses, store: this.store });
    this.pools.set(upstream, made);
    return made;
  }
}
