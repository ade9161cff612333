import { z } from 'zod';
import { group, harmless, noDirection, weakerIfSet, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag } from '#proxy/common/primitives/schema/fields.ts';
import { needs } from '#proxy/common/primitives/schema/dependency.ts';
import {
  checkKafka,
  kafkaAcks,
  kafkaBackend,
  kafkaChoice,
  kafkaPartitioner,
  kafkaSasl,
  kafkaTls,
} from '#proxy/toolkit/kafka/schema.ts';
import { tlsAccess } from '#proxy/toolkit/pools/pool-access.ts';

const spec = z.strictObject({
  backend: kafkaBackend,
  topic: kafkaChoice('topic'),
  key: kafkaChoice('key').optional(),
  partitioner: kafkaPartitioner.optional().meta(needs('key')),
  sync: flag(
    '`true` waits for the brokers and responds with 200. `false` does not wait. By default, the filter waits if its Pipeline confirms the request.',
  ).optional(),
  acks: kafkaAcks.optional(),
  tls: kafkaTls.optional(),
  sasl: kafkaSasl.optional(),
});

export const kafkaSchema = defineFilterSchema({
  kind: 'Kafka',
  description: 'Sends the body of the request to Kafka.',
  spec,
  results: ['parseErr', 'sendErr'],
  role: 'forwarder',
  asCopy: (fields) => (fields.sync === undefined ? { ...fields, sync: false } : fields),
  placement: ({ sync }) => ({ sendsCopy: sync === false }),
  access: {
    ...harmless('backend', 'key', 'partitioner', 'sync', 'acks'),
    topic: { ...harmless('default'), dynamic: weakerIfSet },
    tls: group(weakerIfUnset, tlsAccess),
    sasl: noDirection,
  },
  status: 'stable',
  untrusted: 'yes',
  events: ['sent', 'lost', 'full'],
  check({ topic, tls }) {
    const { default: fixed = '', dynamic } = topic;
    if (fixed === '' && dynamic === undefined) return [['topic', '`topic` is empty; set `default`, `dynamic` or both']];
    return checkKafka(tls, fixed);
  },
});
