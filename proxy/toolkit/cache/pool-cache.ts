// The cache of one pool. It sits between the Proxy filter and the upstream, so filters before and after the Proxy run
// for every request, including hits.

import { randomUUID } from 'node:crypto';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import type { cacheEvents, MemoryCacheSpec } from './schema.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import { type CachePolicy, policyOf } from './policy.ts';
import type { CacheDirectory } from './store/records.ts';
import { keyedTarget } from './request.ts';
import type { CacheStore } from './store/store.ts';

export type CacheEvent = (typeof cacheEvents)[number];

interface CachedPool {
  readonly upstream: PoolHandle;
  readonly compresses: boolean;
  /** Passed in, because `scope.cacheStore()` only works while the filter is being built. */
  readonly store: CacheStore;
}

/** How long a directory keeps a header that responses no longer name in Vary. */
const varyRetentionMs = 600_000;

export class PoolCache {
  readonly store: CacheStore;
  readonly policy: CachePolicy;
  readonly upstream: PoolHandle;
  readonly scope: FilterScope;
  /** Name of the pipeline unit. */
  readonly unit: string;
  /** The pool has `compression`. */
  readonly compresses: boolean;

  constructor(spec: MemoryCacheSpec, scope: FilterScope, { upstream, compresses, store }: CachedPool) {
    this.compresses = compresses;
    this.store = store;
    this.policy = policyOf(spec, this.store.maxRecordBytes, upstream);
    this.upstream = upstream;
    this.scope = scope;
    this.unit = scope.id.slice(0, -scope.name.length - 1);
  }

  /** The name of the upstream contains namespace, pipeline, filter and pool. */
  directoryKey(url: string): string {
    return `${this.upstream.name}\n${url}`;
  }

  /** Creates or updates the directory for a response. Some servers send Vary only with some variants, so names accumulate. */
  directoryFor(key: string, names: readonly string[]): CacheDirectory {
    const now = this.scope.now();
    const former = this.store.directory(key);
    const retained = former !== null && now - former.writtenAt < varyRetentionMs ? former.vary : [];
    const vary = [...new Set([...retained, ...names])].toSorted();
    if (former?.vary.join() === vary.join()) return former;
    const directory = { key, id: former?.id ?? randomUUID(), vary, writtenAt: now };
    this.store.putDirectory(directory);
    return directory;
  }

  /** After a successful request with an unsafe method (RFC 9111 4.4). */
  invalidate(scheme: string, url: string, { headers }: ResponseHead): void {
    this.store.invalidate(this.directoryKey(url));
    for (const location of [...headers.getAll('location'), ...headers.getAll('content-location')]) {
      const other = URL.parse(location, `${scheme}://${url}`);
      if (other === null || !url.startsWith(`${other.host}/`)) continue;
      this.store.invalidate(this.directoryKey(other.host + keyedTarget(other.pathname + other.search, this.policy)));
    }
  }
}
