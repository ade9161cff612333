// The broker with the memory store, and clients on streams whose other end the test controls.

import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { generate, type IConnectPacket, type IPublishPacket, type Packet, parser } from 'mqtt-packet';
import { onTestFinished } from 'vitest';
import { defaultBrokerSettings } from '#proxy/features/mqtt/broker-settings.ts';
import type {
  Broker,
  BrokerSettings,
  Incident,
  PacketHooks,
  Peer,
  Verdict,
} from '#proxy/features/mqtt/broker-types.ts';
import { createBroker } from '#proxy/features/mqtt/broker.ts';
import { MemoryStore } from '#proxy/features/mqtt/store/memory-store.ts';
import { DEFAULT_STORE_LIMITS, type Store } from '#proxy/features/mqtt/store/store.ts';

export const peer: Peer = { address: '192.0.2.1', port: 1, transport: 'tcp' };

export function start(settings: Partial<BrokerSettings> = {}, hooks: PacketHooks = {}) {
  const errors: unknown[] = [];
  const incidents: Incident[] = [];
  const store: Store = new MemoryStore({
    limits: DEFAULT_STORE_LIMITS,
    onWill: (message, client) => broker.publishWill(message, client),
    onDrop: () => undefined,
  });
  const broker = createBroker({
    store,
    settings: { ...defaultBrokerSettings, anonymous: true, ...settings },
    hooks,
    onError: (error) => errors.push(error),
    onIncident: (incident) => incidents.push(incident),
  });
  onTestFinished(async () => {
    await broker[Symbol.asyncDispose]();
    await store[Symbol.asyncDispose]();
  });
  return { broker, store, errors, incidents };
}

export async function settle(turns = 6): Promise<void> {
  for (let turn = 0; turn < turns; turn++) await nextTurn();
}

export class Device {
  readonly writes: Buffer[] = [];
  readonly stream: Duplex;
  reads = true;
  #packets: Packet[] = [];
  #unblock: (() => void) | undefined;
  readonly #version: 4 | 5;

  constructor(broker: Broker, version: 4 | 5 = 5, from = peer) {
    this.#version = version;
    const decoder = parser({ protocolVersion: version }).on('packet', (packet) => this.#packets.push(packet));
    this.stream = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        this.writes.push(chunk);
        decoder.parse(chunk);
        if (this.reads) done();
        else this.#unblock = done;
      },
    });
    broker.accept(this.stream, from);
  }

  get closed(): boolean {
    return !this.stream.writable;
  }

  encode(packet: Packet | Buffer): Buffer {
    return Buffer.isBuffer(packet) ? packet : generate(packet, { protocolVersion: this.#version });
  }

  /** Sends the packets in one chunk and returns what has arrived since the last call. */
  async send(...packets: (Packet | Buffer)[]): Promise<Packet[]> {
    if (packets.length > 0) this.stream.push(Buffer.concat(packets.map((packet) => this.encode(packet))));
    await settle();
    return this.#packets.splice(0);
  }

  connect(clientId: string, more: Partial<IConnectPacket> = {}): Promise<Packet[]> {
    return this.send({ cmd: 'connect', protocolVersion: this.#version, clientId, ...more });
  }

  readAgain(): void {
    this.reads = true;
    this.#unblock?.();
  }
}

export async function connected(broker: Broker, clientId: string, version: 4 | 5 = 5): Promise<Device> {
  const device = new Device(broker, version);
  await device.connect(clientId);
  return device;
}

export async function subscriber(broker: Broker, qos: 0 | 1 | 2, version: 4 | 5 = 5): Promise<Device> {
  const device = await connected(broker, `subscriber-${broker.counters.connects}`, version);
  await device.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: '#', qos }] });
  device.writes.length = 0;
  return device;
}

export function message(qos: 0 | 1 | 2, messageId = 1, more: Partial<IPublishPacket> = {}): IPublishPacket {
  return { cmd: 'publish', topic: 't', payload: String(messageId), qos, messageId, dup: false, retain: false, ...more };
}

export const payloads = (packets: Packet[]): string[] =>
  packets.flatMap((packet) => (packet.cmd === 'publish' ? [packet.payload.toString()] : []));

/** A Publish hook that answers when the test says so. */
export function slowHook() {
  const answers: ((verdict: Verdict) => void)[] = [];
  return { answers, publish: () => new Promise<Verdict>((resolve) => void answers.push(resolve)) };
}
