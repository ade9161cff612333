import { describe, expect, it } from 'vitest';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { answer, type RawConnection, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startThreadOrigin } from '#test/support/servers/thread-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody, textBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { UpstreamInstance } from './upstream-instance.ts';

/**
 * The first connection responds once and then calls `death` on the next request. Other connections respond normally.
 */
function dyingOrigin(death: (connection: RawConnection) => void): Promise<RawOrigin> {
  let connections = 0;
  return startRawOrigin((connection) => {
    const first = connections++ === 0;
    let requests = 0;
    connection.onRequest(() => {
      if (first && requests++ > 0) death(connection);
      else connection.send(answer('ok'));
    });
  });
}

function upstreamOf(upstreams: TestUpstreams, origin: RawOrigin, content = {}): UpstreamInstance {
  return upstreams.create(upstreamContentOf({ port: origin.port, content }));
}

describe('a keep-alive connection that the origin closes just as it is reused', () => {
  it.each(['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE'])('is replaced once for %s', async (method) => {
    await using origin = await dyingOrigin((connection) => connection.end());
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    const received = await ask(upstream, { method });
    expect([received.status, received.failure]).toEqual([200, null]);
    expect(origin.connections.length).toBe(2);
    expect(upstream.stats().active).toBe(0);
  });

  it('is replaced after a reset as well', async () => {
    await using origin = await dyingOrigin((connection) => connection.reset());
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    expect((await ask(upstream)).text).toBe('ok');
  });

  it('resends a buffered body with an idempotent method', async () => {
    await using origin = await dyingOrigin((connection) => connection.end());
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    const received = await ask(upstream, { method: 'PUT', body: textBody('hello') });
    expect(received.text).toBe('ok');
    expect(origin.requests.slice(1).map((request) => request.slice(-5))).toEqual(['hello', 'hello']);
  });

  it('continues with a body that was still arriving', async () => {
    let seen = 0;
    await using origin = await startRawOrigin((connection) => {
      const number = seen++;
      connection.onRequest((request) => {
        if (!request.startsWith('PUT') || number > 0) connection.send(answer('ok'));
      });
      if (number === 0) void connection.until((each) => each.received.endsWith('one')).then(() => connection.end());
    });
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    const body = new PushBody(6);
    const received = new Answer();
    upstream.send(makeRequest({ method: 'PUT', body }), received);
    body.push('one');
    await origin.waitForConnections(2);
    await origin.connections[1]?.until((each) => each.received.endsWith('one'));
    body.push('two');
    body.end();
    expect((await received.finished()).text).toBe('ok');
    expect(origin.requests.at(-1)).toMatch(/onetwo$/);
  });

  it('never resends a POST, so the origin sees it once', async () => {
    await using origin = await dyingOrigin((connection) => connection.end());
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    const received = await ask(upstream, { method: 'POST', body: textBody('hello') });
    expect([received.failure?.code, received.failure?.status]).toEqual(['UpstreamReset', 503]);
    expect(origin.requests.filter((request) => request.startsWith('POST')).length).toBe(1);
    expect(origin.connections.length).toBe(1);
  });

  it('is replaced for a POST of which no byte was sent', async () => {
    await using origin = await startThreadOrigin();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
    expect((await ask(upstream)).text).toBe('GET 1');
    origin.resetWhileThisThreadWaits();
    expect((await ask(upstream, { method: 'POST', body: textBody('hello') })).text).toBe('POST 2');
  });

  it('is replaced for a POST if the origin sent 408 before the request', async () => {
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send(answer('ok'))),
    );
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    // What is queued in this phase of the loop is written after the next reads.
    await new Promise((resolve) => setImmediate(resolve));
    origin.connections[0]?.end(answer('', 'HTTP/1.1 408 Request Timeout\r\nConnection: close'));
    const received = await ask(upstream, { method: 'POST', body: textBody('hello') });
    expect([received.status, received.text]).toEqual([200, 'ok']);
    expect(origin.requests).toHaveLength(2);
  });

  it('resends no body over 64 KiB', async () => {
    await using origin = await dyingOrigin((connection) => connection.end());
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    const received = await ask(upstream, { method: 'PUT', body: textBody('x'.repeat(65 * 1024)) });
    expect(received.failure?.code).toBe('UpstreamReset');
    expect(origin.connections.length).toBe(1);
  });

  it('is not replaced once a response has begun', async () => {
    await using origin = await dyingOrigin((connection) => connection.end('HTTP/1.1 200 OK\r\n'));
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    expect((await ask(upstream)).failure?.code).toBe('UpstreamProtocol');
    expect(origin.connections.length).toBe(1);
  });

  it('is not replaced twice: the second failure is the result', async () => {
    await using origin = await startRawOrigin((connection) => {
      let requests = 0;
      connection.onRequest(() => {
        if (origin.requests.length === 1 && requests++ === 0) connection.send(answer('ok'));
        else connection.end();
      });
    });
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    await ask(upstream);
    expect((await ask(upstream)).failure?.code).toBe('UpstreamReset');
    expect(origin.connections.length).toBe(2);
  });

  it('a reset on a fresh connection resends only read-only requests, once, to another server', async () => {
    await using dying = await startRawOrigin((connection) => connection.onRequest(() => connection.reset()));
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send(answer('ok'))),
    );
    using upstreams = new TestUpstreams();
    const servers = [{ port: dying.port }, { port: origin.port }];
    const ask2 = (method: string) => ask(upstreams.create(upstreamContentOf({ servers })), { method });
    expect((await ask2('GET')).text).toBe('ok');
    expect((await ask2('DELETE')).failure).not.toBeNull();
    expect((await ask2('POST')).failure).not.toBeNull();
    const both = upstreamContentOf({ servers: [{ port: dying.port }, { port: dying.port, path: '/b' }] });
    expect((await ask(upstreams.create(both))).failure).not.toBeNull();
    expect(dying.requests.length).toBeLessThanOrEqual(5);
  });

  it('a reset on a fresh connection is final at once', async () => {
    await using origin = await startRawOrigin((connection) => connection.onRequest(() => connection.reset()));
    using upstreams = new TestUpstreams();
    expect((await ask(upstreamOf(upstreams, origin))).failure?.code).toBe('UpstreamReset');
    expect(origin.connections.length).toBe(1);
  });
});

describe('the timeout of an attempt', () => {
  it('results in 504 when no head has arrived, and closes the connection', async () => {
    await using origin = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const received = new Answer();
    upstreamOf(upstreams, origin, { timeout: 1000 }).send(makeRequest(), received);
    await origin.waitForConnections(1);
    await origin.connections[0]?.until((each) => each.received !== '');
    upstreams.clock.advance(999);
    expect(received.over).toBe(false);
    upstreams.clock.advance(1);
    expect([received.failure?.code, received.failure?.status]).toEqual(['UpstreamTimeout', 504]);
    await origin.connections[0]?.until((each) => each.ended || each.closed);
  });

  it('closes connections that have been idle since before the attempt, because the node of their server may be gone', async () => {
    await using origin = await startRawOrigin((connection) => connection.onRequest(() => {}));
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin, { timeout: 1000 });
    const first = [ask(upstream), ask(upstream), ask(upstream)];
    await origin.waitForRequests(3);
    for (const connection of origin.connections) connection.send(answer('ok'));
    await Promise.all(first);
    upstreams.clock.advance(10);
    const lost = ask(upstream);
    const alive = ask(upstream);
    await origin.waitForRequests(5);
    upstreams.clock.advance(10);
    const used = origin.connections.filter(({ received }) => received.split('GET').length === 3);
    // One of the two connections responds, which shows that it is alive.
    used[0]?.send(answer('ok'));
    await Promise.race([lost, alive]);
    expect(upstream.stats()).toMatchObject({ open: 3, idle: 2 });
    upstreams.clock.advance(1000);
    const failures = (await Promise.all([lost, alive])).flatMap(({ failure }) => failure?.code ?? []);
    expect(failures).toEqual(['UpstreamTimeout']);
    expect(upstream.stats()).toMatchObject({ open: 1, idle: 1 });
  });

  it.each(['http1', 'http2'] as const)('counts from the last byte of the request: %s', async (protocol) => {
    await using raw = await startRawOrigin(() => {});
    await using http2 = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const received = new Answer();
    const body = new PushBody();
    const { port } = protocol === 'http1' ? raw : http2;
    const upstream = upstreams.create(upstreamContentOf({ port, content: { protocol, timeout: 1000 } }));
    upstream.send(makeRequest({ method: 'POST', body }), received);
    await body.until(({ sink }) => sink !== null);
    for (let i = 0; i < 10; i++) {
      body.push('more');
      upstreams.clock.advance(900);
    }
    body.end();
    upstreams.clock.advance(999);
    expect(received.over).toBe(false);
    upstreams.clock.advance(1);
    expect(received.failure?.code).toBe('UpstreamTimeout');
  });

  it('ends a request whose client stops sending', async () => {
    await using origin = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const received = new Answer();
    const body = new PushBody();
    upstreamOf(upstreams, origin, { timeout: 1000 }).send(makeRequest({ method: 'POST', body }), received);
    await body.until(({ sink }) => sink !== null);
    body.push('begun');
    upstreams.clock.advance(2000);
    expect([received.failure?.code, body.cancelled?.code]).toEqual(['UpstreamTimeout', 'UpstreamTimeout']);
  });

  it('ends with the head, so a slow body is not cut off', async () => {
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n')),
    );
    using upstreams = new TestUpstreams();
    const received = new Answer();
    upstreamOf(upstreams, origin, { timeout: 1000 }).send(makeRequest(), received);
    await received.until((each) => each.status === 200);
    upstreams.clock.advance(5000);
    origin.connections[0]?.send('ok');
    expect((await received.finished()).text).toBe('ok');
  });

  it('also applies while connecting, and connecting alone takes at most 10 s', async () => {
    using upstreams = new TestUpstreams();
    // TEST-NET-1 never responds (RFC 5737). Any other reaction of the machine's network is a failure to connect.
    const content = upstreamContentOf({ servers: [{ host: '192.0.2.1' }], content: { timeout: 1000 } });
    const first = ask(upstreams.create(content));
    upstreams.clock.advance(1000);
    expect((await first).failure?.code).toMatch(/UpstreamTimeout|ConnectFailed/);
    const second = ask(upstreams.create({ ...content, timeout: 0 }));
    upstreams.clock.advance(10_000);
    expect((await second).failure?.code).toMatch(/ConnectTimeout|ConnectFailed/);
  });
});

describe('a cancelled call', () => {
  it.each([0, 1])(
    'gets no more callbacks and leaves nothing behind, with %i idle connections beforehand',
    async (kept) => {
      let answering = true;
      await using origin = await startRawOrigin((connection) =>
        connection.onRequest(() => {
          if (answering) connection.send(answer('ok'));
        }),
      );
      using upstreams = new TestUpstreams();
      const upstream = upstreamOf(upstreams, origin);
      for (let i = 0; i < kept; i++) await ask(upstream);
      answering = false;
      const received = new Answer();
      const call = upstream.send(makeRequest(), received);
      await origin.waitForRequests(kept + 1);
      call.cancel(new ProxyError('ClientAbort', 'gone'));
      await origin.connections[0]?.until((each) => each.ended || each.closed);
      expect(received.over).toBe(false);
      expect(upstream.stats()).toEqual({ targets: 1, open: 0, idle: 0, active: 0 });
    },
  );

  it('opens no connection if it is cancelled before connecting', async () => {
    await using origin = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    const received = new Answer();
    upstream.send(makeRequest(), received).cancel(new ProxyError('ClientAbort', 'gone'));
    await new Promise((resolve) => setImmediate(resolve));
    expect([received.over, upstream.stats().active, upstream.stats().open]).toEqual([false, 0, 0]);
  });

  it('aborts the body at the origin if it is cancelled after the head', async () => {
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\npart')),
    );
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    const received = new Answer();
    const call = upstream.send(makeRequest(), received);
    await received.until((each) => each.text === 'part');
    call.cancel(new ProxyError('ClientAbort', 'gone'));
    await origin.connections[0]?.until((each) => each.ended || each.closed);
    expect([received.over, upstream.stats().active]).toEqual([false, 0]);
  });

  it('does no harm if it has already ended cleanly', async () => {
    await using origin = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send(answer('ok'))),
    );
    using upstreams = new TestUpstreams();
    const upstream = upstreamOf(upstreams, origin);
    const first = await ask(upstream);
    first.call?.cancel(new ProxyError('ClientAbort', 'late'));
    first.source?.cancel(null);
    await ask(upstream);
    expect(origin.connections.length).toBe(1);
  });
});

describe('a response that states that the request was not delivered', () => {
  const ofMesh = 'endpoints/ServiceMesh/shop/stock/main';

  it.each([
    [ofMesh, '503 Service Unavailable', '', 2],
    [ofMesh, '200 OK', '', 1],
    [ofMesh, '200 OK', 'done', 1],
    ['endpoints/shop/stock/http', '503 Service Unavailable', '', 1],
  ])('comes from %s with %s and the body %j, and %i servers get the POST', async (endpoints, status, text, count) => {
    const start = async (): Promise<RawOrigin> => {
      const origin: RawOrigin = await startRawOrigin((connection) =>
        connection.onRequest(() =>
          connection.send(answer(text, `HTTP/1.1 ${status}\r\nX-Mesh-Undelivered: 127.0.0.1:${origin.port}`)),
        ),
      );
      return origin;
    };
    await using first = await start();
    await using second = await start();
    using upstreams = new TestUpstreams();
    const servers = [first, second].map(({ port }) => ({ port }));
    const upstream = upstreams.create(upstreamContentOf({ servers, content: { endpoints } }));
    const received = await ask(upstream, { method: 'POST', body: textBody('pay') });
    expect(first.requests.length + second.requests.length).toBe(count);
    expect(received.headers?.has('x-mesh-undelivered')).toBe(false);
  });
});
