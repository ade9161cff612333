import { describe, expect, it } from 'vitest';
import { createCacheMemory } from '#proxy/toolkit/cache/store/memory.ts';
import { cacheOfferSlot } from '#proxy/toolkit/cache/offer.ts';
import { CacheStore } from '#proxy/toolkit/cache/store/store.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { cache } from './filter.ts';
import { cacheSchema } from './schema.ts';

const poolCalled = (name: string): Upstream => ({ name, title: name, send: () => ({ endpoint: '', cancel() {} }) });

describe('Cache', () => {
  it('lets the request continue, and offers each pool its own cache', () => {
    const deps = Object.assign(new TestDeps(cache), { cache: new CacheStore(createCacheMemory(2 ** 20), 0) });
    const { end, response, ctx } = new FilterBench(cache, { memoryCache: { expiration: '1m' } }, deps).send();
    const [stable, canary] = [poolCalled('stable'), poolCalled('canary')];
    const offer = ctx.get(cacheOfferSlot);
    const offered = offer?.cacheOf(stable, false);
    expect([end, response, offered?.policy.expiration]).toEqual(['passed', null, 60_000]);
    expect(offer?.cacheOf(stable, false)).toBe(offered);
    expect(offer?.cacheOf(canary, false).directoryKey('a.test/')).not.toBe(offered?.directoryKey('a.test/'));
  });

  it('warns of settings that have no effect', () => {
    expect(cacheSchema.check?.({ memoryCache: { methods: ['POST'] } })).toEqual([
      ['memoryCache.methods', expect.stringContaining('POST'), 'SuspiciousValue'],
    ]);
  });
});
