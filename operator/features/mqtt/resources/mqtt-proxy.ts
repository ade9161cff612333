// MQTTProxy: an MQTT broker, its port, and the pipelines that its packets run through. Easegress's fields keep their
// meaning. Port settings that Easegress lacks use the fields of HTTPServer.

import { z } from 'zod';
import { packetTypes } from '#proxy/common/contract/units/broker-unit.ts';
import { durationField, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { redisSchema } from '#proxy/common/primitives/schema/redis.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { dottedName } from '#proxy/common/primitives/schema/syntax.ts';
import { httpServerSchema, type HttpServerSpec } from '#operator/resources/http-server/http-server.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { portLimitsSchema } from '#operator/resources/http-server/port-limits.ts';

const protects = { protects: true };
const pemSize = 262_144;
/** The maximum size of a password file or ACL that is written inline. One from a file or a Secret may be larger. */
const fileSize = 262_144;
const max = 2_147_483_647;
const { className, address, certificateRefs, caCertBase64, tls, proxyProtocolFrom } = httpServerSchema.shape;

const rateLimit = (description: string) =>
  z
    .strictObject({
      requestRate: integer('Packets in each period. 0 disables the limit.', 0, max).default(0),
      bytesRate: integer('Bytes in each period. 0 disables the limit.', 0, max).default(0),
      timePeriod: integer('Length of a period in seconds. 0 means 1.', 0, 86_400).default(1),
    })
    .meta({ description, ...protects })
    .optional();

const mib = 1024 * 1024;
const size = (description: string, mebibytes: number) =>
  integer(description, 1024, 65_536 * mib).default(mebibytes * mib);

const sessionsSchema = z
  .strictObject({
    maxCount: integer(
      'Maximum number of sessions. Those of absent clients do not count against a clean session.',
      1,
      max,
    ).default(100_000),
    maxBytes: size('Maximum size of the queues, subscriptions and wills of all sessions.', 128),
    maxExpiry: durationField(
      'How long a persistent session outlives its connection at most. A lower value also ends stored sessions.',
    )
      .refine((written) => (parseDuration(written) ?? 0) <= max * 1000, { error: 'a duration of at most 68 years' })
      .default('168h'),
    maxSubscriptions: integer('Maximum number of subscriptions of each session.', 1, max).default(10_000),
    maxQueuedMessages: integer('Maximum number of undelivered messages of each session.', 1, max).default(100_000),
    maxQueuedBytes: size('Maximum size of these messages.', 32),
    whenQueueFull: z
      .enum(['skipAbsent', 'refuse', 'dropOldest'])
      .meta({
        description:
          '`refuse` tells the publisher, so that no acknowledged message is lost. `skipAbsent` does the same, except that an absent subscriber misses the message. `dropOldest` makes room.',
      })
      .default('skipAbsent'),
    takeover: z
      .enum(['anyUser', 'sameUser'])
      .meta({ description: 'Who may connect with the client id of an existing session.', ...protects })
      .default('anyUser'),
  })
  .meta({ description: 'Limits of sessions.' });

const retainedSchema = z
  .strictObject({
    maxCount: integer('Maximum number of retained messages.', 0, max).default(200_000),
    maxBytes: size('Maximum size of all retained messages.', 128),
  })
  .meta({ description: 'Limits of retained messages.' });

const ruleSchema = z.strictObject({
  when: z
    .strictObject({ packetType: z.enum(packetTypes).meta({ description: 'Type of the packets.' }) })
    .meta({ description: 'Which packets the rule applies to.' }),
  pipeline: requiredText('Name of the pipeline that these packets run through.', 253),
});

export const mqttProxySchema = z.strictObject({
  className,
  address,
  port: integer(
    'Port to listen on. Without it, clients connect only by WebSocket. 0 picks a free port, for tests.',
    0,
    65_535,
  ).optional(),
  useTLS: flag('Enables TLS on the port.').meta(protects).default(false),
  certificate: list(
    z.strictObject({
      name: text('Label of the certificate, for people.', 253).default(''),
      cert: requiredText('Certificate chain as PEM, plain or base64-encoded.', pemSize),
      key: requiredText('Its private key, in the same form.', pemSize).meta({ secret: true }),
    }),
    64,
    'Certificates. Clients get the one for the server name that they request (SNI), or else the first.',
  )
    .meta(protects)
    .default([]),
  certificateRefs,
  caCertBase64,
  tls,
  proxyProtocolFrom,
  limits: portLimitsSchema
    .pick({ connectionsPerAddress: true })
    .meta({ description: 'Limits of the port.', ...protects })
    .optional(),
  anonymous: flag(
    'Admits clients although neither a Connect pipeline nor a certificate vouches for them. With `passwordFile`, it admits those without a user name.',
  ).default(false),
  passwordFile: sourced(
    text("Users and their password hashes, in the format of mosquitto's `password_file`.", fileSize).meta({
      secret: true,
      ...protects,
    }),
  ).optional(),
  aclFile: sourced(
    text("The topics that each client may read and write, in the format of mosquitto's `acl_file`.", fileSize).meta(
      protects,
    ),
    { secrets: true },
  ).optional(),
  usernameFromCertificate: flag(
    "The common name of a client's certificate replaces its user name, and it needs no password.",
  )
    .meta(protects)
    .optional(),
  usernameClaim: requiredText('If the password is a JSON Web Token, this claim of it replaces the user name.', 256)
    .meta(protects)
    .optional()
    .meta(dottedName),
  brokerMode: flag(
    'With `true`, the messages of clients reach subscribers. With `false`, only a pipeline for Publish gets them. Without this field and such a pipeline, they are refused.',
  ).optional(),
  rules: list(ruleSchema, packetTypes.length, 'Pipelines for packets, at most one for each type.')
    .meta(protects)
    .default([]),
  whenForbidden: z
    .enum(['drop', 'disconnect'])
    .meta({
      description:
        'What happens to an MQTT 3 message of QoS 1 or 2 that the Publish pipeline forbids. `drop` acknowledges it. `disconnect` closes the connection instead.',
    })
    .default('drop'),
  maxAllowedConnection: integer('Maximum number of clients on each proxy. 0 disables the limit.', 0, max)
    .meta(protects)
    .default(0),
  connectionLimit: rateLimit(
    'Limit for the CONNECT packets of all clients of a proxy. Further clients are refused.',
  ).meta({ restricts: true }),
  clientPublishLimit: rateLimit('Limit for the PUBLISH packets of each client. A faster client is slowed down.').meta({
    restricts: true,
  }),
  maxPacketSize: integer('Maximum size of a packet from a client, in bytes.', 128, 268_435_455)
    .default(4 * mib)
    .meta({ restricts: true }),
  retryInterval: durationField('Time after which MQTT 3 clients get an unacknowledged message again. 0s disables it.')
    .refine(
      (written) => {
        const ms = parseDuration(written) ?? 0;
        return ms <= 0 || (ms >= 100 && ms <= 86_400_000);
      },
      { error: '`0s`, or a duration from `100ms` to `24h`' },
    )
    .default('30s'),
  topicCacheSize: integer('Has no effect: matching topics needs no cache.', 0, max).default(0),
  sessions: sessionsSchema.prefault({}),
  retained: retainedSchema.prefault({}),
  store: z
    .strictObject({
      redis: redisSchema.optional(),
      sqlite: z
        .strictObject({})
        .meta({ description: 'A file in the state folder of the only proxy. Write `sqlite: {}`.', ...protects })
        .optional(),
    })
    .meta({
      description: 'Where sessions and retained messages are kept. Default: in the memory of each proxy.',
      ...protects,
    })
    .optional(),
});

export type MqttProxyFields = z.infer<typeof mqttProxySchema>;

export type MqttProxySpec = MqttProxyFields &
  Pick<HttpServerSpec, 'certificates' | 'unusableCertificates' | 'clientCa' | 'clientCrl'>;

/** In Easegress `retryInterval` is a number of seconds, and 0 stands for the default. */
function fromEasegress(fields: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const { retryInterval, ...others } = fields;
  if (typeof retryInterval !== 'number') return fields;
  return retryInterval > 0 ? { ...others, retryInterval: `${retryInterval}s` } : others;
}

export const mqttProxyKind = {
  kind: 'MQTTProxy',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'mqttproxies',
  singular: 'mqttproxy',
  shortNames: ['egmqtt'],
  body: 'spec',
  optional: 'MQTT is not served',
  feature: 'mqtt',
  status: 'conditions',
  description: 'An MQTT broker, and the pipelines that its packets run through.',
  schema: mqttProxySchema,
  fromEasegress,
  columns: [{ name: 'Listener', type: 'integer', jsonPath: '.spec.port' }],
} as const satisfies ResourceKind;

/** Nothing would get the messages of clients, and the object does not say that this is intended. */
export function refusesMessages({ brokerMode, rules }: MqttProxySpec): boolean {
  return brokerMode === undefined && !rules.some(({ when }) => when.packetType === 'Publish');
}
