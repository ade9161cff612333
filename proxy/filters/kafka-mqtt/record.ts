// Builds the Kafka record for an MQTT message.

import type { z } from 'zod';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Packet } from '#proxy/pipeline/packet.ts';
import type { Message } from '#proxy/toolkit/kafka/brokers.ts';
import { choice } from '#proxy/toolkit/kafka/queue.ts';
import { isTopic } from '#proxy/toolkit/kafka/topic.ts';
import type { kafkaMqttSchema } from './schema.ts';

interface Source {
  readonly packet: Packet;
  readonly headers: HeaderList;
  readonly data: Readonly<Record<string, unknown>>;
  readonly payload: Buffer;
}

/** A string is the reason why there is no record. */
type Outcome = { readonly topic: string; readonly message: Message } | string;

export function recordBuilder(spec: z.infer<typeof kafkaMqttSchema.spec>): (source: Source) => Outcome {
  const topicOf = choice(spec.topic ?? {});
  const keyOf = choice(spec.key ?? {});
  const { topicKey = '', headerKey = '', payloadKey = '' } = spec.mqtt ?? {};
  const keys = [topicKey, headerKey, payloadKey].filter((key) => key !== '');
  return ({ packet, headers, data, payload }) => {
    const missing = keys.find((key) => !Object.hasOwn(data, key));
    if (missing !== undefined) return `no earlier filter has set the data \`${missing}\`; check the keys in \`mqtt\``;
    const fromData = topicKey === '' ? '' : stringOrJson(data[topicKey]);
    // Clients may only choose the topic if the spec says nothing about it.
    const topic = fromData || (spec.topic === undefined && topicKey === '' ? packet.topic : topicOf(headers));
    if (!isTopic(topic)) {
      return `${JSON.stringify(topic.slice(0, 80))} is not a valid Kafka topic; set \`topic.default\` or use a TopicMapper`;
    }
    const more = headerKey === '' ? {} : data[headerKey];
    if (typeof more !== 'object' || more === null || Array.isArray(more))
      return `the data \`${headerKey}\` is not a map`;
    const fields = new Map([
      ['clientID', packet.clientId],
      ['username', packet.username],
      ['mqttTopic', packet.topic],
    ]);
    for (const [name, value] of Object.entries(more)) fields.set(name, stringOrJson(value));
    const key = spec.key === undefined ? Buffer.from(packet.clientId) : Buffer.from(keyOf(headers), 'latin1');
    // The payload is copied, because it may be a slice that keeps a much larger read buffer alive.
    const value = payloadKey === '' ? Buffer.from(payload) : Buffer.from(stringOrJson(data[payloadKey]));
    return { topic, message: key.length === 0 ? { value, headers: fields } : { key, value, headers: fields } };
  };
}

// TypeScript does not declare it yet.
const { rawJSON } = JSON as JSON & { readonly rawJSON: (text: string) => unknown };

function stringOrJson(value: unknown): string {
  if (typeof value === 'string') return value;
  // Templates represent integers as bigint.
  return JSON.stringify(value, (_, member: unknown) => (typeof member === 'bigint' ? rawJSON(String(member)) : member));
}
