import { z } from 'zod';
import { group, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { list } from '#proxy/common/primitives/schema/fields.ts';
import { checkMtls, mtlsSchema, needsTlsServer } from '#proxy/toolkit/pools/mtls-schema.ts';
import { poolAccess, tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';
import { checkPool } from '#proxy/toolkit/pools/pool-rules.ts';
import { poolSchema } from '#proxy/toolkit/pools/pool-schema.ts';

const mirrorPool = poolSchema
  .omit({
    filter: true,
    memoryCache: true,
    compression: true,
    spanName: true,
    retryPolicy: true,
    circuitBreakerPolicy: true,
    timeLimiterPolicy: true,
  })
  .meta({ description: 'A group of servers.' });

const spec = z.strictObject({
  pools: list(mirrorPool, 1, 'Exactly one pool, which receives the copies.').min(1),
  percent: z.number().min(0).max(100).meta({ description: 'Percentage of requests to copy, at random.' }).default(100),
  mtls: mtlsSchema.optional().meta(needsTlsServer),
});

export const mirrorSchema = defineFilterSchema({
  kind: 'Mirror',
  description: 'Sends a copy of the request to a pool and discards its response.',
  spec,
  results: [],
  role: 'adaptor',
  placement: () => ({ sendsCopy: true }),
  access: { ...harmless('percent'), pools: group(noDirection, poolAccess), mtls: tlsAccess },
  guesses: { requestmirror: '' },
  status: 'stable',
  untrusted: 'yes',
  events: ['mirrored', 'mirror_failed', 'mirror_dropped'],
  pools: ({ pools }) => pools.map((pool) => ({ path: 'pools[0]', role: 'mirror', pool, verifies: true })),
  withoutValue: ({ pools }) => ({
    spec: { pools: pools.map(({ healthCheck: _healthCheck, ...pool }) => pool), percent: 0 },
    effect: 'no copies are sent',
  }),
  check: ({ pools, mtls }) => [...pools.flatMap((pool) => checkPool(pool, 'pools[0]')), ...checkMtls(mtls)],
});
