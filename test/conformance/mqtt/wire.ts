// An MQTT connection that sends only what a rule tells it to, including bytes that no client library would send.

import { partialDeepStrictEqual } from 'node:assert';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { generate, parser, type IPublishPacket, type ISubscription, type Packet, type QoS } from 'mqtt-packet';
import { Inbox } from './inbox.ts';

/** The protocol level: 4 is MQTT 3.1.1. */
export type Version = 4 | 5;

type Received = Packet | { readonly cmd: 'close' } | { readonly cmd: 'unreadable'; readonly error: string };
type Fields = Readonly<Record<string, unknown>>;
type PublishFields = Partial<Pick<IPublishPacket, 'qos' | 'retain' | 'properties'>>;

export class Wire implements Disposable {
  readonly version: Version;
  /** What the last read returned, for rules about the order of bytes. */
  lastBytes: Buffer = Buffer.alloc(0);
  private readonly socket: Socket;
  private readonly inbox = new Inbox<Received>();
  private lastId = 0;

  constructor(port: number, version: Version) {
    this.version = version;
    const reader = parser({ protocolVersion: version });
    reader.on('packet', (packet) => this.inbox.put(packet));
    reader.on('error', (error: Error) => this.inbox.put({ cmd: 'unreadable', error: error.message }));
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.socket.on('data', (data: Buffer) => {
      this.lastBytes = data;
      reader.parse(data);
    });
    // A reset is one way to close, and 'close' follows it.
    this.socket.on('error', () => {}).on('close', () => this.inbox.put({ cmd: 'close' }));
  }

  send(packet: Packet | Buffer): void {
    this.socket.write(Buffer.isBuffer(packet) ? packet : generate(packet, { protocolVersion: this.version }));
  }

  next(what: string): Promise<Received> {
    return this.inbox.take(what);
  }

  /** The next packet must have this type and at least these fields. Payloads are compared as text. */
  async expect<Type extends Received['cmd']>(
    cmd: Type,
    fields: Fields = {},
  ): Promise<Extract<Received, { cmd: Type }>> {
    const wanted = `${cmd} ${JSON.stringify(fields).slice(0, 200)}`;
    const received = await this.next(wanted);
    try {
      partialDeepStrictEqual(readable(received), { cmd, ...fields });
    } catch {
      throw new Error(`expected ${wanted}, but got ${describe(received)}`);
    }
    return received as Extract<Received, { cmd: Type }>; // its type was just compared
  }

  /** Expects that nothing arrives for a moment, and that the connection still responds. */
  async expectNothing(): Promise<void> {
    await sleep(150);
    this.send({ cmd: 'pingreq' });
    await this.expect('pingresp');
  }

  /** The payloads of the messages that arrive within a moment. */
  async drain(): Promise<string[]> {
    await sleep(150);
    this.send({ cmd: 'pingreq' });
    const payloads: string[] = [];
    for (;;) {
      const received = await this.next('PINGRESP');
      if (received.cmd !== 'publish') return payloads;
      payloads.push(received.payload.toString());
    }
  }

  /** The broker closes the connection. With MQTT 5 it first sends DISCONNECT with one of these reason codes. */
  async expectEnd(...codes: readonly number[]): Promise<void> {
    if (this.version === 5) {
      const { reasonCode = 0 } = await this.expect('disconnect');
      if (!codes.includes(reasonCode)) throw new Error(`expected reason ${hex(codes)}, but got ${hex([reasonCode])}`);
    }
    await this.expect('close');
  }

  /** Expects the broker to close the connection, optionally after a CONNACK that refuses it. */
  async expectRefusal(): Promise<void> {
    const received = await this.next('a refusal');
    if (received.cmd === 'close') return;
    if (received.cmd !== 'connack' || (received.reasonCode ?? received.returnCode) === 0)
      throw new Error(`expected a refusal, but got ${describe(received)}`);
    await this.expect('close');
  }

  async subscribe(topic: string, qos: QoS = 0, more: Partial<ISubscription> = {}, identifier?: number): Promise<void> {
    const messageId = ++this.lastId;
    const properties = identifier === undefined ? {} : { properties: { subscriptionIdentifier: identifier } };
    this.send({ cmd: 'subscribe', messageId, subscriptions: [{ topic, qos, ...more }], ...properties });
    await this.expect('suback', { messageId, granted: [qos] });
  }

  /** Publishes a message and completes its QoS flow. The default QoS is 1. */
  async publish(topic: string, payload: string | Buffer, fields: PublishFields = {}): Promise<void> {
    const { qos = 1 } = fields;
    const messageId = ++this.lastId;
    this.send({ cmd: 'publish', topic, payload, qos, messageId, dup: false, retain: false, ...fields });
    if (qos === 0) return;
    const { reasonCode = 0 } = await this.expect(qos === 1 ? 'puback' : 'pubrec', { messageId });
    if (reasonCode >= 0x80) throw new Error(`the message was refused with ${hex([reasonCode])}`);
    if (qos === 1) return;
    this.send({ cmd: 'pubrel', messageId });
    await this.expect('pubcomp', { messageId });
  }

  /** Expects a message and acknowledges it. With QoS 2, no other message may arrive before its PUBREL. */
  async receive(payload: string, fields: Fields = {}): Promise<IPublishPacket> {
    const packet = await this.expect('publish', { payload, ...fields });
    const { messageId = 0, qos } = packet;
    if (qos > 0) this.send({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId });
    if (qos === 2) {
      await this.expect('pubrel', { messageId });
      this.send({ cmd: 'pubcomp', messageId });
    }
    return packet;
  }

  /** Sends DISCONNECT and waits until the broker has closed the connection. */
  async leave(fields: Fields = {}): Promise<void> {
    this.send({ cmd: 'disconnect', ...fields });
    await this.expect('close');
  }

  stopReading(): void {
    this.socket.pause();
  }

  /** Closes the connection without DISCONNECT. */
  cut(): void {
    this.socket.destroy();
  }

  [Symbol.dispose](): void {
    this.cut();
  }
}

/** Builds a packet from its first byte and its content. Numbers are single bytes, and strings get a length prefix. */
export function bytes(first: number, ...parts: readonly (number | string | Buffer)[]): Buffer {
  const content = Buffer.concat(parts.map(encode));
  if (content.length > 127) throw new RangeError('only packets with a length of one byte are supported');
  return Buffer.concat([Buffer.from([first, content.length]), content]);
}

function encode(part: number | string | Buffer): Buffer {
  if (typeof part === 'number') return Buffer.from([part]);
  return typeof part === 'string'
    ? Buffer.concat([Buffer.from([0, Buffer.byteLength(part)]), Buffer.from(part)])
    : part;
}

function readable(received: Received): object {
  return received.cmd === 'publish' ? { ...received, payload: received.payload.toString() } : { ...received };
}

function describe(received: Received): string {
  return JSON.stringify(readable(received), (_key, value: unknown) => value ?? undefined).slice(0, 300);
}

function hex(codes: readonly number[]): string {
  return codes.map((code) => `0x${code.toString(16)}`).join(' or ');
}
