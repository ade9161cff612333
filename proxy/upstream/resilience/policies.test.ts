import { describe, expect, it } from 'vitest';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { answer, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { BreakerPolicy } from './circuit-breaker.ts';

const breaker: BreakerPolicy = {
  window: 'calls',
  size: 2,
  minimum: 2,
  failureRate: 50,
  slowRate: 100,
  slowMs: 60_000,
  openMs: 60_000,
  trials: 1,
  trialMs: 0,
  codes: [],
};

function answering(text: string | null): Promise<RawOrigin> {
  return startRawOrigin((connection) =>
    connection.onRequest(() => {
      if (text !== null) connection.send(text);
    }),
  );
}

describe('the circuit breaker of an upstream', () => {
  it('refuses requests without contacting a server, and closes after a trial call', async () => {
    let text = answer('no', 'HTTP/1.1 503 Busy');
    await using origin = await startRawOrigin((connection) => connection.onRequest(() => connection.send(text)));
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { breaker } }));
    for (let i = 0; i < 2; i++) expect((await ask(upstream)).status).toBe(503);
    expect((await ask(upstream)).failure).toMatchObject({ code: 'CircuitOpen', status: 503 });
    expect(origin.requests.length).toBe(2);
    text = answer('yes');
    upstreams.clock.advance(60_000);
    for (let i = 0; i < 3; i++) expect((await ask(upstream)).text).toBe('yes');
  });

  it('counts a request with its retries once', async () => {
    await using origin = await answering(answer('no', 'HTTP/1.1 503 Busy'));
    using upstreams = new TestUpstreams();
    const retry = { attempts: 3, wait: 0, growth: 1, jitter: 0, codes: [] };
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { breaker, retry } }));
    for (const requests of [3, 6]) {
      const sent = new Answer();
      upstream.send(makeRequest(), sent);
      while (!sent.over) {
        await new Promise((resolve) => setImmediate(resolve));
        upstreams.clock.advance(0);
      }
      expect([sent.status, origin.requests.length]).toEqual([503, requests]);
    }
    expect((await ask(upstream)).failure?.code).toBe('CircuitOpen');
  });

  it.each([
    ['14', 'CircuitOpen'],
    ['5', undefined],
  ])('reacts to gRPC status %s in the head with %s', async (status, code) => {
    await using origin = await answering(answer('', `HTTP/1.1 200 OK\r\ngrpc-status: ${status}`));
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { breaker } }));
    for (let i = 0; i < 2; i++) expect((await ask(upstream)).status).toBe(200);
    expect((await ask(upstream)).failure?.code).toBe(code);
  });

  it('counts a request that a filter aborted, but not a request that its client aborted', async () => {
    await using origin = await answering(null);
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { breaker } }));
    for (let i = 1; i <= 4; i++) {
      const call = upstream.send(makeRequest(), new Answer());
      await origin.waitForRequests(i);
      call.cancel(new ProxyError('ClientAbort', 'gone'));
    }
    expect(origin.requests.length).toBe(4);
    for (let i = 5; i <= 6; i++) {
      const call = upstream.send(makeRequest(), new Answer());
      await origin.waitForRequests(i);
      call.cancel(new ProxyError('UpstreamTimeout', 'a filter has waited long enough'));
    }
    expect((await ask(upstream)).failure?.code).toBe('CircuitOpen');
  });
});

describe('a slow upload', () => {
  const touchy = { ...breaker, size: 1, minimum: 1, slowMs: 400 };

  it.each([{ timeout: 500 }, { timeLimit: 500 }])('does not open the circuit if it ends with %j', async (limit) => {
    await using origin = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { ...limit, breaker: touchy } }));
    const sent = new Answer();
    upstream.send(makeRequest({ method: 'POST', body: new PushBody(10) }), sent);
    await origin.waitForConnections(1);
    await origin.connections[0]?.until(({ received }) => received !== '');
    upstreams.clock.advance(2000);
    expect([sent.failure?.code, [...upstream.states()]]).toEqual(['UpstreamTimeout', []]);
  });

  it.each([
    [0, []],
    [400, [{ state: 'open' }]],
  ])('is rated by the %i ms that the server takes afterwards', async (ms, states) => {
    await using origin = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { breaker: touchy } }));
    const [body, sent] = [new PushBody(4), new Answer()];
    upstream.send(makeRequest({ method: 'POST', body }), sent);
    await origin.waitForConnections(1);
    const [connection] = origin.connections;
    await connection?.until(({ received }) => received !== '');
    upstreams.clock.advance(1000);
    body.push(Buffer.from('last'));
    body.end(null);
    await connection?.until(({ received }) => received.endsWith('last'));
    upstreams.clock.advance(ms);
    connection?.send(answer('yes'));
    await expect.poll(() => sent.status).toBe(200);
    expect([...upstream.states()]).toMatchObject(states);
  });
});

describe('the time limit of an upstream', () => {
  it('ends a request that has no response, which counts as a failure', async () => {
    await using origin = await answering(null);
    using upstreams = new TestUpstreams();
    const content = { timeLimit: 500, breaker: { ...breaker, size: 1, minimum: 1 } };
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content }));
    const asked = ask(upstream);
    await origin.waitForRequests(1);
    upstreams.clock.advance(500);
    expect((await asked).failure).toMatchObject({ code: 'UpstreamTimeout', status: 504 });
    expect((await ask(upstream)).failure?.code).toBe('CircuitOpen');
  });

  it('includes the time that a request has already waited, without blaming a server that had little time', async () => {
    await using origin = await answering(null);
    using upstreams = new TestUpstreams();
    const content = { timeLimit: 500, breaker: { ...breaker, size: 1, minimum: 1 } };
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content }));
    for (const count of [1, 2]) {
      const sent = new Answer();
      upstream.send(makeRequest(), sent, 400);
      await origin.waitForRequests(count);
      upstreams.clock.advance(100);
      expect(sent.failure?.code).toBe('UpstreamTimeout');
    }
  });

  it('does not affect a response that has begun', async () => {
    await using origin = await answering('HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nab');
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { timeLimit: 500 } }));
    const sent = new Answer();
    upstream.send(makeRequest(), sent);
    await sent.until(({ text }) => text === 'ab');
    upstreams.clock.advance(1000);
    origin.connections[0]?.send('cd');
    expect((await sent.finished()).text).toBe('abcd');
  });
});
