import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { cacheEvents, cacheWarnings, memoryCacheSchema } from '#proxy/toolkit/cache/schema.ts';
import { cacheAccess } from '#proxy/toolkit/pools/pool-access.ts';

const spec = z.strictObject({ memoryCache: memoryCacheSchema.default({}) });

export const cacheSchema = defineFilterSchema({
  kind: 'Cache',
  description: 'Caches the responses of the Proxy that the request reaches next, such as the backend of a route.',
  spec,
  results: [],
  role: 'adaptor',
  replaysResponses: true,
  placement: () => ({ afterCall: 'nothing is cached' }),
  access: { memoryCache: cacheAccess },
  guesses: { proxycache: '', memorycache: '' },
  status: 'stable',
  untrusted: 'yes',
  events: cacheEvents,
  check: ({ memoryCache }) => cacheWarnings(memoryCache).map(([path, message]) => [path, message, 'SuspiciousValue']),
});
