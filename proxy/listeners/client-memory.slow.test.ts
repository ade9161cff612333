// A client that fills the memory of a thread is cut back, and no other client is affected.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { clientsWithMemory } from '#proxy/protocols/exchange/client-memory.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { errorCode, frameType } from '#proxy/protocols/http2/frames.ts';
import { answer, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { type Fields, get as getFields, number, post as postFields } from '#test/support/clients/http2-peer.ts';
import { until } from '#test/support/until.ts';

const mebibyte = 1024 * 1024;
const hostile = '127.0.0.2';
const get = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';
const largeHead: Fields = [...getFields, ['x-a', 'x'.repeat(15_000)]];
const silent = (): void => {};

const isOver = ({ peer }: Exchange): boolean => peer.memory?.over === true;

afterEach(async () => {
  pressure.memory = null;
  memoryBudget.limit = Number.POSITIVE_INFINITY;
  memoryBudget.share = Number.POSITIVE_INFINITY;
  await until(
    'the listener has reached the expected state',
    () => clientsWithMemory() === 0 && memoryBudget.connections === 0,
  );
});

describe('the memory share of an address', () => {
  beforeEach(() => void (pressure.memory = { resource: 'memory', leastCalls: 64, isCritical: false }));

  it('only applies while memory is short, because many visitors may have that address', async () => {
    Object.assign(memoryBudget, { share: 10_000, limit: 60_000 });
    pressure.memory = null;
    await using harness = await startHttp1({ handler: silent });
    const client = harness.http2(hostile).hello().headers(1, largeHead).headers(3, largeHead);
    await harness.until(() => harness.exchanges.length === 2);
    expect(harness.exchanges.map(isOver)).toEqual([false, false]);
    client.headers(5, largeHead);
    await harness.until(() => harness.exchanges.length === 3);
    expect(harness.exchanges.map(isOver)).toEqual([true, true, true]);
  });

  it('is exceeded as soon as a request crosses it, for all connections of that address and no others', async () => {
    memoryBudget.share = 100_000;
    await using harness = await startHttp1({ handler: silent });
    const [first, second] = [harness.http2(hostile).hello(), harness.http2(hostile).hello()];
    for (const stream of [1, 3, 5]) first.headers(stream, largeHead);
    await harness.until(() => harness.exchanges.length === 3);
    for (const stream of [1, 3, 5]) second.headers(stream, largeHead);
    await harness.until(() => harness.exchanges.length === 6);
    expect(harness.exchanges.map(isOver)).toEqual(Array.from({ length: 6 }, () => true));
    harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 7);
    expect(harness.exchanges.map(isOver).at(-1)).toBe(false);
    first.reset(1);
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.exchanges.map(isOver)).toEqual(Array.from({ length: 7 }, () => false));
  });

  it('applies to the client that a load balancer names, not to a peer that represents many clients', async () => {
    memoryBudget.share = 10_000;
    await using harness = await startHttp1({
      handler: silent,
      content: { proxyProtocolFrom: [hostile], trustedPeers: ['127.0.0.3'] },
    });
    const named = `PROXY TCP6 2001:db8:0:7::1 2001:db8::1 8080 80\r\n`;
    const request = `GET / HTTP/1.1\r\nHost: a.test\r\nX-A: ${'x'.repeat(15_000)}\r\n\r\n`;
    harness.client(hostile).send(named + request);
    harness.client(hostile).send(`PROXY UNKNOWN\r\n${request}`);
    harness.client('127.0.0.3').send(request);
    await until(
      'the listener has reached the expected state',
      () => harness.exchanges.length === 3 && memoryBudget.connections > 45_000,
    );
    const byAddress = Object.fromEntries(
      harness.exchanges.map((exchange) => [exchange.peer.address, isOver(exchange)]),
    );
    expect(byAddress).toEqual({ '2001:db8:0:7::1': true, [hostile]: false, '127.0.0.3': false });
    harness.client(hostile).send(named.replace('7::1', '7:1::2') + get);
    await harness.until(() => harness.exchanges.length === 4);
    expect(harness.exchanges.map(isOver).at(-1)).toBe(true);
  });

  it('is not filled by unread bodies: a stream that would exceed it is reset', async () => {
    memoryBudget.share = 100_000;
    await using harness = await startHttp1({ handler: silent });
    const client = harness.http2(hostile).hello().headers(1, postFields, 0);
    for (let i = 0; i < 20; i++) client.data(1, 'x'.repeat(10_000));
    await client.until(() => client.of(frameType.rstStream, 1).length > 0);
    expect(client.of(frameType.rstStream, 1)[0]?.payload).toEqual(number(errorCode.enhanceYourCalm));
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.outcomes[0]?.error?.code).toBe('Overloaded');
    client.headers(3, getFields);
    await harness.until(() => harness.exchanges.length === 2);
    expect(harness.exchanges.map(isOver)).toEqual([false, false]);
  });

  it.each(['1.1', '2'])('is not filled by bodies that are read whole, over HTTP/%s', async (version) => {
    memoryBudget.share = 100_000;
    await using harness = await startHttp1();
    if (version === '2') {
      const client = harness.http2(hostile).hello().headers(1, postFields, 0);
      for (let i = 0; i < 20; i++) client.data(1, 'x'.repeat(10_000));
    } else {
      harness
        .client(hostile)
        .send(`POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: 999999\r\n\r\n${'x'.repeat(200_000)}`);
    }
    await until('the listener has reached the expected state', () => harness.bodies.length > 0);
    expect(harness.bodies).toEqual(['error Overloaded']);
    expect(memoryBudget.bodies).toBe(0);
  });

  it('also limits incomplete heads, and drops the oldest first', async () => {
    let dropped = 0;
    await using harness = await startHttp1({ listener: { onHeadDropped: () => dropped++ } });
    const partial = `GET / HTTP/1.1\r\nHost: a.test\r\nX-A: ${'x'.repeat(40_000)}`;
    const other = harness.client().send(partial);
    const clients = Array.from({ length: 10 }, () => harness.client(hostile).send(partial));
    await until('the listener has reached the expected state', () => memoryBudget.connections === 11 * 65_536);
    memoryBudget.share = 300_000;
    await until('the listener has reached the expected state', () => dropped > 0);
    expect(await clients[0]?.untilEnd()).toContain('HTTP/1.1 503');
    // Each head holds 64 KiB.
    expect(dropped).toBe(6);
    await other.send('\r\n\r\n').untilReceived('200 OK');
  });
});

describe('when the memory budget is exceeded', () => {
  it('the largest connections of the address that holds the most memory are closed until the rest fits', async () => {
    let ended = 0;
    await using harness = await startHttp1({
      listener: { onGreedyEnded: () => ended++ },
      handler: (exchange) => answer(exchange, 'x'.repeat(Number(exchange.head.target.slice(1)) * mebibyte)),
    });
    const asks = (size: number, from?: string): ReturnType<typeof harness.client> => {
      const client = harness.client(from).send(get.replace('/', `/${size}`));
      client.socket.pause();
      return client;
    };
    // One address has the largest single connection, but the other address holds more in total.
    const fair = asks(40);
    const greedy = [asks(10, hostile), asks(36, hostile), asks(10, hostile)];
    await until('the listener has reached the expected state', () => memoryBudget.connections > 74 * mebibyte);
    memoryBudget.limit = 74 * mebibyte;
    await until('the listener has reached the expected state', () => ended > 0);
    await until('the listener has reached the expected state', () => memoryBudget.connections <= memoryBudget.limit);
    expect(ended).toBe(1);
    expect(harness.outcomes.map(({ error }) => error?.code)).toEqual(['Overloaded']);
    for (const client of [fair, ...greedy]) client.socket.resume();
    await greedy[1]?.until(({ closed }) => closed);
    expect(greedy[1]?.error).toBe('ECONNRESET');
    await fair.until(({ received }) => received.length > 40 * mebibyte);
  });

  it('the HTTP/2 client that holds the most memory gets ENHANCE_YOUR_CALM, and others continue', async () => {
    await using harness = await startHttp1({ handler: silent });
    const client = harness.http2(hostile).hello().headers(1, postFields, 0);
    const [kept, other] = [harness.http2().hello().headers(1, postFields, 0), harness.client().send(get)];
    for (let i = 0; i < 25; i++) client.data(1, 'x'.repeat(10_000));
    for (let i = 0; i < 15; i++) kept.data(1, 'x'.repeat(10_000));
    for (const stream of [3, 5]) client.headers(stream, largeHead);
    await until('the listener has reached the expected state', () => memoryBudget.connections > 420_000);
    memoryBudget.limit = 400_000;
    await client.untilOver();
    expect(client.goaway).toBe(errorCode.enhanceYourCalm);
    expect(harness.outcomes.map(({ error }) => error?.code)).toEqual(['Overloaded', 'Overloaded', 'Overloaded']);
    expect(kept.goaway).toBe(-1);
    expect(other.closed).toBe(false);
  });

  it('waiting HTTP/1.1 requests get 503, but no more of them than necessary', async () => {
    await using harness = await startHttp1({ handler: silent });
    const request = `GET / HTTP/1.1\r\nHost: a.test\r\nX-A: ${'x'.repeat(48_000)}\r\n\r\n`;
    const clients = Array.from({ length: 10 }, () => harness.client(hostile).send(request));
    await until('the listener has reached the expected state', () => memoryBudget.connections > 500_000);
    memoryBudget.limit = 420_000;
    await until('the listener has reached the expected state', () => harness.outcomes.length > 0);
    await until(
      'the listener has reached the expected state',
      () => clients.filter(({ received }) => received.startsWith('HTTP/1.1 503')).length === 2,
    );
    await until('the listener has reached the expected state', () => clients.filter(({ ended }) => ended).length === 2);
    expect(harness.outcomes.map(({ error }) => error?.code)).toEqual(['Overloaded', 'Overloaded']);
  });

  it('no connection is closed that stays within the allowance of every connection', async () => {
    let ended = 0;
    await using harness = await startHttp1({ listener: { onGreedyEnded: () => ended++ }, handler: silent });
    const client = harness.http2().hello().headers(1, postFields, 0);
    for (let i = 0; i < 20; i++) client.data(1, 'x'.repeat(10_000));
    await until('the listener has reached the expected state', () => memoryBudget.connections > 200_000);
    memoryBudget.limit = 1;
    await new Promise((resolve) => setTimeout(resolve, 600));
    expect([ended, client.goaway]).toEqual([0, -1]);
  });
});

it('stops reading from an HTTP/2 client that does not read its responses', async () => {
  await using harness = await startHttp1({
    handler: (exchange) => {
      const headers = HeaderList.of(['x-a', String(harness.exchanges.length).padEnd(4000, 'x')]);
      exchange.respond({ status: 200, reason: '', headers }, null);
    },
  });
  const client = harness.http2().hello();
  let sent = 0;
  const asks = (count: number): void => {
    for (let i = 0; i < count; i++) client.headers(1 + 2 * sent++, getFields);
  };
  client.socket.pause();
  while (memoryBudget.connections <= mebibyte) {
    asks(20);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  // Requests that were already in transit are served; later ones are not.
  await new Promise((resolve) => setTimeout(resolve, 300));
  const served = harness.exchanges.length;
  asks(100);
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(harness.exchanges.length).toBe(served);
  client.socket.resume();
  await harness.until(() => harness.exchanges.length === sent);
});
