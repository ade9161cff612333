// Active health checks of a pool.

import { z } from 'zod';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { integer, list, map, statusCode, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { overriddenBy, needs } from '#proxy/common/primitives/schema/dependency.ts';
import { literalText } from '#proxy/common/primitives/schema/syntax.ts';

const headerMatchSchema = z.strictObject({
  name: text('Name of the header.'),
  value: text('Text or regular expression.'),
  type: z.enum(['exact', 'regexp']).meta({ description: 'How to compare `value`.' }).default('exact'),
});

const healthMatchSchema = z.strictObject({
  statusCodes: list(
    z.array(statusCode('A status code.')).length(2).meta({ description: 'First and last code of a range.' }),
    64,
    'Ranges of status codes that count as healthy. Default: 200 to 399, and 101 for `ws`.',
  ).optional(),
  headers: list(headerMatchSchema, 64, 'Headers that must all match.').default([]),
  body: z
    .strictObject({
      value: text('Text or regular expression.', 4096),
      type: z.enum(['contains', 'regexp']).meta({ description: 'How to compare `value`.' }).default('contains'),
    })
    .meta({ description: 'Text that the body must contain.' })
    .optional(),
});

const requestSchema = z.strictObject({
  port: integer('Port to check. Default: the port of the server.', 1, 65535).optional(),
  protocol: z
    .enum(['http1', 'http2'])
    .meta({
      description:
        "Protocol of the check. Default: the server's. On another `port` of an HTTP/2 server, both are tried.",
    })
    .optional(),
  scheme: z
    .enum(['http', 'https'])
    .meta({ description: 'Whether the check uses TLS. Default: as the server.' })
    .optional(),
  uri: text('Path and query to request. Default: the path of the server URL.', 2048)
    .optional()
    .meta(overriddenBy(['grpc'])),
  path: text('Older name of `uri`.', 2048)
    .optional()
    .meta(overriddenBy(['grpc', 'uri'])),
  method: text('Request method.', 32)
    .default('GET')
    .meta(overriddenBy(['grpc'])),
  headers: map(sourced(text('Value.', 8192), { secrets: true }), 64, 'Request headers; `Host` overrides the host.')
    .default({})
    .meta(literalText('write a fixed value, because a check has no client')),
  body: text('Request body.', 65_536)
    .optional()
    .meta(overriddenBy(['grpc'])),
  username: text('User for basic authentication.').optional(),
  password: sourced(text('Password for basic authentication.').meta({ secret: true }))
    .optional()
    .meta(needs('username')),
  match: healthMatchSchema.meta({ description: 'Conditions that a healthy response meets.' }).optional(),
});

/** All kinds of checks. Each filter offers a subset of the fields. */
export const anyHealthCheckSchema = z.strictObject({
  interval: durationField('Interval between checks.').default('60s'),
  timeout: durationField('Timeout of a check.').default('3s'),
  fails: integer('Consecutive failures after which a server is unhealthy.', 1, 1000).default(1),
  passes: integer('Consecutive successes after which it is healthy again.', 1, 1000)
    .default(1)
    .meta(overriddenBy(['pass'])),
  pass: integer("Replaces `passes`; Easegress's manual uses this name.", 1, 1000).optional(),
  failOpen: z
    .boolean()
    .meta({ description: 'Uses all ready servers while all fail their checks, unless a standby can serve.' })
    .optional(),
  ...requestSchema.shape,
  http: requestSchema.meta({ description: 'Checks with a plain request. With `ws`, both must pass.' }).optional(),
  ws: requestSchema.meta({ description: 'Checks with a WebSocket handshake.' }).optional(),
  grpc: z
    .strictObject({ service: text('Service to ask about. Default: the whole server.').optional() })
    .meta({ description: 'Checks with the gRPC health protocol (`grpc.health.v1`).' })
    .optional(),
});

const described = { description: 'Active health checks.' };
const timing = { interval: true, timeout: true, fails: true, passes: true, pass: true } as const;

export const healthCheckSchema = anyHealthCheckSchema.omit({ http: true, ws: true }).meta(described);
export const webSocketHealthCheckSchema = anyHealthCheckSchema
  .pick({ ...timing, failOpen: true, http: true, ws: true })
  .meta(described);
export const grpcHealthCheckSchema = anyHealthCheckSchema
  .pick({ ...timing, failOpen: true, port: true, scheme: true, headers: true, grpc: true })
  .meta(described);

export type HealthCheck = z.infer<typeof anyHealthCheckSchema>;
