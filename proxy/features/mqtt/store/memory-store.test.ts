import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { message, StoreClient } from '#test/support/suites/mqtt-store-client.ts';
import { describeStore } from '#test/support/suites/mqtt-store-contract.ts';
import { fc } from '#test/support/property.ts';
import { MemoryStore } from './memory-store.ts';
import { DEFAULT_STORE_LIMITS, type Delivery, type StoreLimits } from './store.ts';

const contractClock = new FakeClock();
describeStore('memory store', (options) => new MemoryStore(options, contractClock), contractClock);

function start(limits: Partial<StoreLimits> = {}) {
  const clock = new FakeClock();
  const drops: string[] = [];
  const store: MemoryStore = new MemoryStore(
    {
      limits: { ...DEFAULT_STORE_LIMITS, ...limits },
      onWill: (will) => void store.publish(will),
      onDrop: (reason) => void drops.push(reason),
    },
    clock,
  );
  return { store, clock, drops };
}

async function absent(store: MemoryStore, clientId: string, filter: string): Promise<void> {
  const client = await StoreClient.open(store, clientId);
  await client.subscribe(filter);
  client.session.close({ publishWill: false });
}

describe('memory store', () => {
  it('sends 100,000 retained topics in slices, without queueing them', async () => {
    const { store } = start();
    const payload = Buffer.alloc(100);
    for (let n = 0; n < 100_000; n++) store.publish({ topic: `site/${n}/state`, payload, qos: 1, retain: true });
    expect(store.figures().retainedMessages).toBe(100_000);
    const stalled = await StoreClient.open(store, 'stalled');
    await stalled.subscribe('#');
    const reader = await StoreClient.open(store, 'reader');
    await reader.subscribe('site/+/state', { qos: 0 });
    expect(reader.deliveries.length).toBeLessThanOrEqual(1000);
    while (reader.deliveries.length < 100_000) await nextTurn();
    expect(new Set(reader.deliveries.map((delivery) => delivery.message.topic)).size).toBe(100_000);
    expect(store.figures().queuedMessages).toBe(100);
  });

  it('never sends an old retained value after a newer message of its topic', async () => {
    const { store } = start();
    for (const topic of ['a', 'b', 'c']) store.publish(message(topic, `old ${topic}`, { retain: true }));
    const client = await StoreClient.open(store, 'c', { receiveMaximum: 1 });
    await client.subscribe('#');
    store.publish(message('b', 'new b'));
    store.publish(message('c', 'new c', { retain: true }));
    for (let n = 0; n < 5; n++) client.session.acknowledge(client.idOf(n));
    expect(client.texts).toEqual(['old a', 'old b', 'new b', 'new c']);
  });

  it('limits the bytes of retained messages, and frees expired messages', () => {
    const { store, clock } = start({ maxRetainedBytes: 15_000 });
    const large = (topic: string) =>
      message(topic, 'x'.repeat(10_000), { retain: true, expiresAt: clock.now() + 5000 });
    expect([store.publish(large('a')), store.publish(large('b'))]).toEqual(['noSubscribers', 'quotaExceeded']);
    clock.advance(5000);
    expect([store.figures().retainedBytes, clock.pending]).toEqual([0, 0]);
  });

  it('keeps one copy of a message for all queues, separate from the buffer that it arrived in', async () => {
    const { store } = start();
    for (const id of ['a', 'b', 'c']) await absent(store, id, 't');
    store.publish(message('t', '', { payload: Buffer.alloc(65_536).subarray(0, 10_000) }));
    expect(store.figures().queuedBytes).toBeLessThan(11_000);
    expect((await StoreClient.open(store, 'a')).deliveries[0]?.message.payload.buffer.byteLength).toBe(10_000);
  });

  it('serves new clients when offline clients have used up the memory for backlogs', async () => {
    const { store } = start({ maxSessionBytes: 100_000 });
    await absent(store, 'away', 'backlog');
    const results = Array.from({ length: 300 }, () => store.publish(message('backlog', '')));
    expect(results.at(-1)).toBe('quotaExceeded');
    const client = await StoreClient.open(store, 'new');
    await client.subscribe('t');
    store.publish(message('t', 'x'));
    expect(client.texts).toEqual(['x']);
  });

  it('leaves room for QoS 1 when QoS 0 floods a congested client', async () => {
    const { store, drops } = start({ maxQueuedMessages: 4 });
    const client = await StoreClient.open(store, 'c');
    await client.subscribe('t');
    client.writable = false;
    for (const text of ['1', '2', '3']) store.publish(message('t', text, { qos: 0 }));
    expect([store.publish(message('t', 'kept')), drops]).toEqual(['accepted', ['queueFull']]);
  });

  it('publishes wills one after another when each one fills the queue of another client', async () => {
    const { store } = start({ maxQueuedMessages: 1 });
    for (let n = 0; n < 3000; n++) {
      const will = { message: message(`${n + 1}`, 'gone'), delaySeconds: 0 };
      await (await StoreClient.open(store, `${n}`, { expirySeconds: 0, will })).subscribe(`${n}`);
      store.publish(message(`${n}`, 'unacknowledged'));
    }
    store.publish(message('0', 'too many'));
    expect(store.figures().sessions).toBe(0);
  });

  it('skips a packet identifier that is still in use when the identifiers wrap around', async () => {
    const { store } = start();
    const client = await StoreClient.open(store, 'c');
    await client.subscribe('t');
    const each = message('t', '');
    for (let n = 0; n <= 65_535; n++) {
      store.publish(each);
      if (n > 0) client.session.acknowledge(client.idOf(n));
    }
    expect([0, 65_534, 65_535].map((n) => client.idOf(n))).toEqual([1, 65_535, 2]);
  });

  it('waits out an expiry interval that exceeds the maximum of a Node timer', async () => {
    const { store, clock } = start({ maxSessionExpirySeconds: Infinity });
    (await StoreClient.open(store, 'c', { expirySeconds: 3e6 })).session.close({ publishWill: false });
    clock.advance(3e9 - 1);
    expect(store.figures().sessions).toBe(1);
    clock.advance(1);
    expect(store.figures().sessions).toBe(0);
  });

  it('moves the waiting shared messages of a client that leaves to a connected member', async () => {
    const { store } = start();
    const first = await StoreClient.open(store, 'first', { receiveMaximum: 1 });
    await first.subscribe('$share/g/t');
    for (const text of ['sent', 'waiting']) store.publish(message('t', text));
    const second = await StoreClient.open(store, 'second');
    await second.subscribe('$share/g/t');
    first.session.close({ publishWill: false });
    expect(second.texts).toEqual(['waiting']);
  });

  it('delivers every accepted QoS 2 message once and in order, whatever the connection does', async () => {
    const steps = fc.constantFrom('publish', 'publish', 'answer', 'answer', 'lose', 'congest', 'drain', 'reconnect');
    const property = fc.property(fc.array(fc.tuple(steps, fc.nat(2)), { size: 'medium' }), async (history) => {
      const { store } = start({ maxQueuedMessages: 6 });
      const device = new Device(await StoreClient.open(store, 'c'));
      await device.client.subscribe('t', { qos: 2 });
      const accepted: string[] = [];
      for (const [n, [step, window]] of [...history, ['reconnect', 0] as const].entries()) {
        if (step === 'publish' && store.publish(message('t', `${n}`, { qos: 2 })) === 'accepted') accepted.push(`${n}`);
        if (step === 'answer') await device.answer();
        if (step === 'lose') device.client.session.close({ publishWill: false });
        if (step === 'congest' || step === 'drain') device.client.writable = step === 'drain';
        if (step === 'drain') device.client.session.resume();
        if (step === 'reconnect') device.client = await StoreClient.open(store, 'c', { receiveMaximum: window + 1 });
      }
      while (await device.answer());
      expect(device.texts).toEqual(accepted);
      expect(store.figures()).toMatchObject({ queuedMessages: 0, queuedBytes: 0 });
    });
    await fc.assert(property, { numRuns: 200 });
  });
});

/** The receiving side of QoS 2 (MQTT 5.0, 4.3.3). It handles one packet at a time. */
class Device {
  readonly texts: string[] = [];
  readonly #unreleased = new Set<number>();
  client: StoreClient;

  constructor(client: StoreClient) {
    this.client = client;
  }

  async answer(): Promise<boolean> {
    const { releases, deliveries, session } = this.client;
    const released = releases.shift();
    if (released !== undefined) {
      this.#unreleased.delete(released);
      session.acknowledge(released);
      return true;
    }
    const delivery: Delivery | undefined = deliveries.shift();
    if (!delivery) return false;
    if (!this.#unreleased.has(delivery.packetId)) this.texts.push(delivery.message.payload.toString());
    this.#unreleased.add(delivery.packetId);
    if (await session.received(delivery.packetId)) releases.push(delivery.packetId);
    return true;
  }
}
