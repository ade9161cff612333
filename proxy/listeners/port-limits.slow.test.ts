// The limits that a port sets in its own content to override those of the process, and their effects.

import { describe, expect, it } from 'vitest';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { flag, frameType } from '#proxy/protocols/http2/frames.ts';
import { answer, type Http1Options, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { get as getFields, post as postFields } from '#test/support/clients/http2-peer.ts';
import { listenerContent } from '#test/support/fixtures/listener-content.ts';
import { until } from '#test/support/until.ts';
import { AddressSlots } from './address-slots.ts';

const get = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';
const post = (length: number): string => `POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: ${length}\r\n\r\n`;
const quick: Http1Options = { limits: { rateWindow: 300 } };

/** Sends a byte at intervals until `over` returns true. */
async function drip(send: () => void, over: () => boolean): Promise<void> {
  while (!over()) {
    send();
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

describe('a port', () => {
  it('limits the connections of an address whatever the process allows, and applies a change in place', async () => {
    const addressSlots = new AddressSlots(100);
    const content = { limits: { connectionsPerAddress: 1 } };
    await using harness = await startHttp1({ content, listener: { addressSlots } });
    await harness.client().send(get).untilReceived('200 OK');
    expect(await harness.client().send(get).untilEnd()).toBe('');
    expect(harness.turnedAway()).toEqual(['address']);
    harness.listener.update(listenerContent({ limits: { connectionsPerAddress: 2 } }));
    await harness.client().send(get).untilReceived('200 OK');
    expect(await harness.client().send(get).untilEnd()).toBe('');
    expect(addressSlots.count('127.0.0.1')).toBe(0);
    harness.listener.update(listenerContent());
    await harness.client().send(get).untilReceived('200 OK');
    expect(addressSlots.count('127.0.0.1')).toBe(1);
  });

  it('waits for an earlier connection of the address to close before it refuses the next one', async () => {
    await using harness = await startHttp1({ content: { limits: { connectionsPerAddress: 1 } } });
    const first = await harness.client().send(get).untilReceived('200 OK');
    const next = harness.client().send(get);
    await until('the port has reached the expected state', () => harness.listener.counters.open === 2);
    first.reset();
    await next.untilReceived('200 OK');
    expect(harness.turnedAway()).toEqual([]);
  });

  it('treats a whole IPv6 network as one client, which can freely change its address within it', async () => {
    const content = { limits: { connectionsPerAddress: 1 }, proxyProtocolFrom: ['127.0.0.1'] };
    await using harness = await startHttp1({ content });
    const from = (address: string): string => `PROXY TCP6 ${address} 2001:db8::1 8080 80\r\n${get}`;
    await harness.client().send(from('2001:db8:0:7::1')).untilReceived('200 OK');
    expect(await harness.client().send(from('2001:db8:0:7:ffff::2')).untilEnd()).toBe('');
    expect(harness.turnedAway()).toEqual(['address']);
    await harness.client().send(from('2001:db8:0:8::1')).untilReceived('200 OK');
  });

  it('defines which peers start with a PROXY header', async () => {
    await using harness = await startHttp1({ content: { proxyProtocolFrom: ['127.0.0.0/8'] } });
    await harness.client().send(`PROXY TCP4 192.0.2.7 10.0.0.1 8080 80\r\n${get}`).untilReceived('200 OK');
    expect(harness.exchanges[0]?.peer).toMatchObject({ address: '192.0.2.7', port: 8080 });
    expect(await harness.client().send(get).untilEnd()).toBe('');
    harness.listener.update(listenerContent({ proxyProtocolFrom: [] }));
    await harness.client().send(get).untilReceived('200 OK');
  });

  it('has its own header timeout', async () => {
    await using harness = await startHttp1({ content: { limits: { headerTimeout: 100 } } });
    expect(await harness.client().send('GET / HTTP/1.1\r\nX').untilEnd()).toContain(' 408 ');
  });

  it('counts waiting connections where the main thread can see them', async () => {
    await using harness = await startHttp1({ content: { maxConnections: 1 } });
    const first = await harness.client().send(get).untilReceived('200 OK');
    harness.client().send(get);
    await until('the port has reached the expected state', () => harness.stats[0] === 1);
    first.reset();
    await until('the port has reached the expected state', () => harness.stats[0] === 0);
  });
});

describe('a connection past its maximum age', () => {
  const content = { limits: { connectionLifetime: 300 } };

  it('ends with its next response in HTTP/1.1', async () => {
    await using harness = await startHttp1({ content, handler: () => {} });
    const client = harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 1);
    const [exchange] = harness.exchanges;
    await new Promise((resolve) => setTimeout(resolve, 900));
    if (exchange !== undefined) answer(exchange, 'late');
    expect(await client.untilEnd()).toMatch(/Connection: close\r\n[^]*late$/);
  });

  it('ends when it is idle', async () => {
    await using harness = await startHttp1({ content });
    const client = await harness.client().send(get).untilReceived('200 OK');
    expect(await client.untilEnd()).not.toContain('Connection: close');
  });

  it('ends with GOAWAY in HTTP/2, and requests in flight are served', async () => {
    await using harness = await startHttp1({ content, handler: () => {} });
    const client = harness.http2().hello().headers(1, getFields);
    await client.until(() => client.goaway === 0);
    const [exchange] = harness.exchanges;
    if (exchange !== undefined) answer(exchange, 'late');
    await client.untilDone(1);
    expect(client.text(1)).toBe('late');
    await client.untilOver();
  });
});

describe('a request body', () => {
  it('gets 408 if it arrives byte by byte', async () => {
    await using harness = await startHttp1(quick);
    const client = harness.client().send(post(1000));
    await drip(
      () => client.send('x'),
      () => client.received !== '',
    );
    expect(await client.untilEnd()).toContain(' 408 ');
    expect(harness.outcomes[0]?.error).toMatchObject({
      code: 'RequestTimeout',
      message: 'the request body arrives too slowly',
    });
  });

  it('gets 408 if it arrives byte by byte over HTTP/2, and other requests on its connection are served', async () => {
    await using harness = await startHttp1(quick);
    const client = harness.http2().hello();
    client.headers(1, [...postFields, ['content-length', '1000']], 0);
    await drip(
      () => client.data(1, 'x'),
      () => client.status(1) !== 0,
    );
    expect(client.status(1)).toBe(408);
    client.headers(3, getFields);
    await client.untilDone(3);
    expect(client.status(3)).toBe(200);
    expect(client.goaway).toBe(-1);
  });

  it.each([
    ['comes quickly enough', quick, 40],
    ['comes slowly where any pace will do', { content: { limits: { minBodyRate: 0 } }, ...quick }, 1],
  ])('is accepted if it %s', async (_, options, bytes) => {
    await using harness = await startHttp1(options);
    const client = harness.client().send(post(20 * bytes));
    let sent = 0;
    await drip(
      () => client.send('x'.repeat(bytes)),
      () => ++sent > 20,
    );
    await client.untilReceived('200 OK');
    expect(harness.bodies[0]).toHaveLength(20 * bytes);
  });

  it('has its own rate measured, not from the end of the previous body', async () => {
    await using harness = await startHttp1(quick);
    const client = harness.client();
    for (const answers of [1, 2]) {
      client.send(post(6000));
      let sent = 0;
      await drip(
        () => client.send('x'.repeat(answers === 1 ? 600 : 100)),
        () => ++sent > (answers === 1 ? 10 : 60) || client.received.includes(' 408 '),
      );
      await client.until(
        ({ received }) => received.split('HTTP/1.1 200 OK').length > answers || received.includes(' 408 '),
      );
    }
    expect(client.received).not.toContain(' 408 ');
  });

  it('is exempt from the minimum rate until it is read', async () => {
    await using harness = await startHttp1({ ...quick, handler: () => {} });
    const client = harness.client().send(post(1000)).send('x');
    const streaming = harness.http2().hello();
    streaming.headers(1, [...postFields, ['content-length', '1000']], 0).data(1, 'x');
    await harness.until(() => harness.exchanges.length === 2);
    await new Promise((resolve) => setTimeout(resolve, 1200));
    expect([client.received, streaming.status(1)]).toEqual(['', 0]);
    // The time before reading began does not count later either.
    for (const exchange of harness.exchanges) {
      exchange.body?.start({ chunk: () => {}, end: () => answer(exchange, 'whole'), error: () => {} });
    }
    let sent = 1;
    await drip(
      () => {
        streaming.data(1, 'x'.repeat(37));
        sent += 37;
      },
      () => sent === 1000 || streaming.status(1) !== 0,
    );
    await streaming.data(1, '', true).untilDone(1);
    expect(streaming.text(1)).toBe('whole');
  });

  it('is not too slow while its reader pauses it', async () => {
    const held: Body[] = [];
    await using harness = await startHttp1({
      limits: { bodyTimeout: 300 },
      handler(exchange) {
        const { body } = exchange;
        body?.start({
          chunk(data) {
            if (String(data) !== 'abc') return;
            held.push(body);
            body.pause();
          },
          end: () => answer(exchange, 'whole'),
          error: () => {},
        });
      },
    });
    const client = harness.client().send(post(6)).send('abc');
    const streaming = harness.http2().hello().headers(1, postFields, 0).data(1, 'abc');
    await until('the port has reached the expected state', () => held.length === 2);
    // This request has the same timeout, so its 408 shows that the timeout has passed for the paused bodies too.
    await harness.client().send(post(6)).untilReceived(' 408 ');
    for (const body of held) body.resume();
    await client.send('def').untilReceived('whole');
    await streaming.data(1, 'def', true).untilDone(1);
    expect(streaming.text(1)).toBe('whole');
  });

  it('is a stream without a minimum rate if it has no declared length on HTTP/2', async () => {
    await using harness = await startHttp1(quick);
    const client = harness.http2().hello().headers(1, postFields, 0);
    let sent = 0;
    await drip(
      () => client.data(1, 'x'),
      () => ++sent > 20,
    );
    client.data(1, '', true);
    await client.untilDone(1);
    expect(client.status(1)).toBe(200);
  });
});

describe('the memory budget of a thread, with HTTP/2', () => {
  it('counts unread bodies', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const client = harness.http2().hello().headers(1, postFields, 0);
    for (let i = 0; i < 10; i++) client.data(1, 'x'.repeat(10_000));
    await until('the port has reached the expected state', () => memoryBudget.connections >= 100_000);
    // Bodies are counted on arrival. An incomplete head is only counted by a sweep, which must find the bodies too.
    const bodies = memoryBudget.connections;
    const other = harness.client();
    other.send(`GET / HTTP/1.1\r\nHost: ${'x'.repeat(1_000)}`);
    await until('the port has reached the expected state', () => memoryBudget.connections >= bodies + 1_000);
    other.reset();
    client.reset(1);
    await until('the port has reached the expected state', () => memoryBudget.connections === 0);
  });

  it('counts responses that wait for a window', async () => {
    await using harness = await startHttp1({ handler: (exchange) => answer(exchange, 'x'.repeat(300_000)) });
    const client = harness.http2().hello().headers(1, getFields);
    await until('the port has reached the expected state', () => memoryBudget.connections >= 200_000);
    await client[Symbol.asyncDispose]();
    await until('the port has reached the expected state', () => memoryBudget.connections === 0);
  });

  it('counts incomplete heads, and drops them when it is exceeded', async () => {
    let dropped = 0;
    await using harness = await startHttp1({ listener: { onHeadDropped: () => dropped++ } });
    const client = harness.http2().hello();
    // Nothing may come between the frames of a head, not even the client's acknowledgement of our SETTINGS.
    await client.until(() => client.of(frameType.settings, 0).length === 2);
    client.frame(frameType.headers, flag.endStream, 1, 'x'.repeat(10_000));
    await until('the port has reached the expected state', () => memoryBudget.connections >= 10_000);
    memoryBudget.limit = 5_000;
    try {
      await client.untilOver();
    } finally {
      memoryBudget.limit = Number.POSITIVE_INFINITY;
    }
    expect([client.goaway, dropped]).toEqual([11, 1]);
    expect(harness.refused.map(({ code }) => code)).toEqual(['Overloaded']);
  });
});

describe('over the memory share of its address', () => {
  it('a client that does not read is dropped after seconds, not after a minute', async () => {
    let dropped = 0;
    await using harness = await startHttp1({
      limits: { writeTimeout: 3_600_000 },
      listener: { onReaderDropped: () => dropped++ },
      handler: (exchange) => answer(exchange, 'x'.repeat(32 * 1024 * 1024)),
    });
    const reader = harness.client().send(get);
    reader.socket.pause();
    await until('the port has reached the expected state', () => memoryBudget.connections > 16 * 1024 * 1024);
    memoryBudget.share = 1;
    pressure.memory = { resource: 'memory', leastCalls: 64, isCritical: false };
    try {
      await until('the port has reached the expected state', () => dropped > 0);
      await until('the port has reached the expected state', () => memoryBudget.connections === 0);
    } finally {
      memoryBudget.share = Number.POSITIVE_INFINITY;
      pressure.memory = null;
    }
    expect(dropped).toBe(1);
    expect(harness.outcomes[0]?.error?.message).toBe('the client stopped reading its response');
  });
});
