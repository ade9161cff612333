// Fuzzes the MQTT broker without sockets, with mutated conversations of both versions. For each input, nothing may
// throw, the result must not depend on how the bytes are split, and whatever the broker sends must be well-formed,
// above all to other clients.

import { deepStrictEqual, equal, ok } from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { generate, parser, type Packet } from 'mqtt-packet';
import { createBroker } from '#proxy/features/mqtt/broker.ts';
import { defaultBrokerSettings } from '#proxy/features/mqtt/broker-settings.ts';
import type { Broker } from '#proxy/features/mqtt/broker-types.ts';
import { MemoryStore } from '#proxy/features/mqtt/store/memory-store.ts';
import { DEFAULT_STORE_LIMITS } from '#proxy/features/mqtt/store/store.ts';
import type { Draw } from '#test/conformance/http/draw.ts';

type Version = 4 | 5;

const message = { cmd: 'publish', topic: 'a/b', payload: 'hello', dup: false, retain: false } as const;
const properties = {
  contentType: 'a/b',
  responseTopic: 'r',
  correlationData: Buffer.from([0]),
  userProperties: { k: ['1', '2'] },
};
const hello: Packet = {
  cmd: 'connect',
  clientId: 'fuzz',
  clean: false,
  username: 'user',
  password: Buffer.from('secret'),
  will: { topic: 'a/will', payload: 'gone', qos: 1, retain: true, properties },
  properties: { sessionExpiryInterval: 60, receiveMaximum: 9, maximumPacketSize: 999 },
};
const later: readonly Packet[] = [
  { ...message, qos: 0 },
  { ...message, qos: 0, payload: 'x'.repeat(130), retain: true },
  { ...message, qos: 1, messageId: 1, properties: { ...properties, topicAlias: 1, messageExpiryInterval: 99 } },
  { ...message, qos: 2, messageId: 2, topic: 'ä/温', properties: { payloadFormatIndicator: true } },
  {
    cmd: 'subscribe',
    messageId: 3,
    subscriptions: [{ topic: 'a/+', qos: 2 }],
    properties: { subscriptionIdentifier: 200 },
  },
  {
    cmd: 'subscribe',
    messageId: 4,
    subscriptions: [
      { topic: '$share/g/#', qos: 0 },
      { topic: 'b', qos: 1 },
    ],
  },
  { cmd: 'unsubscribe', messageId: 5, unsubscriptions: ['a/+', 'c'] },
  ...(['puback', 'pubrec', 'pubrel', 'pubcomp'] as const).map((cmd) => ({ cmd, messageId: 2 })),
  { cmd: 'pingreq' },
  { cmd: 'disconnect', reasonCode: 4 },
];
/** Boundary values for lengths, wildcard characters, and bytes that are not valid UTF-8. */
const spice = [0, 1, 2, 0x23, 0x26, 0x2b, 0x2f, 0x7f, 0x80, 0xc0, 0xed, 0xff];

/** Returns what is wrong, or an empty string. */
export async function tryMqtt(draw: Draw): Promise<string> {
  const version = draw.pick([4, 5] as const);
  const packets = [hello, ...Array.from({ length: 1 + draw.below(8) }, () => draw.pick(later))];
  const parts = packets
    .map((packet) => encode(packet, version))
    .map((part) => (draw.below(5) === 0 ? mutate(part, draw) : part));
  const input = Buffer.concat(parts);
  const pieces: Buffer[] = [];
  for (let at = 0; at < input.length; at += pieces.at(-1)?.length ?? 0) {
    pieces.push(input.subarray(at, at + 1 + draw.below(draw.pick([2, 40]))));
  }
  try {
    deepStrictEqual(await play(pieces, version), await play([input], version));
    return '';
  } catch (error) {
    return `${error instanceof Error ? error.stack : String(error)}\n  ${input.toString('hex')}`;
  }
}

function encode(packet: Packet, protocolVersion: Version): Buffer {
  return generate(packet.cmd === 'connect' ? { ...packet, protocolVersion } : packet, { protocolVersion });
}

function mutate(packet: Buffer, draw: Draw): Buffer {
  const bytes = [...packet];
  for (let changes = 1 + draw.below(2); changes > 0; changes--) {
    const inserted = draw.pick([[], [draw.pick(spice)], [draw.pick(spice)], [draw.below(256)]]);
    bytes.splice(draw.below(bytes.length), draw.pick([0, 1, 1, 3]), ...inserted);
  }
  // With a correct length, the change reaches the code that reads the content.
  if (bytes.length !== packet.length && bytes.length > 1 && bytes.length < 130 && draw.below(4) > 0)
    bytes[1] = bytes.length - 2;
  return Buffer.from(bytes);
}

/** Returns the messages that a subscriber of each version got, and how the broker counted the end of the connection. */
async function play(pieces: readonly Buffer[], version: Version): Promise<unknown> {
  const errors: unknown[] = [];
  await using store = new MemoryStore({ limits: DEFAULT_STORE_LIMITS, onWill: () => {}, onDrop: () => {} });
  const settings = { ...defaultBrokerSettings, anonymous: true, brokerMode: true };
  await using broker = createBroker({
    store,
    settings,
    hooks: {},
    onError: (error) => void errors.push(error),
    onIncident: () => undefined,
  });
  const witnesses = ([4, 5] as const).map((each) => {
    const witness = attach(broker, each);
    witness.stream.push(encode({ cmd: 'connect', clientId: `witness${each}` }, each));
    witness.stream.push(encode({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: '#', qos: 1 }] }, each));
    return witness;
  });
  const client = attach(broker, version);
  await nextTurn();
  for (const piece of pieces) client.stream.push(piece);
  await nextTurn();
  client.stream.destroy();
  await nextTurn();
  await nextTurn();
  if (errors.length > 0) throw errors[0];
  equal(broker.counters.connections, witnesses.length, 'only the other clients must be connected');
  // A mutation may have changed the protocol level.
  if (Buffer.concat(pieces)[8] === version) client.read();
  return { closed: { ...broker.counters.closed }, seen: witnesses.map((witness) => witness.read()) };
}

function attach(broker: Broker, protocolVersion: Version): { readonly stream: Duplex; read(): string[] } {
  const written: Buffer[] = [];
  const write = (data: Buffer, _encoding: string, done: () => void): void => {
    written.push(Buffer.from(data));
    done();
  };
  const stream = new Duplex({ read() {}, write });
  broker.accept(stream, { address: '127.0.0.1', port: 1, transport: 'tcp' });
  const read = (): string[] => {
    const messages: string[] = [];
    const reader = parser({ protocolVersion }).on('packet', (packet) => {
      if (packet.cmd !== 'publish') return;
      ok(
        packet.topic !== '' && !/[\0#+]/.test(packet.topic),
        `the topic ${JSON.stringify(packet.topic)} was passed on`,
      );
      messages.push(`${packet.topic} ${packet.qos} ${packet.payload.toString('hex')}`);
    });
    equal(reader.parse(Buffer.concat(written)), 0, 'the output ends inside a packet');
    return messages;
  };
  return { stream, read };
}
