// The `memoryCache` of a pool. The first four fields come from Easegress. No field has a default value here, so
// that a unit only contains the fields that the user has set.

import { z } from 'zod';
import { durationField, durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, methodList, requiredText, statusCode } from '#proxy/common/primitives/schema/fields.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';
import { nginxCacheHeaders } from './nginx-lifetime.ts';

const namePattern = requiredText('A name, or a prefix followed by `*`.', 256).refine(
  (name) => /^[^*]*\*?$/.test(name),
  {
    error: 'a name with `*` only at its end, such as `utm_*`',
  },
);

export const memoryCacheSchema = z
  .strictObject({
    expiration: durationField(
      'Lifetime of responses for which the server states none. Default: they are not cached.',
    ).optional(),
    maxEntryBytes: integer(
      'Maximum size in bytes of a response body to cache. Default: 4 MiB.',
      1,
      Number.MAX_SAFE_INTEGER,
    ).optional(),
    codes: list(statusCode('A status code.'), 500, 'Status codes to cache. Default: all that HTTP allows.').optional(),
    methods: methodList('Request methods to cache. Only `GET` and `HEAD` can be cached. Default: both.').optional(),
    maxExpiration: durationField('Upper limit for lifetimes that the server states. Default: `expiration`.').optional(),
    errorExpiration: durationField('A shorter `expiration` for status codes from 400.').optional(),
    staleWhileRevalidate: durationField(
      'How long an expired response is served while it is refreshed, unless the server states it.',
    ).optional(),
    staleIfError: durationField(
      'How long an expired response is served if the server fails, unless the server states it.',
    ).optional(),
    maxWait: durationField(
      'How long requests wait for a response that is already being fetched; a twentieth of it once the body has begun. Default: 10s; 0s disables waiting.',
    ).optional(),
    keyHeaders: list(
      headerName('A header name.'),
      64,
      'Request headers that select a response, besides `Vary`.',
    ).optional(),
    ignoreQuery: list(namePattern, 256, 'Query parameters that do not affect the response.').optional(),
    ignoreCookies: list(namePattern, 256, 'Cookies that do not affect the response.').optional(),
    ignoreClientCacheControl: flag('Ignores `Cache-Control` and `Pragma` of requests.').optional(),
    ignoreServerCacheControl: flag(
      'Uses `expiration` whatever `Cache-Control`, `CDN-Cache-Control` and `Expires` of the response say, including `private`.',
    ).optional(),
    nginxHeaders: list(
      z.enum(nginxCacheHeaders).meta({ description: 'A response header.' }),
      nginxCacheHeaders.length,
      'Stores no response, and none for longer, than nginx would if it obeyed these headers.',
    ).optional(),
    shareAuthenticated: flag(
      'Shares responses among the users that a filter has authenticated, even without `public`.',
    ).optional(),
  })
  .meta({ description: 'Caches responses in memory, as a shared HTTP cache (RFC 9111).' });

export type MemoryCacheSpec = z.infer<typeof memoryCacheSchema>;

/** Settings that have no effect, as path and message. They are warnings, because the pool works without them. */
export function cacheWarnings(spec: MemoryCacheSpec): [path: string, message: string][] {
  const { methods = [], expiration = '0s', maxExpiration, ignoreServerCacheControl } = spec;
  const found: [string, string][] = [];
  const warn = (field: string, message: string): void => void found.push([`memoryCache.${field}`, message]);
  const others = methods.filter((method) => method !== 'GET' && method !== 'HEAD');
  if (others.length > 0) warn('methods', `responses to ${others.join(', ')} are never cached; list only GET and HEAD`);
  for (const field of ['methods', 'codes'] as const) {
    if (spec[field]?.length !== 0) continue;
    warn(field, 'the list is empty, so nothing is cached; remove the field to use the default');
  }
  if (ignoreServerCacheControl === true && durationMs(expiration) <= 0) {
    warn('ignoreServerCacheControl', 'no response has a lifetime, so nothing is cached; set `expiration`');
  }
  if (maxExpiration !== undefined && durationMs(maxExpiration) < durationMs(expiration)) {
    warn(
      'expiration',
      `${expiration} is limited to the \`maxExpiration\` of ${maxExpiration}; raise or remove \`maxExpiration\``,
    );
  }
  return found;
}

export const cacheEvents = [
  'cache_hit',
  'cache_stale',
  'cache_revalidated',
  'cache_miss',
  'cache_bypass',
  'cache_collapsed',
  'cache_stored',
] as const;
