// Fields of the Kafka filter, which sends request bodies to Kafka.

import { z } from 'zod';
import { defineFilterSchema } from '#proxy/contract/filter-schema.ts';
import { flag } from '#proxy/primitives/fields.ts';
import { kafkaBackend, kafkaChoice, kafkaSasl, kafkaTls } from '../kafka-schema.ts';
import { checkMtls } from '../mtls-schema.ts';
import { isTopic } from './topic.ts';

const spec = z.strictObject({
  backend: kafkaBackend,
  topic: kafkaChoice('topic'),
  key: kafkaChoice('key').optional(),
  partitioner: z
    .enum(['java'])
    .meta({ description: 'With `java`, a key selects the same partition as in the Java client of Kafka.' })
    .optional(),
  sync: flag('Responds when a broker has the message: 200, or 500 if that fails.').default(false),
  tls: kafkaTls.optional(),
  sasl: kafkaSasl.optional(),
});

export type KafkaSpec = z.infer<typeof spec>;

export const kafkaSchema = defineFilterSchema({
  kind: 'Kafka',
  description: 'Sends the body of the request to Kafka.',
  spec,
  results: ['parseErr', 'sendErr'],
  status: 'stable',
  untrusted: 'yes',
  since: '0.1.0',
  inactive: [],
  events: ['sent', 'lost'],
  check({ topic, tls }) {
    const [incomplete] = checkMtls(tls);
    if (incomplete !== undefined) return [['tls', incomplete[1]]];
    const { default: fixed = '', dynamic } = topic;
    if (fixed === '' && dynamic === undefined) return [['topic', '`topic` is empty; set `default`, `dynamic` or both']];
    if (fixed === '' || isTopic(fixed)) return [];
    return [
      [
        'topic.default',
        `${JSON.stringify(fixed.slice(0, 80))} is not a valid topic; use up to 249 letters, digits, dots, underscores and hyphens`,
      ],
    ];
  },
});
