// The lifetime of a connection: timeouts on a clock that the tests advance, clients that leave, unwanted bodies, and
// closing without losing a response.

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { PushBody } from '#test/support/suites/memory-exchange.ts';
import { answer, echo, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { settleSockets } from '#test/support/until.ts';

const get = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';
const post = (length: number): string => `POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: ${length}\r\n\r\n`;
const head = (status: number): { status: number; reason: string; headers: HeaderList } => ({
  status,
  reason: '',
  headers: new HeaderList(),
});
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('timeouts', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] });
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  it('a client that pauses in the middle of a refused upload still gets its response', async () => {
    await using harness = await startHttp1({ handler: (exchange) => exchange.respond(head(413), null) });
    const client = harness.client().send(post(10 * 1024 * 1024));
    await client.untilReceived('\r\n\r\n');
    vi.advanceTimersByTime(4000);
    for (let part = 0; part < 4; part++) {
      client.send(Buffer.alloc(64 * 1024));
      await settleSockets();
    }
    client.end();
    await client.until(({ closed }) => closed);
    expect(client.error).toBe('');
  });

  it('idle-header-timeout (9110 15.5.9): a head that trickles in gets 408', async () => {
    await using harness = await startHttp1();
    const client = harness.client().send('GET / HTTP/1.1\r\nHo');
    await client.until(() => client.socket.readyState === 'open');
    await settleSockets();
    for (let second = 0; second < 14; second++) {
      client.send('s');
      await turn();
      vi.advanceTimersByTime(1000);
    }
    await settleSockets();
    expect(client.received).toBe('');
    vi.advanceTimersByTime(2000);
    expect(await client.untilEnd()).toMatch(/^HTTP\/1\.1 408 Request Timeout\r\n[^]*Connection: close\r\n\r\n$/);
    expect(harness.refused.map((cause) => cause.code)).toEqual(['RequestTimeout']);
    expect(harness.requests).toEqual([]);
  });

  it('keepalive-idle (9112 9.5): an idle connection is closed silently at its timeout, and not before', async () => {
    await using harness = await startHttp1({ content: { keepAliveTimeout: 5000 } });
    const client = harness.client().send(get);
    await client.untilReceived('\r\n\r\n');
    client.received = '';
    vi.advanceTimersByTime(4000);
    await settleSockets();
    expect(client.ended).toBe(false);
    vi.advanceTimersByTime(2000);
    expect(await client.untilEnd()).toBe('');
    expect(client.error).toBe('');
  });

  it('a connection that never sends anything is closed after the same timeout', async () => {
    await using harness = await startHttp1({ content: { keepAliveTimeout: 5000 } });
    const client = harness.client();
    await client.until(() => client.socket.readyState === 'open');
    await settleSockets();
    vi.advanceTimersByTime(6000);
    expect(await client.untilEnd()).toBe('');
  });

  it('a body that stalls gets 408 and is aborted', async () => {
    await using harness = await startHttp1({ limits: { bodyTimeout: 5000 } });
    const client = harness.client().send(`${post(10)}abc`);
    await harness.until(() => harness.exchanges.length === 1);
    await settleSockets();
    vi.advanceTimersByTime(6000);
    expect(await client.untilEnd()).toMatch(/^HTTP\/1\.1 408/);
    expect(harness.bodies).toEqual(['error RequestTimeout']);
    expect(harness.outcomes).toMatchObject([{ status: 408, error: { code: 'RequestTimeout' } }]);
  });

  it('neither an unread body nor a slow handler times out', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const client = harness.client().send(`${post(10)}abc`);
    await harness.until(() => harness.exchanges.length === 1);
    await settleSockets();
    vi.advanceTimersByTime(3_600_000);
    await settleSockets();
    expect([client.received, client.ended, harness.outcomes.length]).toEqual(['', false, 0]);
    echo(harness.exchanges[0] as Exchange);
    client.send('defghij');
    await client.untilReceived('abcdefghij');
  });

  it('a client that reads nothing of its response is reset', async () => {
    const source = new PushBody();
    const causes: unknown[] = [];
    source.onCancel = (cause) => causes.push(cause?.code);
    await using harness = await startHttp1({
      limits: { writeTimeout: 5000 },
      handler: (exchange) => exchange.respond(head(200), source),
    });
    const client = harness.client();
    client.socket.pause();
    client.send(get);
    await harness.until(() => harness.exchanges.length === 1);
    source.push(Buffer.alloc(32 * 1024 * 1024));
    await settleSockets();
    expect(harness.outcomes).toEqual([]);
    vi.advanceTimersByTime(6000);
    await harness.until(() => harness.outcomes.length === 1);
    expect(causes).toEqual(['ClientAbort']);
    expect(harness.outcomes[0]).toMatchObject({ status: 200, error: { code: 'ClientAbort' } });
  });
});

describe('clients that leave', () => {
  it('a client that half-closes while the handler is working gets only a few seconds', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] });
    try {
      await using harness = await startHttp1({ handler: () => {}, limits: { halfCloseTimeout: 5000 } });
      harness.client().send(get).end();
      await harness.until(() => harness.exchanges.length === 1);
      await settleSockets();
      vi.advanceTimersByTime(4000);
      expect(harness.outcomes).toEqual([]);
      vi.advanceTimersByTime(2000);
      expect(harness.outcomes).toMatchObject([{ status: 0, error: { code: 'ClientAbort' } }]);
    } finally {
      vi.useRealTimers();
    }
  });

  it('a half-closed client gets the whole of a response with a declared length, however long that takes', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] });
    try {
      const source = new PushBody(5);
      await using harness = await startHttp1({ handler: (exchange) => exchange.respond(head(200), source) });
      const client = harness.client().send(get).end();
      await client.untilReceived('\r\n\r\n');
      await settleSockets();
      vi.advanceTimersByTime(3_600_000);
      source.push(Buffer.from('whole'));
      source.end();
      expect(await client.untilEnd()).toMatch(/\r\n\r\nwhole$/);
    } finally {
      vi.useRealTimers();
    }
  });

  it('a half-closed client gets a stream as long as it progresses, and a stalled stream is aborted', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] });
    try {
      const source = new PushBody();
      await using harness = await startHttp1({ handler: (exchange) => exchange.respond(head(200), source) });
      const client = harness.client().send(get).end();
      await client.untilReceived('\r\n\r\n');
      await settleSockets();
      for (let n = 0; n < 20; n++) {
        source.push(Buffer.from(`event ${n};`));
        await client.untilReceived(`event ${n};`);
        vi.advanceTimersByTime(500);
      }
      expect(harness.outcomes).toEqual([]);
      vi.advanceTimersByTime(1_000);
      expect(harness.outcomes).toMatchObject([{ status: 200, error: { code: 'ClientAbort' } }]);
    } finally {
      vi.useRealTimers();
    }
  });

  it('client-abort: a reset is noticed while the handler is working', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const client = harness.client().send(get);
    await harness.until(() => harness.exchanges.length === 1);
    client.reset();
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.outcomes[0]).toMatchObject({ status: 0, error: { code: 'ClientAbort', source: 'downstream' } });
  });

  it('client-abort: a reset is noticed while an unread body waits', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const client = harness.client().send(post(10));
    await harness.until(() => harness.exchanges.length === 1);
    client.reset();
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.outcomes[0]?.error?.code).toBe('ClientAbort');
  });

  it('incomplete-body (9112 8): a body that ends early is never treated as complete', async () => {
    await using harness = await startHttp1();
    harness
      .client()
      .send(`${post(10)}abc`)
      .end();
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.bodies).toEqual(['error ClientAbort']);
    expect(harness.outcomes[0]?.error?.code).toBe('ClientAbort');
  });

  it('announces the close if a gRPC call is answered before its request has ended', async () => {
    await using harness = await startHttp1({
      handler(exchange) {
        exchange.body?.start({ chunk() {}, end() {}, error() {} });
        exchange.respond(head(200), null);
      },
    });
    const fields = 'Host: a\r\nContent-Type: application/grpc-web\r\nTransfer-Encoding: chunked';
    const client = harness.client().send(`POST / HTTP/1.1\r\n${fields}\r\n\r\n`);
    await client.untilReceived('\r\n\r\n');
    expect(client.received).toContain('Connection: close');
  });

  it('incomplete-body: half a chunk is never treated as complete', async () => {
    await using harness = await startHttp1();
    harness.client().send('POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab').end();
    await harness.until(() => harness.outcomes.length === 1);
    expect(harness.bodies).toEqual(['error ClientAbort']);
  });

  it('a client that half-closes after its request gets its response, and then the connection ends', async () => {
    await using harness = await startHttp1({ handler: () => {} });
    const client = harness.client().send(get).end();
    await harness.until(() => harness.exchanges.length === 1);
    await settleSockets();
    answer(harness.exchanges[0] as Exchange, 'still here');
    expect(await client.untilEnd()).toMatch(/Connection: close\r\n\r\nstill here$/);
  });

  it('a client that half-closes after pipelined requests gets all responses', async () => {
    await using harness = await startHttp1();
    const client = harness
      .client()
      .send(get + get + get)
      .end();
    expect((await client.untilEnd()).match(/HTTP\/1\.1 200/g)).toHaveLength(3);
  });

  it('a client that half-closes in the middle of a head is simply disconnected', async () => {
    await using harness = await startHttp1();
    expect(await harness.client().send('GET / HT').end().untilEnd()).toBe('');
    expect(harness.requests).toEqual([]);
  });
});

describe('unwanted bodies', () => {
  it('early-response (9112 9.3): a 413 reaches a client that keeps sending 10 MB', async () => {
    await using harness = await startHttp1({ handler: (exchange) => exchange.respond(head(413), null) });
    const client = harness.client().send(post(10 * 1024 * 1024));
    const block = Buffer.alloc(64 * 1024);
    for (let sent = 0; sent < 10 * 1024 * 1024; sent += block.length) client.send(block);
    expect(await client.untilEnd()).toMatch(/^HTTP\/1\.1 413 [^]*Connection: close\r\n\r\n$/);
    // The whole body is drained, so that no reset overtakes the response.
    client.end();
    await client.until(() => client.closed);
    expect(client.error).toBe('');
    expect(harness.outcomes).toMatchObject([{ status: 413, error: null }]);
  });

  it('a small body is drained, and the connection stays open', async () => {
    await using harness = await startHttp1({ handler: (exchange) => answer(exchange, 'x') });
    const client = harness.client().send(post(1000));
    await client.untilReceived('\r\n\r\nx');
    client.send('b'.repeat(1000)).send('GET /next HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
    expect((await client.untilEnd()).match(/HTTP\/1\.1 200/g)).toHaveLength(2);
    expect(harness.requests[1]).toBe('GET /next @a');
  });

  it('a small malformed body after an early response ends the connection, without a second response', async () => {
    await using harness = await startHttp1({ handler: (exchange) => answer(exchange, 'x') });
    const client = harness.client().send('POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n');
    expect((await client.untilEnd()).match(/HTTP\/1\.1/g)).toHaveLength(1);
  });

  it('a cancelled body is drained while the response is still open', async () => {
    await using harness = await startHttp1({
      handler(exchange) {
        exchange.body?.cancel(null);
      },
    });
    const client = harness.client().send(post(30_000) + 'b'.repeat(30_000));
    await harness.until(() => harness.exchanges.length === 1);
    await settleSockets();
    answer(harness.exchanges[0] as Exchange, 'x');
    await client.untilReceived('\r\n\r\nx');
    expect(client.received).not.toContain('Connection: close');
  });

  it("an error response that ends before its request is read aborts the body's reader", async () => {
    await using harness = await startHttp1({
      handler(exchange) {
        exchange.body?.start({
          chunk: () => {},
          end: () => {},
          error: (cause) => harness.bodies.push(`error ${cause.code}`),
        });
        exchange.respond(head(403), null);
      },
    });
    const client = harness.client().send(`${post(10)}abc`);
    await client.untilReceived('\r\n\r\n');
    await harness.until(() => harness.bodies.length === 1);
    expect(harness.bodies).toEqual(['error ClientAbort']);
    client.send(`defghij${get}`);
    await harness.until(() => harness.exchanges.length === 2);
  });
});

describe('back-pressure', () => {
  it('pipelining is bounded: requests beyond the open response stay in the socket', async () => {
    const sources: PushBody[] = [];
    await using harness = await startHttp1({
      handler(exchange) {
        const source = new PushBody();
        sources.push(source);
        exchange.respond(head(200), source);
      },
    });
    const client = harness.client();
    for (let i = 0; i < 2000; i++) client.send(get);
    await harness.until(() => harness.exchanges.length === 1);
    await settleSockets();
    expect(harness.requests).toHaveLength(1);
    sources[0]?.end();
    await harness.until(() => harness.exchanges.length === 2);
  });

  it('a slow reader of many small responses holds the parser back', async () => {
    const text = 'x'.repeat(10_000);
    let answered = 0;
    await using harness = await startHttp1({
      handler(exchange) {
        answered++;
        answer(exchange, text);
      },
    });
    const client = harness.client();
    client.socket.pause();
    const count = 5000;
    for (let i = 0; i < count; i++) client.send(get);
    await harness.until(() => answered > 0);
    let before = -1;
    while (before !== answered) {
      before = answered;
      await settleSockets();
    }
    expect(answered).toBeLessThan(count);
    client.socket.resume();
    await harness.until(() => answered === count);
  });
});
