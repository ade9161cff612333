// Fields of the GRPCProxy filter, which sends gRPC calls to a server of the first matching pool.

import { z } from 'zod';
import { harmless, weakerIfAdded, weakerIfSet } from '#proxy/common/contract/access.ts';
import { defineFilterSchema, type PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { needsValue } from '#proxy/common/primitives/schema/dependency.ts';
import { compileAllowed } from '#proxy/toolkit/pools/allowed-servers.ts';
import { grpcHealthCheckSchema } from '#proxy/toolkit/pools/health-check-schema.ts';
import { balancingPolicies, hashedHeader, ignoredWeights } from '#proxy/toolkit/pools/load-balance-schema.ts';
import { checkMtls, mtlsSchema, needsTlsServer } from '#proxy/toolkit/pools/mtls-schema.ts';
import { poolAccess, tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';
import { checkMainPool, checkPool, type PoolFinding } from '#proxy/toolkit/pools/pool-rules.ts';
import {
  backendPoolSchema,
  commonPoolFields,
  commonServerFields,
  isServerUrl,
  type Pool,
  poolSchema,
  standbyField,
  type RequestMatcher,
  matcherDependencies,
} from '#proxy/toolkit/pools/pool-schema.ts';
import { pathMatcherSchema, stringMatcherSchema } from '#proxy/toolkit/fields/string-matcher-schema.ts';

const serverSchema = z
  .strictObject({
    url: z
      .string()
      .max(2048)
      .refine((url) => isServerUrl(asUrl(url)), {
        error: 'a host with a port or an `http://`, `https://` or `h2c://` URL, such as `127.0.0.1:9001`',
      })
      .meta({
        description:
          'Address of the server, such as `orders:9001`. `https://` means TLS, everything else HTTP/2 without TLS.',
      }),
    ...commonServerFields,
    keepHost: flag("Always sends the client's `:authority` to this server.").default(false),
  })
  .meta({ description: 'A server.' });

const matcherSchema = z
  .strictObject({
    policy: z
      .enum(['', 'general', 'ipHash', 'headerHash', 'random'])
      .meta({
        description:
          '`general` (or empty) matches metadata and methods; the other policies select `permil` of the calls.',
      })
      .default('general'),
    headers: map(
      stringMatcherSchema,
      64,
      'Conditions on metadata, by name. One match is enough unless `matchAllHeaders` is set.',
    )
      .default({})
      .meta(matcherDependencies.conditions),
    matchAllHeaders: flag('Requires all conditions in `headers` to match.').default(false),
    methods: list(
      pathMatcherSchema,
      64,
      'Conditions on the method, such as `/shop.Orders/List`; one match is enough. If `headers` is set as well, both must match.',
    )
      .default([])
      .meta(matcherDependencies.conditions),
    permil: integer('Calls to select out of 1,000, for policies other than `general`.', 1, 1000)
      .optional()
      .meta(matcherDependencies.permil),
    headerHashKey: text('Metadata to hash for `headerHash`.').optional().meta(matcherDependencies.headerHashKey),
  })
  .meta({ description: 'Calls that a candidate pool handles.' });

const { service, serviceRegistry, serviceName, serverTags, circuitBreakerPolicy, spanName } = poolSchema.shape;

const loadBalanceSchema = z
  .strictObject({
    policy: z
      .enum([...balancingPolicies, 'forward'])
      .meta({
        description:
          'How a server is selected. `forward` uses the address in the metadata `forwardKey`. Default: `roundRobin`, or `weightedRoundRobin` with a registry.',
      })
      .optional(),
    headerHashKey: text('Metadata to hash for `headerHash`.').optional().meta(hashedHeader),
    ...poolSchema.shape.loadBalance.unwrap().pick({ hashKey: true, slowStart: true }).shape,
    forwardKey: text('Metadata with the address of the server, as `host:port`, for `forward`.')
      .optional()
      .meta(needsValue('policy', ['forward'], 'roundRobin')),
    forwardTo: list(
      requiredText('A host, a glob pattern or a network, with or without a port.', 300).refine(
        (entry) => compileAllowed([entry]) !== null,
        { error: 'a host such as `orders:9001` or `*.example.com:9001`, or a network such as `10.0.0.0/8`' },
      ),
      1000,
      'Servers that `forward` may reach. That policy needs the list, and `*:*` allows every server.',
    )
      .meta({ protects: true })
      .default([])
      .meta(needsValue('policy', ['forward'], 'roundRobin')),
  })
  .meta({ description: 'Load balancing between the servers.' });

const grpcPoolSchema = z
  .strictObject({
    servers: list(serverSchema, 1000, 'Servers by address.').default([]).meta(ignoredWeights('servers')),
    service,
    serviceRegistry,
    serviceName,
    serverTags,
    loadBalance: loadBalanceSchema.default({ forwardTo: [] }),
    filter: matcherSchema
      .meta({ description: 'Makes this a candidate pool, which handles only matching calls.' })
      .optional(),
    circuitBreakerPolicy,
    rateLimiterPolicy: poolSchema.shape.rateLimiterPolicy,
    healthCheck: grpcHealthCheckSchema.optional(),
    ...commonPoolFields,
    standby: standbyField(serverSchema),
    spanName,
  })
  .meta({ description: 'A group of servers.' });

type GrpcPool = z.infer<typeof grpcPoolSchema>;

const limit = 1_000_000;

const spec = z.strictObject({
  pools: list(
    grpcPoolSchema,
    64,
    'Exactly one main pool, which has no `filter`, and any number of candidate pools.',
  ).min(1),
  timeout: durationField('Timeout of a whole call, including its streams. 0 or absent disables it.').optional(),
  borrowTimeout: durationField('Has no effect: calls share connections and do not wait for one.').optional(),
  connectTimeout: durationField('Default for `connectTimeout` of the pools.').optional(),
  initConnsPerHost: integer('Has no effect: connections are opened when they are needed.', 0, limit).default(0),
  maxIdleConnsPerHost: integer('Maximum idle connections per server.', 0, limit).default(1024),
  mtls: mtlsSchema.optional().meta(needsTlsServer),
});

export const grpcProxySchema = defineFilterSchema({
  kind: 'GRPCProxy',
  description: 'Sends gRPC calls to a server of a pool.',
  spec,
  // There is no `unavailable`, because `serverError` includes a server's denials.
  results: ['internalError', 'clientError', 'serverError', 'shortCircuited'],
  role: 'forwarder',
  access: {
    ...harmless('timeout', 'borrowTimeout', 'connectTimeout', 'initConnsPerHost', 'maxIdleConnsPerHost'),
    pools: {
      ...poolAccess,
      loadBalance: {
        ...harmless('policy', 'headerHashKey', 'hashKey', 'slowStart'),
        forwardKey: weakerIfSet,
        forwardTo: weakerIfAdded,
      },
    },
    mtls: tlsAccess,
  },
  status: 'stable',
  untrusted: 'yes',
  pools: ({ pools, connectTimeout }) => {
    let candidates = 0;
    return pools.flatMap((pool, index): PoolUse[] => {
      const role = pool.filter === undefined ? 'main' : `candidate#${candidates++}`;
      return forwards(pool)
        ? []
        : [{ path: `pools[${index}]`, role, pool: asPool({ connectTimeout, ...pool }), verifies: true }];
    });
  },
  unlikeEasegress: ({ pools }) =>
    pools.flatMap(({ servers }, index) =>
      servers.some(({ url }) => url.startsWith('https:'))
        ? [
            [
              `pools[${index}].servers`,
              '`https://` means TLS, unlike in Easegress; use `http://` for servers without TLS',
            ],
          ]
        : [],
    ),
  check: ({ pools, mtls }) => [
    ...checkMainPool(pools, 'pools'),
    ...pools.flatMap((pool, index) =>
      forwards(pool) ? checkForward(pool, `pools[${index}]`) : checkPool(asPool(pool), `pools[${index}]`),
    ),
    ...checkMtls(mtls),
  ],
});

/** Whether each call names its own server. */
export function forwards({ loadBalance }: Pick<GrpcPool, 'loadBalance'>): boolean {
  return loadBalance.policy === 'forward';
}

function checkForward({ loadBalance, standby }: GrpcPool, path: string): PoolFinding[] {
  if (loadBalance.forwardTo.length === 0)
    return [
      [
        `${path}.loadBalance.forwardTo`,
        "`forwardTo` lists no servers; list those that clients may reach, or write `['*:9001']` for every server on that port",
        'InvalidPool',
      ],
    ];
  if (standby !== undefined)
    return [[`${path}.standby`, 'with policy `forward`, each call names its server; remove `standby`', 'InvalidPool']];
  if ((loadBalance.forwardKey ?? '') !== '') return [];
  return [
    [
      `${path}.loadBalance.forwardKey`,
      'policy `forward` requires `forwardKey`; set it to the name of a metadata field',
      'InvalidPool',
    ],
  ];
}

function asPool({ servers, standby, filter, loadBalance, ...pool }: GrpcPool): Pool {
  const { policy, headerHashKey, hashKey, slowStart } = loadBalance;
  const withUrl = (server: GrpcPool['servers'][number]) => ({ ...server, url: asUrl(server.url) });
  return backendPoolSchema.parse({
    ...pool,
    healthCheck: pool.healthCheck === undefined ? undefined : { grpc: {}, ...pool.healthCheck },
    loadBalance: { policy, headerHashKey, hashKey, slowStart },
    servers: servers.map(withUrl),
    standby: standby && { ...standby, servers: standby.servers?.map(withUrl) },
    filter: filter === undefined ? undefined : asMatcher(filter),
    protocol: 'http2',
  });
}

export function asMatcher({ methods, ...matcher }: NonNullable<GrpcPool['filter']>): RequestMatcher {
  return { ...matcher, urls: methods.map((url) => ({ methods: [], url })) };
}

function asUrl(address: string): string {
  return address.includes('://') ? address : `http://${address}`;
}
