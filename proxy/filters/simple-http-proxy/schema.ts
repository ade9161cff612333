import { z } from 'zod';
import { harmless, weakerIfAdded } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { integer, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { compileAllowed } from '#proxy/toolkit/pools/allowed-servers.ts';
import { compressionEvents, compressionSchema } from '#proxy/toolkit/compression/compression-schema.ts';

const bytes = Number.MAX_SAFE_INTEGER;

const spec = z.strictObject({
  allow: list(
    requiredText('A host, a glob pattern or a network, with or without a port.', 300).refine(
      (entry) => compileAllowed([entry]) !== null,
      { error: 'a host such as `api.example.com` or `*.example.com:8443`, or a network such as `10.0.0.0/8`' },
    ),
    1000,
    'Servers that clients may reach. Without a port, 80 and 443 are allowed. The list must not be empty, and `*:*` allows every server and port.',
  )
    .meta({ protects: true })
    .default([]),
  compression: compressionSchema({ encodings: '`gzip`', contentTypes: 'all' }).optional(),
  maxIdleConns: integer('Maximum idle connections per server.', 0, 1_000_000).default(10_240),
  maxIdleConnsPerHost: integer('Maximum idle connections per address of a server.', 0, 1_000_000).default(1024),
  serverMaxBodySize: integer(
    'Maximum response body size in bytes. 0 or a negative value disables the limit.',
    -1 * bytes,
    bytes,
  ).default(0),
  timeout: durationField('Timeout until the response starts. 0 or absent disables it.').optional(),
  retryPolicy: text('Name of a `Retry` policy of the pipeline. It does not apply to CONNECT.').optional(),
});

export const simpleHttpProxySchema = defineFilterSchema({
  kind: 'SimpleHTTPProxy',
  description: 'Forward proxy: sends each request to the server that its own URL names.',
  spec,
  results: ['internalError', 'clientError', 'serverError', 'failureCode', 'timeout'],
  role: 'forwarder',
  access: {
    ...harmless('compression', 'maxIdleConns', 'maxIdleConnsPerHost', 'serverMaxBodySize', 'timeout', 'retryPolicy'),
    allow: weakerIfAdded,
  },
  status: 'stable',
  untrusted: 'yes',
  retryField: 'retryPolicy',
  check: ({ allow }) =>
    allow.length > 0
      ? []
      : [
          [
            'allow',
            "`allow` lists no servers; list those that clients may reach, or write `['*']` for every server on the ports 80 and 443, or `['*:*']` for every port",
          ],
        ],
  events: ['refused', ...compressionEvents],
});
