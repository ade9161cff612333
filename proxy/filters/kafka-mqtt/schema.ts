// Fields of KafkaMQTT, which sends MQTT messages to Kafka.

import { z } from 'zod';
import { group, harmless, noDirection, weakerIfSet, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { text } from '#proxy/common/primitives/schema/fields.ts';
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

export const kafkaMqttSchema = defineFilterSchema({
  kind: 'KafkaMQTT',
  description: 'Sends MQTT messages to Kafka.',
  spec: z.strictObject({
    backend: kafkaBackend,
    topic: kafkaChoice('topic').optional(),
    key: kafkaChoice('key').optional(),
    partitioner: kafkaPartitioner.optional(),
    acks: kafkaAcks.optional(),
    mqtt: z
      .strictObject({
        topicKey: text('Key of the topic, which takes precedence over `topic`.').optional(),
        headerKey: text('Key of a map with more headers for the record.').optional(),
        payloadKey: text('Key of a value that is sent instead of the payload.').optional(),
      })
      .meta({ description: 'Keys in the data of the request, as set by TopicMapper or DataBuilder.' })
      .optional(),
    tls: kafkaTls.optional(),
    sasl: kafkaSasl.optional(),
  }),
  results: ['getDataFailed', 'sendErr'],
  role: 'forwarder',
  placement: () => ({ packetType: 'Publish' }),
  access: {
    ...harmless('backend', 'key', 'partitioner', 'acks', 'mqtt'),
    topic: { ...harmless('default'), dynamic: weakerIfSet },
    tls: group(weakerIfUnset, tlsAccess),
    sasl: noDirection,
  },
  status: 'stable',
  untrusted: 'yes',
  forPackets: true,
  events: ['sent', 'lost', 'full', 'invalid'],
  check: ({ tls, topic }) => checkKafka(tls, topic?.default),
  unlikeEasegress({ topic, mqtt }) {
    if (!topic?.default || topic.dynamic !== undefined || mqtt?.topicKey) return [];
    return [
      [
        'topic.default',
        'all messages go to this topic, whereas Easegress uses their MQTT topic; remove `topic` to keep that',
      ],
    ];
  },
});
