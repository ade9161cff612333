// Isolated: the closer reads the pressure of its thread, which the gateways of other test files also set.

import { afterEach, describe, expect, it } from 'vitest';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { errorCode } from '#proxy/protocols/http2/frames.ts';
import { get as getFields } from '#test/support/clients/http2-peer.ts';
import { answer, type Http1Options, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { clock } from '#proxy/protocols/http/clock.ts';
import type { ListenerOptions } from '../listener-options.ts';
import { statIndex } from '../stats.ts';
import { IdleCloser } from './idle-closer.ts';

const get = (path = '/'): string => `GET ${path} HTTP/1.1\r\nHost: a.test\r\n\r\n`;
const handler: Http1Options['handler'] = (exchange) => {
  if (exchange.head.target === '/') answer(exchange, 'page');
};

afterEach(() => void Object.assign(pressure, { memory: null, excessDescriptors: 0 }));

it('reports a full port until it has room, whatever a listener on another address with that port number finds', () => {
  const connections = Int32Array.of(100);
  const closers = [connections, Int32Array.of(0)].map(
    (counts) =>
      new IdleCloser(new Set(), { connections: counts } as ListenerOptions, new Int32Array(statIndex.perThread)),
  );
  const isShort = (): boolean => {
    for (const closer of closers) closer.sweep(0, 80, 100);
    return pressure.ports.has(80);
  };
  expect(isShort()).toBe(true);
  connections[0] = 50;
  expect(isShort()).toBe(false);
});

describe('idle connections', () => {
  it('make room for a new client, starting with the one that has been idle longest', async () => {
    await using harness = await startHttp1({ handler, content: { maxConnections: 3 } });
    const [busy, recent, idle] = [harness.client().send(get('/wait')), harness.client(), harness.client()];
    for (const client of [recent, idle]) await client.send(get()).untilReceived('page');
    const { now } = clock;
    await expect.poll(() => clock.now).toBeGreaterThan(now);
    recent.received = '';
    await recent.send(get()).untilReceived('page');
    await harness.client().send(get()).untilReceived('page');
    await idle.untilEnd();
    expect([idle.error, busy.ended, recent.ended]).toEqual(['', false, false]);
    expect(harness.stats[statIndex.closedIdle]).toBe(1);
  });

  it('free their place in the sweep that closes them, also if an HTTP/2 client no longer reads', async () => {
    await using harness = await startHttp1({ handler });
    const client = harness.http2().hello();
    await client.headers(1, getFields).untilDone(1);
    client.socket.pause();
    pressure.excessDescriptors = 1;
    await expect.poll(() => harness.stats[statIndex.closedIdle], { timeout: 10_000 }).toBe(1);
    for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
    expect(harness.listener.counters.open).toBe(0);
  });

  it.each([
    ['descriptors', { excessDescriptors: 100 }],
    ['memory', { memory: { resource: 'memory', leastCalls: 64, isCritical: true } }],
  ])('close gracefully in every protocol when %s are short, and connections in use stay', async (_, shortage) => {
    await using harness = await startHttp1({ handler });
    const waiting = [harness.client().send(get('/wait')), harness.client().send('GET / HT')];
    const stream = harness
      .http2()
      .hello()
      .headers(1, [...getFields.filter(([name]) => name !== ':path'), [':path', '/wait']]);
    const [unused, http1, http2] = [harness.client(), harness.client().send(get()), harness.http2().hello()];
    await Promise.all([http1.untilReceived('page'), http2.headers(1, getFields).untilDone(1)]);
    Object.assign(pressure, shortage);
    await Promise.all([unused.untilEnd(), http1.untilEnd(), http2.untilOver()]);
    expect([unused.error, http1.error, http2.goaway]).toEqual(['', '', errorCode.noError]);
    expect([...waiting.map(({ ended }) => ended), stream.goaway]).toEqual([false, false, -1]);
  });
});
