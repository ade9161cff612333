// Cache: provides a cache to the pools that the request reaches later, including those in other pipelines of its route.
// The lookup happens at the pool, so all filters in between run for hits too. Responses are cached separately for each
// pool.

import { CacheOffer, cacheOfferSlot } from '#proxy/toolkit/cache/offer.ts';
import { defineFilter } from '#proxy/pipeline/filter.ts';
import { cacheSchema } from './schema.ts';

export const cache = defineFilter({
  schema: cacheSchema,
  create({ memoryCache }, scope) {
    const offer = new CacheOffer(memoryCache, scope);
    return {
      caches: true,
      handle(ctx) {
        ctx.set(cacheOfferSlot, offer);
        return '';
      },
    };
  },
});
