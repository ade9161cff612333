import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/fake-clock.ts';
import { Batches, type Message, mostHeld } from './kafka-batches.ts';

interface Sent {
  readonly topic: string;
  readonly texts: readonly string[];
  readonly end: (error?: Error) => void;
}

/** Brokers that answer when a test says so. */
class Brokers {
  readonly clock = new FakeClock();
  readonly sent: Sent[] = [];
  readonly results: (string | null)[] = [];
  readonly batches = new Batches({
    now: () => this.clock.now(),
    timer: (ms, fn) => this.clock.timer(ms, fn),
    send: (topic, messages) => this.take(topic, messages),
  });

  add(text: string, topic = 'a'): boolean {
    return this.batches.add(topic, { value: Buffer.from(text) }, (error) => this.results.push(error?.message ?? null));
  }

  private take(topic: string, messages: readonly Message[]): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const texts = messages.map(({ value }) => value.toString());
    this.sent.push({ topic, texts, end: (error) => (error === undefined ? resolve() : reject(error)) });
    return promise;
  }
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('messages for Kafka', () => {
  it('are sent together after 5 ms, apart by topic', async () => {
    const brokers = new Brokers();
    brokers.add('1');
    brokers.clock.advance(4);
    brokers.add('2');
    brokers.add('3', 'b');
    expect(brokers.sent).toEqual([]);
    brokers.clock.advance(5);
    expect(brokers.sent.map(({ topic, texts }) => [topic, ...texts])).toEqual([
      ['a', '1', '2'],
      ['b', '3'],
    ]);
    brokers.sent[0]?.end(new Error('no such topic'));
    brokers.sent[1]?.end();
    await settled();
    expect(brokers.results).toEqual(['no such topic', 'no such topic', null]);
  });

  it('go at once when there is enough for a batch, which brokers refuse over 1 MiB', () => {
    const brokers = new Brokers();
    for (let i = 0; i < 4; i++) brokers.add('x'.repeat(300_000));
    brokers.add('y'.repeat(2_000_000));
    const lengths = brokers.sent.map(({ texts }) => texts.map((text) => text.length));
    expect(lengths).toEqual([[300_000, 300_000], [300_000], [300_000], [2_000_000]]);
  });

  it('wait for one of four batches that are on their way, and then go together', async () => {
    const brokers = new Brokers();
    for (const text of '123456') {
      brokers.add(text);
      brokers.clock.advance(5);
    }
    expect(brokers.sent.map(({ texts }) => texts.join(''))).toEqual(['1', '2', '3', '4']);
    brokers.sent[2]?.end();
    await settled();
    brokers.clock.advance(5);
    expect(brokers.sent.at(-1)?.texts).toEqual(['5', '6']);
  });

  it('are not taken when 16 MiB wait, and again when some have gone', async () => {
    const brokers = new Brokers();
    const large = 'x'.repeat(1_000_000);
    let count = 0;
    while (brokers.add(large)) count++;
    expect(count).toBe(Math.floor(mostHeld / 1_000_256));
    brokers.sent[0]?.end(new Error('gone'));
    await settled();
    expect([brokers.add(large), brokers.add(large)]).toEqual([true, false]);
  });

  it('are given up after 10 s in the queue', async () => {
    const brokers = new Brokers();
    for (const text of '12345') {
      brokers.add(text);
      brokers.clock.advance(5);
    }
    brokers.clock.advance(10_000);
    for (const { end } of brokers.sent) end();
    await settled();
    brokers.clock.advance(5);
    await settled();
    expect(brokers.sent).toHaveLength(4);
    expect(brokers.results.at(-1)).toBe('not sent within 10 s');
  });

  it('go at once when the filter ends', () => {
    const brokers = new Brokers();
    brokers.add('last');
    brokers.batches[Symbol.dispose]();
    expect(brokers.sent[0]?.texts).toEqual(['last']);
  });
});

describe('ordered batches', () => {
  it('are sent one at a time', async () => {
    const sent: string[][] = [];
    const timers: (() => void)[] = [];
    const { promise: first, resolve } = Promise.withResolvers<void>();
    const batches = new Batches({
      send: (_, messages) => (sent.push(messages.map(({ value }) => value.toString())), first),
      timer: (_, fn) => (timers.push(fn), () => {}),
      now: () => 0,
      isOrdered: true,
    });
    const tick = (): string[][] => (timers.splice(0).forEach((fn) => fn()), sent);
    for (const text of ['a', 'b', 'c']) {
      batches.add('topic', { value: Buffer.from(text) }, () => {});
      expect(tick()).toEqual([['a']]);
    }
    resolve();
    await expect.poll(tick).toEqual([['a'], ['b', 'c']]);
  });
});
