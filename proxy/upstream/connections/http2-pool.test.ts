import { createServer, type IncomingHttpHeaders } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { clock } from '#proxy/protocols/http/clock.ts';
import { uint32 } from '#proxy/protocols/http2/frame-reader.ts';
import { errorCode, flag, frameType, setting } from '#proxy/protocols/http2/frames.ts';
import { http2Limits } from '#proxy/protocols/http2/limits.ts';
import { startHttp1 } from '#test/support/harness/http1-harness.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import type { Fields, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody, textBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { listen } from '#test/support/ports.ts';

const ok: Fields = [[':status', '200']];

function http2(port: number, content: Partial<UpstreamContent> = {}): UpstreamContent {
  const whole = upstreamContentOf({ port, content });
  return { ...whole, servers: whole.servers.map((server) => ({ ...server, protocol: 'http2' as const })) };
}

describe('an upstream that speaks HTTP/2', () => {
  it('sends head, body and trailers, and gets them back', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const body = new PushBody();
    const headers = HeaderList.of(
      ['X-A', '1'],
      ['Connection', 'x-hop'],
      ['Proxy-Authorization', 'x'],
      ['Cookie', 'a=1; b=2'],
    );
    const asked = ask(
      upstreams.create(http2(origin.port)),
      makeRequest({ method: 'POST', target: '/p?q', headers, body }),
    );
    const peer = await origin.request(0, 1);
    expect(peer.heads.get(1)?.[0]).toMatchObject({ method: 'POST', path: '/p?q', authority: 'a.test' });
    expect(peer.heads.get(1)?.[0]?.headers.names).toEqual(['x-a', 'cookie', 'via']);
    body.push('one');
    body.end(HeaderList.of(['x-sum', '3']));
    await peer.untilDone(1);
    expect(peer.text(1)).toBe('one');
    expect(peer.heads.get(1)?.[1]?.headers.get('x-sum')).toBe('3');
    peer.headers(1, [[':status', '100']], 0).headers(
      1,
      [
        [':status', '103'],
        ['link', '</a>'],
      ],
      0,
    );
    peer.headers(1, [...ok, ['x-b', '2'], ['alt-svc', 'h3=":443"']], 0).data(1, 'two');
    peer.headers(1, [['grpc-status', '0']]);
    const answer = await asked;
    expect([answer.status, answer.text, answer.trailers?.get('grpc-status')]).toEqual([200, 'two', '0']);
    expect(answer.headers.names).toEqual(['x-b', 'Via', 'Server']);
    expect(answer.interim.map(([status]) => status)).toEqual([103]);
  });

  it('shares one connection among many requests, and opens another only when it is full', async () => {
    await using origin = await Http2Origin.start((peer) => peer.settings([[setting.maxConcurrentStreams, 3]]));
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const asked = Array.from({ length: 5 }, () => ask(upstream));
    const first = await origin.request(0, 5);
    const second = await origin.request(1, 3);
    expect(origin.connections).toHaveLength(2);
    expect(upstream.stats()).toMatchObject({ open: 2, idle: 0, active: 5 });
    for (const stream of [1, 3, 5]) first.headers(stream, ok);
    for (const stream of [1, 3]) second.headers(stream, ok);
    await Promise.all(asked);
    expect(upstream.stats()).toMatchObject({ open: 2, idle: 2, active: 0 });
    const again = ask(upstream);
    (await origin.request(0, 7)).headers(7, ok);
    expect((await again).status).toBe(200);
  });

  it('closes connections that are idle for 90 s, with GOAWAY', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const asked = ask(upstream);
    const peer = (await origin.request(0, 1)).headers(1, ok);
    await asked;
    upstreams.clock.advance(90_000);
    await peer.untilOver();
    expect([peer.goaway, upstream.stats().idle]).toEqual([0, 0]);
  });

  it('finishes processed requests after GOAWAY, and moves unprocessed requests to a fresh connection', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const warm = ask(upstream);
    const peer = (await origin.request(0, 1)).headers(1, ok);
    await warm;
    const seen = ask(upstream);
    const unseen = ask(upstream, makeRequest({ method: 'POST', body: textBody('x') }));
    await origin.request(0, 5);
    peer.frame(frameType.goaway, 0, 0, Buffer.from([0, 0, 0, 3, 0, 0, 0, 0]));
    const next = await origin.request(1, 1);
    expect(next.heads.get(1)?.[0]?.method).toBe('POST');
    next.headers(1, ok);
    peer.headers(3, ok);
    expect([(await seen).status, (await unseen).status]).toEqual([200, 200]);
    await peer.untilOver();
  });

  it.each([
    ['ends', (peer: Http2Peer) => peer.socket.end()],
    ['is closed', (peer: Http2Peer) => peer.socket.destroy()],
    ['is reset', (peer: Http2Peer) => peer.socket.resetAndDestroy()],
  ])('resends a POST that is in transit when an idle connection %s after GOAWAY', async (_, close) => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const warm = ask(upstream);
    const peer = (await origin.request(0, 1)).headers(1, ok);
    await warm;
    // The request has already been sent by the time this frame is read.
    peer.frame(frameType.goaway, 0, 0, Buffer.from([0, 0, 0, 1, 0, 0, 0, 0]));
    close(peer);
    const asked = ask(upstream, makeRequest({ method: 'POST', body: textBody('x') }));
    const next = await origin.request(1, 1);
    (await next.untilDone(1)).headers(1, ok);
    expect([(await asked).status, next.text(1)]).toEqual([200, 'x']);
  });

  it('resends a request on another connection after REFUSED_STREAM', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const warm = ask(upstream);
    const peer = (await origin.request(0, 1)).headers(1, ok);
    await warm;
    const asked = ask(upstream, makeRequest({ method: 'POST', body: textBody('x') }));
    (await origin.request(0, 3)).reset(3, errorCode.refusedStream);
    (await origin.request(1, 1)).headers(1, ok);
    expect((await asked).status).toBe(200);
    expect(peer.over).toBe(false);
  });

  it.each([
    ['REFUSED_STREAM', (peer: Http2Peer) => peer.reset(1, errorCode.refusedStream)],
    ['GOAWAY 0', (peer: Http2Peer) => peer.frame(frameType.goaway, 0, 0, Buffer.alloc(8))],
  ])('retries after %s on a new connection exactly once, with the body', async (_, refuse) => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const asked = ask(upstream, makeRequest({ method: 'POST', body: textBody('whole') }));
    refuse(await origin.request(0, 1));
    const second = await origin.request(1, 1);
    await second.untilDone(1);
    expect(second.text(1)).toBe('whole');
    refuse(second);
    expect((await asked).failure).toMatchObject({ code: 'UpstreamReset', status: 503 });
    expect(origin.connections).toHaveLength(2);
  });

  it('resets only the stream of a cancelled call', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const other = ask(upstream);
    const peer = await origin.request(0, 1);
    const call = upstream.send(makeRequest(), { inform() {}, head() {}, error() {} });
    await origin.request(0, 3);
    call.cancel(new ProxyError('ClientAbort', ''));
    await peer.until(() => peer.resetCode(3) === errorCode.cancel);
    peer.headers(1, ok);
    expect((await other).status).toBe(200);
    expect(upstream.stats().active).toBe(0);
  });

  it('limits resets per connection, so that the origin does not close it for other clients when clients hang up', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const other = ask(upstream, makeRequest({ method: 'POST' }));
    const first = await origin.request(0, 1);
    for (let i = 0; i < 150; i++) upstream.send(makeRequest(), new Answer()).cancel(new ProxyError('ClientAbort', ''));
    const next = ask(upstream);
    (await origin.request(1, 1)).headers(1, ok);
    first.headers(1, ok);
    expect([(await next).status, (await other).status]).toEqual([200, 200]);
    await first.untilOver();
    expect(first.frames.filter(({ type }) => type === frameType.rstStream)).toHaveLength(100);
  });

  it('applies backpressure to an origin whose response is not read, and reads the rest later', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    let source: { start(sink: unknown): void } | null = null;
    upstream.send(makeRequest(), { inform() {}, head: (_, body) => (source = body as never), error() {} });
    const peer = (await origin.request(0, 1)).headers(1, ok, 0);
    for (let i = 0; i < 16; i++) peer.data(1, Buffer.alloc(16_384, 'a'));
    peer.frame(frameType.ping, 0, 0, '12345678');
    await peer.until(() => peer.of(frameType.ping, 0).length === 1);
    expect(peer.of(frameType.windowUpdate, 1)).toEqual([]);
    let size = 0;
    (source as unknown as { start(sink: unknown): void }).start({
      chunk: (data: Buffer) => (size += data.length),
      end() {},
      error() {},
    });
    await peer.until(() => peer.of(frameType.windowUpdate, 1).length > 0);
    expect(size).toBe(16 * 16_384);
  });

  it('counts clients that do not read their responses, and does not let them block other clients of the connection', async () => {
    const size = 250_000;
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const before = memoryBudget.bodies;
    const client = { over: false, bytes: 0, addBody: (bytes: number) => void (client.bytes += bytes) };
    const slow = Array.from({ length: 6 }, () => Object.assign(new Answer(false), { account: client }));
    for (const answer of slow) upstream.send(makeRequest(), answer);
    const peer = await origin.request(0, 11);
    for (const answer of slow) {
      const stream = 1 + 2 * slow.indexOf(answer);
      peer.headers(stream, ok, 0);
      for (let sent = 0; sent < size; sent += 10_000) peer.data(stream, Buffer.alloc(10_000), sent + 10_000 === size);
    }
    peer.frame(frameType.ping, 0, 0, '12345678');
    await peer.until(() => peer.of(frameType.ping, 0).length === 1);
    const opened = (): number =>
      peer.of(frameType.windowUpdate, 0).reduce((sum, { payload }) => sum + uint32(payload, 0), 65_535);
    expect(opened() - slow.length * size).toBeGreaterThan(500_000);
    expect([client.bytes, memoryBudget.bodies - before]).toEqual([slow.length * size, slow.length * size]);
    for (const answer of slow.slice(1)) answer.source?.start(answer);
    slow[0]?.source?.cancel(null);
    expect(slow.map(({ text }) => text.length)).toEqual([0, ...Array.from({ length: 5 }, () => size)]);
    expect([client.bytes, memoryBudget.bodies - before]).toEqual([0, 0]);
    peer.frame(frameType.ping, 0, 0, '12345678');
    await peer.until(() => peer.of(frameType.ping, 0).length === 2);
    expect(opened() - slow.length * size).toBeLessThanOrEqual(http2Limits.connectionWindow);
  });

  it('does not let a body that the origin does not read block other clients for long', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const stuck = new PushBody();
    upstream.send(makeRequest({ method: 'POST', body: stuck }), new Answer());
    const peer = await origin.request(0, 1);
    stuck.push(Buffer.alloc(70_000));
    await peer.until(() => peer.text(1).length === 65_535);
    // Advances the clock as its interval timer would.
    clock.now += 1000;
    const asked = ask(upstream, makeRequest({ method: 'POST', body: textBody('x') }));
    const other = await origin.request(1, 1);
    (await other.untilDone(1)).headers(1, ok);
    expect((await asked).status).toBe(200);
    peer.window(0, 100_000);
    peer.frame(frameType.ping, 0, 0, '12345678');
    await peer.until(() => peer.of(frameType.ping, 0).length === 1);
    void ask(upstream);
    await origin.request(0, 3);
  });

  it('uses another connection while one is silent, and the same connection once it responds', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const warm = ask(upstream);
    const peer = (await origin.request(0, 1)).headers(1, ok);
    await warm;
    const slow = ask(upstream);
    await origin.request(0, 3);
    clock.now += 5001;
    const asked = ask(upstream);
    (await origin.request(1, 1)).headers(1, ok);
    expect((await asked).status).toBe(200);
    peer.headers(3, ok);
    expect((await slow).status).toBe(200);
    void ask(upstream);
    await origin.request(0, 5);
  });

  it('closes a silent connection when its last request times out', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port, { timeout: 6000 }));
    const warm = ask(upstream);
    const peer = (await origin.request(0, 1)).headers(1, ok);
    await warm;
    const asked = ask(upstream);
    await origin.request(0, 3);
    clock.now += 5001;
    upstreams.clock.advance(6000);
    expect((await asked).failure?.code).toBe('UpstreamTimeout');
    await peer.untilOver();
    expect(upstream.stats().idle).toBe(0);
  });

  it('sends a body no faster than the windows of the origin allow', async () => {
    await using origin = await Http2Origin.start((peer) => peer.settings([[setting.initialWindowSize, 10]]));
    using upstreams = new TestUpstreams();
    const body = new PushBody();
    const asked = ask(upstreams.create(http2(origin.port)), makeRequest({ method: 'POST', body }));
    const peer = await origin.request(0, 1);
    body.push(Buffer.alloc(100_000, 'b'));
    await peer.until(() => peer.text(1).length === 10);
    expect(body.paused).toBe(true);
    peer.window(1, 200_000).window(0, 200_000);
    await peer.until(() => peer.text(1).length === 100_000);
    await body.until((each) => !each.paused);
    body.end();
    await peer.untilDone(1);
    peer.headers(1, ok);
    expect((await asked).status).toBe(200);
  });

  it('stops sending a request when the response arrives early', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const body = new PushBody();
    const asked = ask(upstreams.create(http2(origin.port)), makeRequest({ method: 'POST', body }));
    const peer = await origin.request(0, 1);
    body.push('x');
    peer.headers(1, [[':status', '413']]);
    expect((await asked).status).toBe(413);
    await peer.until(() => peer.resetCode(1) !== -1);
    expect([peer.resetCode(1), body.cancelled]).toEqual([errorCode.noError, null]);
  });

  const hostile: [string, (peer: Http2Peer) => void, string][] = [
    ['a connection-specific field', (peer) => peer.headers(1, [...ok, ['connection', 'x']]), 'UpstreamProtocol'],
    ['no :status', (peer) => peer.headers(1, [['x', '1']]), 'UpstreamProtocol'],
    [':status that is no number', (peer) => peer.headers(1, [[':status', '2x0']]), 'UpstreamProtocol'],
    ['101', (peer) => peer.headers(1, [[':status', '101']], 0), 'UpstreamProtocol'],
    [
      'interim answers without end',
      (peer) => {
        for (let i = 0; i < 20; i++) peer.headers(1, [[':status', '102']], 0);
      },
      'UpstreamProtocol',
    ],
    ['an interim answer that ends the stream', (peer) => peer.headers(1, [[':status', '103']]), 'UpstreamProtocol'],
    ['DATA before a head', (peer) => peer.data(1, 'x'), 'UpstreamProtocol'],
    ['content-length without DATA', (peer) => peer.headers(1, [...ok, ['content-length', '5']]), 'UpstreamProtocol'],
    [
      'PUSH_PROMISE',
      (peer) => peer.frame(frameType.pushPromise, flag.endHeaders, 1, Buffer.of(0, 0, 0, 2)),
      'UpstreamProtocol',
    ],
    ['HEADERS on a stream that nobody opened', (peer) => peer.headers(7, ok), 'UpstreamProtocol'],
    ['a stream of its own', (peer) => peer.headers(2, ok), 'UpstreamProtocol'],
    ['a window of 0', (peer) => peer.window(0, 0), 'UpstreamProtocol'],
    ['ENABLE_PUSH', (peer) => peer.settings([[setting.enablePush, 1]]), 'UpstreamProtocol'],
    [
      'a block that cannot be decoded',
      (peer) => peer.frame(frameType.headers, 5, 1, Buffer.of(0x80)),
      'UpstreamProtocol',
    ],
    [
      'a head of 10 MB',
      (peer) => {
        peer.frame(frameType.headers, 0, 1, '');
        for (let i = 0; i < 640; i++) peer.frame(frameType.continuation, 0, 1, Buffer.alloc(16_384));
      },
      'UpstreamProtocol',
    ],
    [
      'a field list over the limit',
      (peer) => peer.headers(1, [...ok, ...Array.from({ length: 1001 }, (_, i): [string, string] => [`x-${i}`, ''])]),
      'UpstreamProtocol',
    ],
    ['a reset', (peer) => peer.reset(1, errorCode.internalError), 'UpstreamReset'],
    ['its end', (peer) => peer.socket.end(), 'UpstreamReset'],
  ];
  it.each(hostile)('fails the call on %s from the origin, and serves the next call', async (_, act, code) => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const asked = ask(upstream, makeRequest({ method: 'POST' }));
    act(await origin.request(0, 1));
    const answer = await asked;
    expect(answer.failure?.code).toBe(code);
    const next = ask(upstream);
    let served = false;
    const serve = (peer: Http2Peer): void => {
      const stream = [...peer.heads.keys()].find((id) => peer.heads.get(id)?.[0]?.method === 'GET');
      if (stream === undefined || served) return;
      served = true;
      peer.headers(stream, ok);
    };
    const timer = setInterval(() => origin.connections.forEach(serve), 5);
    expect((await next).status).toBe(200);
    clearInterval(timer);
    expect(upstream.stats().active).toBe(0);
  });

  it.each([
    [
      'DATA beyond content-length',
      (peer: Http2Peer) => peer.headers(1, [...ok, ['content-length', '2']], 0).data(1, 'abc', true),
    ],
    [
      'less DATA than content-length',
      (peer: Http2Peer) => peer.headers(1, [...ok, ['content-length', '4']], 0).data(1, 'abc', true),
    ],
    ['a reset in the middle', (peer: Http2Peer) => peer.headers(1, ok, 0).data(1, 'abc').reset(1)],
    [
      'DATA beyond its window',
      (peer: Http2Peer) => {
        peer.headers(1, ok, 0);
        for (let i = 0; i < 100; i++) peer.data(1, Buffer.alloc(16_384));
      },
    ],
  ])('fails the body on %s', async (title, act) => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    if (title.includes('window')) {
      const failed = new Promise<string>((resolve) => {
        upstream.send(makeRequest(), {
          inform() {},
          head: (_, body) => {
            body?.pause();
            body?.start({ chunk() {}, end: () => resolve('end'), error: (cause) => resolve(cause.code) });
          },
          error: (cause) => resolve(cause.code),
        });
      });
      act(await origin.request(0, 1));
      expect(await failed).toBe('UpstreamProtocol');
      return;
    }
    const asked = ask(upstream);
    act(await origin.request(0, 1));
    expect((await asked).bodyError?.code).toMatch(/^Upstream/);
  });

  it('treats an origin that does not speak HTTP/2 as a failed connection', async () => {
    await using origin = await Http2Origin.start((peer) =>
      peer.raw('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n'),
    );
    using upstreams = new TestUpstreams();
    const answer = await ask(upstreams.create(http2(origin.port)));
    expect(answer.failure?.code).toBe('UpstreamProtocol');
  });

  it('gives HEAD, 204 and 304 no body, even if the stream ends with an empty DATA frame', async () => {
    await using origin = await Http2Origin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(http2(origin.port));
    const asked = ask(upstream, makeRequest({ method: 'HEAD' }));
    const peer = await origin.request(0, 1);
    peer.headers(1, [...ok, ['content-length', '1000']], 0).data(1, '', true);
    const answer = await asked;
    expect([answer.status, answer.source, answer.headers.get('content-length')]).toEqual([200, null, '1000']);
    const other = ask(upstream);
    (await origin.request(0, 3)).headers(3, [
      [':status', '304'],
      ['content-length', '5'],
    ]);
    expect((await other).status).toBe(304);
  });

  it('understands node:http2 and our own server', async () => {
    const seen: IncomingHttpHeaders[] = [];
    const server = createServer((request, response) => {
      seen.push(request.headers);
      response.setHeader('x-node', '1');
      request.pipe(response);
    });
    await listen(server);
    await using harness = await startHttp1();
    using upstreams = new TestUpstreams();
    const text = 'long '.repeat(60_000);
    for (const port of [(server.address() as AddressInfo).port, harness.listener.port]) {
      const upstream = upstreams.create(http2(port));
      const asked = [1, 2, 3].map(() => ask(upstream, makeRequest({ method: 'POST', body: textBody(text) })));
      for (const answer of await Promise.all(asked)) expect([answer.status, answer.text === text]).toEqual([200, true]);
      upstream.dispose();
    }
    expect(seen[0]).toMatchObject({ te: 'trailers', 'content-length': String(text.length), via: '1.1 easegress' });
    await new Promise<void>((resolve) => server.close(() => resolve()));
  });
});
