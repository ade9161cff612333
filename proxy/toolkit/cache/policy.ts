// The `memoryCache` of a pool, with its defaults and prepared for requests. Durations are in milliseconds.

import type { MemoryCacheSpec } from './schema.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import { nameOf } from './fields.ts';

export interface CachePolicy {
  readonly methods: readonly string[];
  readonly codes: ReadonlySet<number> | null;
  readonly maxEntryBytes: number;
  /** 0: responses without a lifetime are not stored. */
  readonly expiration: number;
  readonly errorExpiration: number;
  readonly maxExpiration: number;
  readonly staleWhileRevalidate: number;
  readonly staleIfError: number;
  readonly maxWait: number;
  readonly keyHeaders: readonly string[];
  readonly ignoresParameter: ((name: string) => boolean) | null;
  /** Takes `name=value`, with or without attributes. */
  readonly ignoresCookie: (cookie: string) => boolean;
  /**
   * Whether the header with this lower-case name carries a session token. Such a header is not stored, because the
   * token belongs to one client.
   */
  readonly isSessionHeader: (name: string) => boolean;
  readonly ignoreClientCacheControl: boolean;
  readonly ignoreServerCacheControl: boolean;
  readonly nginxHeaders: MemoryCacheSpec['nginxHeaders'];
  readonly shareAuthenticated: boolean;
}

/** The gateway's own cookie for sticky sessions, by its default name. Another pool of the host may have set it. */
const stickyCookie = 'EG_SESSION';
export const defaultEntryBytes = 4 * 1024 * 1024;

export function policyOf(spec: MemoryCacheSpec, maxRecordBytes: number, upstream?: PoolHandle): CachePolicy {
  const isListed = matcherOf([stickyCookie, ...(spec.ignoreCookies ?? [])]);
  const expiration = durationMs(spec.expiration ?? '0s');
  return {
    methods: (spec.methods ?? ['GET', 'HEAD']).filter((method) => method === 'GET' || method === 'HEAD'),
    codes: spec.codes === undefined ? null : new Set(spec.codes),
    maxEntryBytes: Math.min(spec.maxEntryBytes ?? defaultEntryBytes, maxRecordBytes),
    expiration,
    errorExpiration: spec.errorExpiration === undefined ? expiration : durationMs(spec.errorExpiration),
    maxExpiration:
      spec.maxExpiration === undefined ? expiration || Number.POSITIVE_INFINITY : durationMs(spec.maxExpiration),
    staleWhileRevalidate: durationMs(spec.staleWhileRevalidate ?? '0s'),
    staleIfError: durationMs(spec.staleIfError ?? '0s'),
    maxWait: durationMs(spec.maxWait ?? '10s'),
    keyHeaders: (spec.keyHeaders ?? []).map((name) => name.toLowerCase()),
    ignoresParameter: spec.ignoreQuery === undefined ? null : matcherOf(spec.ignoreQuery),
    ignoresCookie: (cookie) => isListed(nameOf(cookie)) || upstream?.ownsCookie?.(cookie) === true,
    isSessionHeader: (name) => upstream?.ownsHeader?.(name) === true,
    ignoreClientCacheControl: spec.ignoreClientCacheControl ?? false,
    ignoreServerCacheControl: spec.ignoreServerCacheControl ?? false,
    nginxHeaders: spec.nginxHeaders,
    shareAuthenticated: spec.shareAuthenticated ?? false,
  };
}

function matcherOf(patterns: readonly string[]): (name: string) => boolean {
  const names = new Set(patterns);
  const prefixes = patterns.filter((pattern) => pattern.endsWith('*')).map((pattern) => pattern.slice(0, -1));
  return (name) => names.has(name) || prefixes.some((prefix) => name.startsWith(prefix));
}
