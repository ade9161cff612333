import { afterEach, describe, expect, it } from 'vitest';
import { memoryBudget, overBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { answer, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { get as getFields } from '#test/support/clients/http2-peer.ts';
import { until } from '#test/support/until.ts';

const mebibyte = 1024 * 1024;
const get = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';
const partial = `GET / HTTP/1.1\r\nHost: a.test\r\nX-A: ${'x'.repeat(40_000)}`;

afterEach(() => {
  memoryBudget.limit = Number.POSITIVE_INFINITY;
});

describe('the memory budget of a thread', () => {
  it('counts incomplete heads, and when exceeded refuses the oldest until the rest fits', async () => {
    let dropped = 0;
    await using harness = await startHttp1({ listener: { onHeadDropped: () => dropped++ } });
    const clients = Array.from({ length: 40 }, () => harness.client().send(partial));
    await until('the budget has reached the expected state', () => memoryBudget.connections === 40 * 65_536);
    memoryBudget.limit = mebibyte;
    await until('the budget has reached the expected state', () => dropped > 0);
    await until('the budget has reached the expected state', () => !overBudget());
    const [oldest] = clients;
    expect(await oldest?.untilEnd()).toContain('HTTP/1.1 503');
    expect(clients.at(-1)?.received).toBe('');
    // Each head holds 64 KiB.
    expect(dropped).toBe(24);
    expect(harness.refused.map(({ code }) => code)).toEqual(Array.from({ length: 24 }, () => 'Overloaded'));
    await clients.at(-1)?.send('\r\n\r\n').untilReceived('200 OK');
    for (const client of clients) client.reset();
    await until(
      'the budget has reached the expected state',
      () => harness.listener.counters.open === 0 && memoryBudget.connections === 0,
    );
  });

  it.each(['1.1', '2'])('counts the heads of requests that wait for a response, over HTTP/%s', async (version) => {
    const exchanges: Exchange[] = [];
    await using harness = await startHttp1({ handler: (exchange) => exchanges.push(exchange) });
    const value = 'x'.repeat(15_000);
    if (version === '2')
      harness
        .http2()
        .hello()
        .headers(1, [...getFields, ['x-a', value]]);
    else harness.client().send(`GET / HTTP/1.1\r\nHost: a.test\r\nX-A: ${value}\r\n\r\n`);
    await until('the budget has reached the expected state', () => memoryBudget.connections > value.length);
    // Complete heads are counted on arrival. An incomplete head is only counted by a sweep, which must find the
    // complete heads too.
    const heads = memoryBudget.connections;
    const other = harness.client().send('GET / HTTP/1.1\r\nX-A: y');
    await until('the budget has reached the expected state', () => memoryBudget.connections > heads);
    other.reset();
    for (const exchange of exchanges) answer(exchange, 'done');
    await until('the budget has reached the expected state', () => memoryBudget.connections === 0);
  });

  it('counts data that a client has not read, until the client reads it or disconnects', async () => {
    const size = 32 * mebibyte;
    await using harness = await startHttp1({ handler: (exchange) => answer(exchange, 'x'.repeat(size)) });
    const taking = harness.client();
    const leaving = harness.client();
    for (const client of [taking, leaving]) client.send(get).socket.pause();
    await until('the budget has reached the expected state', () => memoryBudget.connections > 1.5 * size);
    leaving.reset();
    await until('the budget has reached the expected state', () => memoryBudget.connections < 1.5 * size);
    taking.socket.resume();
    await until('the budget has reached the expected state', () => taking.received.length > size);
    await expect.poll(() => memoryBudget.connections, { timeout: 5000 }).toBe(0);
  });
});
