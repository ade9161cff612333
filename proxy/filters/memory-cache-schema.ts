// The `memoryCache` of a pool.

import { z } from 'zod';
import { durationField } from '#proxy/primitives/duration.ts';
import { integer, list, methodList, statusCode } from '#proxy/primitives/fields.ts';

export const memoryCacheSchema = z
  .strictObject({
    expiration: durationField('Lifetime of a cached response.'),
    maxEntryBytes: integer('Maximum size in bytes of a response body to cache.', 1, Number.MAX_SAFE_INTEGER),
    codes: list(statusCode('A status code.'), 500, 'Status codes of responses to cache.'),
    methods: methodList('Request methods whose responses are cached.'),
  })
  .meta({ description: 'Caches responses in memory.', inactive: true });
