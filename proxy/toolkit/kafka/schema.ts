// Fields that the Kafka filters share.

import { z } from 'zod';
import { list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { literalText } from '#proxy/common/primitives/schema/syntax.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';
import { isTopic } from './topic.ts';
import { checkMtls, mtlsSchema } from '#proxy/toolkit/pools/mtls-schema.ts';

const broker = requiredText('Address of a broker, as `host:port`. `:port` means localhost.', 260)
  .refine((address) => /^(?:\[[\da-f:.]+\]|[^\s:/[\]]*):\d{1,5}$/i.test(address), {
    error: 'host and port of a broker, such as `kafka.default:9092`',
  })
  .meta({ server: true });

export const kafkaBackend = list(broker, 64, 'Bootstrap brokers.').min(1);

export const kafkaTls = mtlsSchema.omit({ subjectAltNames: true }).meta({
  description: "Connects to the brokers with TLS. `{}` verifies their certificates with the system's CAs.",
  protects: true,
});

export const kafkaSasl = z
  .strictObject({
    mechanism: z
      .enum(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'])
      .meta({ description: 'SASL mechanism. `PLAIN` sends the password itself, so use it with `tls`.' }),
    username: sourced(requiredText('User name or API key.'), { secrets: true }),
    password: sourced(requiredText('Password or API secret.', 4096).meta({ secret: true })),
  })
  .meta({ description: 'Authenticates to the brokers.' });

export const kafkaPartitioner = z
  .enum(['java'])
  .meta({ description: 'With `java`, a key selects the same partition as in the Java client of Kafka.' });

export const kafkaAcks = z.union([z.literal('all'), z.literal(1), z.literal(-1)], { error: '`all` or `1`' }).meta({
  description:
    'Who must have a message: `1` is the leader of its partition, `all` or `-1` all in-sync replicas. Default: `all`.',
  'x-kubernetes-int-or-string': true,
});

/** The fields that describe how to connect to the brokers. */
export interface KafkaSpec {
  readonly backend: readonly string[];
  readonly partitioner?: 'java' | undefined;
  readonly acks?: 'all' | 1 | -1 | undefined;
  readonly tls?: z.infer<typeof kafkaTls> | undefined;
  readonly sasl?: z.infer<typeof kafkaSasl> | undefined;
}

export function checkKafka(tls: KafkaSpec['tls'], fixedTopic = ''): [path: string, message: string][] {
  const [incomplete] = checkMtls(tls);
  if (incomplete !== undefined) return [['tls', incomplete[1]]];
  if (fixedTopic === '' || isTopic(fixedTopic)) return [];
  return [
    [
      'topic.default',
      `${JSON.stringify(fixedTopic.slice(0, 80))} is not a valid topic; use up to 249 letters, digits, dots, underscores and hyphens`,
    ],
  ];
}

export function kafkaChoice(what: string) {
  return z
    .strictObject({
      default: text(`The ${what} for requests without such a header.`)
        .optional()
        .meta(literalText('take the value from a header with `dynamic`')),
      dynamic: z
        .strictObject({ header: headerName(`Request header that contains the ${what}.`) })
        .meta({ description: `Takes the ${what} from the request.` })
        .optional(),
    })
    .meta({ description: `The ${what}: a fixed text, or one from a header.` });
}
