// Fields of the WebSocketProxy filter, which carries WebSockets to a server of the first matching pool.

import { z } from 'zod';
import { allowedNames, harmless, weakerIfSet } from '#proxy/common/contract/access.ts';
import { defineFilterSchema, type PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { flag, integer, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { overriddenBy } from '#proxy/common/primitives/schema/dependency.ts';
import { ignoredWeights } from '#proxy/toolkit/pools/load-balance-schema.ts';
import { compileGlob } from '#proxy/toolkit/fields/glob.ts';
import { anyHealthCheckSchema, webSocketHealthCheckSchema } from '#proxy/toolkit/pools/health-check-schema.ts';
import { checkMtls, mtlsSchema, needsTlsServer } from '#proxy/toolkit/pools/mtls-schema.ts';
import { poolAccess, tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';
import { checkMainPool, checkPool } from '#proxy/toolkit/pools/pool-rules.ts';
import {
  backendPoolSchema,
  commonPoolFields,
  commonServerFields,
  isServerUrl,
  type Pool,
  poolSchema,
  standbyField,
  serverUrlSyntax,
} from '#proxy/toolkit/pools/pool-schema.ts';

const serverSchema = z
  .strictObject({
    url: z
      .string()
      .max(2048)
      .refine((url) => !url.startsWith('h2c:') && isServerUrl(asHttpUrl(url)), {
        error: 'a `ws://`, `wss://`, `http://` or `https://` URL with a host, such as `ws://127.0.0.1:9001`',
      })
      .meta({
        description:
          'URL of the server. `http` means `ws`, and `https` means `wss`. A path in it is prepended to the request path.',
        format: 'url',
      })
      .meta(serverUrlSyntax),
    ...commonServerFields,
    keepHost: flag("Always sends the client's `Host` to this server.").default(false),
  })
  .meta({ description: 'A server.' });

const maxBytes = 2_147_483_647;
const usualSize = 32_768;
const { service, serviceRegistry, serviceName, serverTags, loadBalance, filter } = poolSchema.shape;

const webSocketPoolSchema = z
  .strictObject({
    servers: list(serverSchema, 1000, 'Servers by URL.').default([]).meta(ignoredWeights('servers')),
    service,
    serviceRegistry,
    serviceName,
    serverTags,
    loadBalance,
    filter,
    clientMaxMsgSize: integer(
      'Maximum size in bytes of a message from the client. -1 disables the limit.',
      -1,
      maxBytes,
    )
      .default(usualSize)
      .meta({ restricts: true }),
    serverMaxMsgSize: integer(
      'Maximum size in bytes of a message from the server. -1 disables the limit.',
      -1,
      maxBytes,
    ).default(usualSize),
    originPatterns: list(
      requiredText('A glob pattern.').refine((pattern) => compileGlob(pattern) !== null, {
        error: 'a glob pattern, such as `*.example.com`',
      }),
      64,
      'Hosts of websites whose pages may connect, besides the requested host itself. With `://` a pattern includes the scheme.',
    )
      .default([])
      .meta({ restricts: true })
      .meta(overriddenBy(['insecureSkipVerify'], 'remove that field, which admits all websites')),
    insecureSkipVerify: flag('Lets pages of all websites connect. Certificates are not affected.').default(false),
    healthCheck: webSocketHealthCheckSchema.optional(),
    ...commonPoolFields,
    standby: standbyField(serverSchema),
  })
  .meta({ description: 'A group of servers.' });

export type WebSocketPool = z.infer<typeof webSocketPoolSchema>;

const spec = z.strictObject({
  pools: list(
    webSocketPoolSchema,
    64,
    'Exactly one main pool, which has no `filter`, and any number of candidate pools.',
  ).min(1),
  mtls: mtlsSchema.optional().meta(needsTlsServer),
});

export const webSocketProxySchema = defineFilterSchema({
  kind: 'WebSocketProxy',
  description: 'Carries WebSockets to a server of a pool, and limits their messages and the websites that may connect.',
  spec,
  results: ['internalError', 'clientError', 'serverError', 'timeout'],
  unavailable: ['internalError', 'serverError', 'timeout'],
  role: 'forwarder',
  access: {
    pools: {
      ...poolAccess,
      ...harmless('clientMaxMsgSize', 'serverMaxMsgSize'),
      originPatterns: allowedNames,
      insecureSkipVerify: weakerIfSet,
    },
    mtls: tlsAccess,
  },
  status: 'stable',
  untrusted: 'yes',
  events: ['oversized'],
  pools: ({ pools }) => {
    let candidates = 0;
    return pools.map((pool, index): PoolUse => ({
      path: `pools[${index}]`,
      role: pool.filter === undefined ? 'main' : `candidate#${candidates++}`,
      pool: { ...asPool(pool), healthCheck: healthCheckOf(pool) },
      verifies: true,
    }));
  },
  check: ({ pools, mtls }) => [
    ...checkMainPool(pools, 'pools'),
    ...pools.flatMap((pool, index) => checkPool(asPool(pool), `pools[${index}]`)),
    ...checkMtls(mtls),
  ],
});

function asPool(pool: WebSocketPool): Pool {
  const { servers, service: named, serviceRegistry: registry, serviceName: registered, loadBalance: balancing } = pool;
  const withUrl = (server: WebSocketPool['servers'][number]) => ({ ...server, url: asHttpUrl(server.url) });
  return backendPoolSchema.parse({
    ...Object.fromEntries(Object.entries(pool).filter(([name]) => name in commonPoolFields)),
    servers: servers.map(withUrl),
    standby: pool.standby && { ...pool.standby, servers: pool.standby.servers?.map(withUrl) },
    service: named,
    serviceRegistry: registry,
    serviceName: registered,
    serverTags: pool.serverTags,
    loadBalance: balancing,
    filter: pool.filter,
    // HTTP/2 has no Upgrade.
    protocol: 'http1',
  });
}

/** Without `http` and `ws`, the check is a handshake. */
function healthCheckOf({ healthCheck: check }: WebSocketPool): Pool['healthCheck'] {
  if (check === undefined) return undefined;
  return anyHealthCheckSchema.parse((check.http ?? check.ws) === undefined ? { ...check, ws: {} } : check);
}

function asHttpUrl(url: string): string {
  return url.replace(/^ws(?=s?:)/, 'http');
}
