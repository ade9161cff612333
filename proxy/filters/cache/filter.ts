// Cache: offers a cache to the pools that the request reaches later, also in other pipelines of its route. The lookup
// happens at the pool, so all filters in between run for hits too. Each pool has its own responses.

import { PoolCache } from '#proxy/cache/pool-cache.ts';
import { type CacheOffer, defineFilter } from '#proxy/pipeline/filter.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { cacheSchema } from './schema.ts';

export const cache = defineFilter({
  schema: cacheSchema,
  create({ memoryCache }, scope) {
    const store = scope.cacheStore();
    const pools = new WeakMap<Upstream, PoolCache>();
    const offer: CacheOffer = (upstream, compresses) => {
      const known = pools.get(upstream);
      if (known?.compresses === compresses) return known;
      const made = new PoolCache(memoryCache, scope, { upstream, compresses, store });
      pools.set(upstream, made);
      return made;
    };
    return {
      caches: true,
      handle(ctx) {
        ctx.cacheOffer = offer;
        return '';
      },
    };
  },
});
