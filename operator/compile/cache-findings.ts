// Settings of `memoryCache` that have no effect. They are warnings, because the pool works without them.

import type { Pool } from '#proxy/filters/schemas.ts';
import { durationMs } from '#proxy/primitives/duration.ts';
import type { Warn } from './balancing.ts';

export function checkCache({ memoryCache }: Pool, warn: Warn): void {
  if (memoryCache === undefined) return;
  const { methods = [], expiration = '0s', maxExpiration, ignoreServerCacheControl } = memoryCache;
  const others = methods.filter((method) => method !== 'GET' && method !== 'HEAD');
  if (others.length > 0) {
    warn('memoryCache.methods', `responses to ${others.join(', ')} are never cached; list only GET and HEAD`);
  }
  for (const field of ['methods', 'codes'] as const) {
    if (memoryCache[field]?.length !== 0) continue;
    warn(`memoryCache.${field}`, 'the list is empty, so nothing is cached; remove the field to use the default');
  }
  if (ignoreServerCacheControl === true && durationMs(expiration) <= 0) {
    warn('memoryCache.ignoreServerCacheControl', 'no response has a lifetime, so nothing is cached; set `expiration`');
  }
  if (maxExpiration !== undefined && durationMs(maxExpiration) < durationMs(expiration)) {
    warn(
      'memoryCache.expiration',
      `${expiration} is limited to the \`maxExpiration\` of ${maxExpiration}; raise or remove \`maxExpiration\``,
    );
  }
}
