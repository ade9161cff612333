// Fields of the Proxy filter, which sends the request to a server of the first matching pool.

import { z } from 'zod';
import { group, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list } from '#proxy/common/primitives/schema/fields.ts';
import { defineFilterSchema, type PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { compressionEvents, proxyCompressionSchema } from '#proxy/toolkit/compression/compression-schema.ts';
import { cacheEvents } from '#proxy/toolkit/cache/schema.ts';
import { checkDescriptors } from '#proxy/toolkit/pools/grpc-json-schema.ts';
import { checkMtls, mtlsSchema, needsTlsServer } from '#proxy/toolkit/pools/mtls-schema.ts';
import { poolAccess, tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';
import { checkMainPool, checkPool } from '#proxy/toolkit/pools/pool-rules.ts';
import { backendPoolSchema, poolSchema } from '#proxy/toolkit/pools/pool-schema.ts';
import { proxyCounts } from './counts.ts';

const bytes = Number.MAX_SAFE_INTEGER;

const spec = z.strictObject({
  pools: list(
    backendPoolSchema,
    64,
    'Exactly one main pool, which has no `filter`, and any number of candidate pools.',
  ).min(1),
  mirrorPool: poolSchema
    .meta({
      description: 'Receives a copy of the requests that match its `filter`. Its responses are discarded.',
    })
    .optional(),
  compression: proxyCompressionSchema.optional(),
  mtls: mtlsSchema.optional().meta(needsTlsServer),
  maxIdleConns: integer('Maximum idle connections in total.', 0, 1_000_000).default(10_240),
  maxIdleConnsPerHost: integer('Maximum idle connections per server.', 0, 1_000_000).default(1024),
  maxRedirection: integer(
    'Maximum number of redirects to follow within the pool. 0 returns redirects to the client.',
    0,
    100,
  ).default(0),
  followAccelRedirect: flag(
    'Serves the path in the `X-Accel-Redirect` of a response instead of that response.',
  ).optional(),
  serverMaxBodySize: integer(
    'Maximum response body size in bytes. 0 or a negative value disables the limit.',
    -1 * bytes,
    bytes,
  ).default(0),
  serverMaxHeaderFields: integer(
    'Maximum number of header fields in a response. Default: 1000. Their total size may be 256 bytes times this number, or 64 KiB if that is more.',
    1,
    10_000,
  ).optional(),
});

const compressionDiffers: [string, string] = [
  'compression',
  'only text formats are compressed, and only for clients that send Accept-Encoding; list other formats in `contentTypes`',
];
const redirectsDiffer: [string, string] = [
  'maxRedirection',
  'redirects that leave the pool or set a cookie go to the client, while Easegress follows them; let clients follow them',
];

export const proxySchema = defineFilterSchema({
  kind: 'Proxy',
  description: 'Sends the request to a server of a pool and returns its response.',
  spec,
  results: ['internalError', 'clientError', 'serverError', 'failureCode', 'timeout', 'shortCircuited'],
  unavailable: ['internalError', 'serverError', 'failureCode', 'timeout', 'shortCircuited'],
  role: 'forwarder',
  sendsSteps: true,
  guesses: {
    compress: 'compression',
    timeout: 'pools[].timeout',
    timelimiter: 'pools[].timeLimiterPolicy',
    loadbalancer: 'pools[].loadBalance',
    reverseproxy: '',
    upstream: 'pools',
    retry: 'pools[].retryPolicy',
    circuitbreaker: 'pools[].circuitBreakerPolicy',
    gzip: 'compression',
    compression: 'compression',
  },
  access: {
    ...harmless('compression', 'maxIdleConns', 'maxIdleConnsPerHost', 'serverMaxBodySize', 'serverMaxHeaderFields'),
    pools: poolAccess,
    mirrorPool: group(noDirection, poolAccess),
    mtls: tlsAccess,
    maxRedirection: noDirection,
    followAccelRedirect: noDirection,
  },
  status: 'stable',
  untrusted: 'yes',
  servesBackendPools: true,
  events: [...compressionEvents, 'mirrored', 'mirror_failed', 'mirror_dropped', ...cacheEvents],
  counts: proxyCounts,
  pools: (filter) => {
    let candidates = 0;
    const uses = filter.pools.map((pool, index): PoolUse => ({
      path: `pools[${index}]`,
      role: pool.filter === undefined ? 'main' : `candidate#${candidates++}`,
      pool,
      redirects: filter.maxRedirection,
    }));
    if (filter.mirrorPool === undefined) return uses;
    // As in Easegress, a copy is sent once, without these policies.
    const { mirrorPool } = filter;
    const ignoredPolicies = (['retryPolicy', 'circuitBreakerPolicy', 'timeLimiterPolicy'] as const).filter(
      (field) => mirrorPool[field],
    );
    const pool = { ...mirrorPool, ...Object.fromEntries(ignoredPolicies.map((field) => [field, ''])) };
    return [...uses, { path: 'mirrorPool', role: 'mirror', pool, ignoredPolicies }];
  },
  check: (filter) => {
    const found: [string, string, 'InvalidPool'?][] = [
      ...checkMainPool(filter.pools, 'pools'),
      ...filter.pools.flatMap((pool, index) => checkPool(pool, `pools[${index}]`)),
    ];
    if (filter.mirrorPool !== undefined) {
      found.push(...checkPool(filter.mirrorPool, 'mirrorPool'));
      if (filter.mirrorPool.filter === undefined) {
        found.push([
          'mirrorPool.filter',
          'the mirror pool has no `filter`; set one to select the requests to copy',
          'InvalidPool',
        ]);
      }
      if (filter.mirrorPool.bufferRequests === true) {
        const message = 'a mirror pool gets the body as the other pools do; set `bufferRequests` on those instead';
        found.push(['mirrorPool.bufferRequests', message, 'InvalidPool']);
      }
      if (filter.mirrorPool.memoryCache !== undefined) {
        found.push(['mirrorPool.memoryCache', 'a mirror pool cannot have a `memoryCache`; remove it', 'InvalidPool']);
      }
    }
    return [...found, ...checkMtls(filter.mtls)];
  },
  checkValue: (_, field, base64) =>
    field.endsWith('.grpcJson.descriptors') ? checkDescriptors(Buffer.from(base64, 'base64')) : [],
  // Stand-ins of servers speak JSON.
  inTests: (filter) => ({ ...filter, pools: filter.pools.map(({ grpcJson: _grpcJson, ...pool }) => pool) }),
  unlikeEasegress: ({ pools, compression, maxRedirection }) => [
    ...(compression === undefined ? [] : [compressionDiffers]),
    ...(maxRedirection > 0 ? [redirectsDiffer] : []),
    ...pools.flatMap(({ timeout, filter, retryPolicy = '' }, index) => {
      const found: [string, string][] = [];
      if (timeout !== undefined && durationMs(timeout) > 0) {
        const message =
          'a server that takes longer results in 504, not 408 as in Easegress; update anything that checks for that status';
        found.push([`pools[${index}].timeout`, message]);
      }
      if (retryPolicy !== '') {
        found.push([
          `pools[${index}].retryPolicy`,
          'Easegress also retries POST requests that the server may have processed; set `retryNonIdempotent` in the policy if you need that',
        ]);
      }
      if (filter?.policy === 'ipHash') {
        found.push([
          `pools[${index}].filter.policy`,
          'behind a load balancer, all clients have its address; list it in `realIpFrom` of the HTTPServer',
        ]);
      }
      return found;
    }),
  ],
});
