import { describe, expect, it } from 'vitest';
import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { answer, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody, textBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { UpstreamInstance } from '../upstream-instance.ts';

type State = 'ready' | 'ends' | 'gone';

function endpoints(pods: readonly [port: number, state?: State][]): EndpointsContent {
  const addresses = pods.map(([port, state = 'ready']) => ({
    ip: '127.0.0.1',
    port,
    ready: state === 'ready',
    terminating: state === 'ends',
  }));
  return { scheme: 'http', addresses };
}

function create(upstreams: TestUpstreams, content: Partial<UpstreamContent> = {}): UpstreamInstance {
  return upstreams.create(upstreamContentOf({ content: { endpoints: 'e', ...content } }));
}

const silent = (): Promise<RawOrigin> => startRawOrigin((connection) => connection.onRequest(() => {}));
const answering = (text: string): Promise<RawOrigin> =>
  startRawOrigin((connection) => connection.onRequest(() => connection.send(answer(text))));
const outcome = ({ failure, text }: Answer): string => failure?.code ?? text;

describe('a request in flight to an endpoint that is withdrawn', () => {
  it.each<[string, string | null, string]>([
    ['GET', null, 'b'],
    ['DELETE', null, 'b'],
    ['POST', null, 'UpstreamTimeout'],
    ['POST', 'x', 'UpstreamTimeout'],
  ])('%s with body %j: gets %s when nothing arrives for 30 s', async (method, text, expected) => {
    await using a = await silent();
    await using b = await answering('b');
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = new Answer();
    upstream.send(makeRequest({ method, body: text === null ? null : textBody(text) }), received);
    await a.waitForRequests(1);
    upstreams.clock.advance(600_000);
    upstream.setEndpoints(endpoints([[a.port, 'gone'], [b.port]]));
    upstreams.clock.advance(29_999);
    expect(received.over).toBe(false);
    upstreams.clock.advance(1);
    expect(outcome(await received.finished())).toBe(expected);
    expect([a.requests.length, upstream.stats().active]).toEqual([1, 0]);
  });

  it.each([
    ['GET', 'b'],
    ['POST', 'UpstreamTimeout'],
  ])('reaches its own timeout first: a %s gets %s', async (method, expected) => {
    await using a = await silent();
    await using b = await silent();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams, { timeout: 1000 });
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = new Answer();
    upstream.send(makeRequest({ method }), received);
    await a.waitForRequests(1);
    upstreams.clock.advance(900);
    upstream.setEndpoints(endpoints([[b.port]]));
    upstreams.clock.advance(100);
    if (method === 'GET') {
      await b.waitForRequests(1);
      upstreams.clock.advance(999);
      b.connections[0]?.send(answer('b'));
    }
    expect(outcome(await received.finished())).toBe(expected);
    expect(upstream.stats().active).toBe(0);
  });

  it('gets 504 when it times out a second time', async () => {
    await using a = await silent();
    await using b = await silent();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams, { timeout: 1000 });
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = ask(upstream);
    await a.waitForRequests(1);
    upstream.setEndpoints(endpoints([[b.port]]));
    upstreams.clock.advance(1000);
    await b.waitForRequests(1);
    upstreams.clock.advance(1000);
    expect(outcome(await received)).toBe('UpstreamTimeout');
  });

  it('gets 504 when there is no other endpoint, and is not sent twice', async () => {
    await using a = await silent();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = ask(upstream);
    await a.waitForRequests(1);
    upstream.setEndpoints(endpoints([]));
    upstreams.clock.advance(30_000);
    expect((await received).failure).toMatchObject({ status: 504, code: 'UpstreamTimeout' });
    expect([a.requests.length, a.connections.length]).toEqual([1, 1]);
  });

  it('may take any time while its Pod is terminating but serving, and 30 s more', async () => {
    await using a = await silent();
    await using b = await answering('b');
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port], [b.port]]));
    const received = new Answer();
    upstream.send(makeRequest(), received);
    await a.waitForRequests(1);
    upstream.setEndpoints(endpoints([[a.port, 'ends'], [b.port]]));
    upstreams.clock.advance(600_000);
    upstream.setEndpoints(endpoints([[b.port]]));
    upstreams.clock.advance(29_999);
    a.connections[0]?.send(answer('a'));
    expect(outcome(await received.finished())).toBe('a');
  });

  it('loses that time limit when the endpoint comes back', async () => {
    await using a = await silent();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = new Answer();
    upstream.send(makeRequest(), received);
    await a.waitForRequests(1);
    upstream.setEndpoints(endpoints([[a.port, 'gone']]));
    upstreams.clock.advance(29_000);
    upstream.setEndpoints(endpoints([[a.port]]));
    upstreams.clock.advance(600_000);
    a.connections[0]?.send(answer('a'));
    expect(outcome(await received.finished())).toBe('a');
  });

  it('continues for as long as its body or interim responses make progress', async () => {
    await using a = await silent();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = new Answer();
    const body = new PushBody();
    upstream.send(makeRequest({ method: 'POST', body }), received);
    await a.waitForConnections(1);
    await body.until(({ sink }) => sink !== null);
    upstream.setEndpoints(endpoints([]));
    for (let i = 0; i < 5; i++) {
      body.push('more');
      upstreams.clock.advance(25_000);
    }
    body.end();
    await a.waitForRequests(1);
    for (let i = 1; i < 5; i++) {
      a.connections[0]?.send('HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n');
      await received.until(({ interim }) => interim.length === i);
      upstreams.clock.advance(25_000);
    }
    expect(received.over).toBe(false);
    upstreams.clock.advance(15_000);
    expect(outcome(await received.finished())).toBe('UpstreamTimeout');
  });

  it('continues once its response has begun', async () => {
    await using a = await startRawOrigin((connection) =>
      connection.onRequest(() => connection.send('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n')),
    );
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = new Answer();
    upstream.send(makeRequest(), received);
    await received.until(({ status }) => status === 200);
    upstream.setEndpoints(endpoints([]));
    upstreams.clock.advance(600_000);
    a.connections[0]?.send('ok');
    expect(outcome(await received.finished())).toBe('ok');
  });

  it('keeps the time limit across a new version of the upstream, and goes to the current endpoints', async () => {
    await using a = await silent();
    await using b = await silent();
    await using c = await answering('c');
    using upstreams = new TestUpstreams();
    const first = create(upstreams);
    first.setEndpoints(endpoints([[a.port], [b.port]]));
    const received = ask(first);
    await a.waitForRequests(1);
    const second = create(upstreams, { setUpstreamHost: true });
    const retired = first.retiredCopy();
    second.inherit(first);
    first.dispose();
    for (const version of [retired, second]) version.setEndpoints(endpoints([[c.port]]));
    upstreams.clock.advance(30_000);
    expect(outcome(await received)).toBe('c');
    expect(b.connections.length).toBe(0);
  });

  it('gets no time limit merely because the endpoints are no longer needed', async () => {
    await using a = await silent();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port]]));
    const received = new Answer();
    upstream.send(makeRequest(), received);
    await a.waitForRequests(1);
    upstream.setEndpoints(null);
    upstream.dispose();
    upstreams.clock.advance(600_000);
    a.connections[0]?.send(answer('a'));
    expect(outcome(await received.finished())).toBe('a');
  });

  it('times out alone in HTTP/2, while responses that have begun on the same connection continue', async () => {
    await using a = await Http2Origin.start();
    await using b = await answering('b');
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints({ ...endpoints([[a.port]]), protocol: 'http2' });
    const [begun, waiting] = [new Answer(), new Answer()];
    for (const received of [begun, waiting]) upstream.send(makeRequest(), received);
    const peer = await a.request(0, 3);
    peer.headers(1, [[':status', '200']], 0);
    await begun.until(({ status }) => status === 200);
    upstream.setEndpoints(endpoints([[b.port]]));
    upstreams.clock.advance(30_000);
    expect(outcome(await waiting.finished())).toBe('b');
    peer.data(1, 'ok', true);
    expect(outcome(await begun.finished())).toBe('ok');
  });
});

describe('a connection attempt to an endpoint', () => {
  it.each(['GET', 'POST'])(
    'ends when the endpoint is withdrawn, and the %s goes to another endpoint',
    async (method) => {
      await using dead = await startDeafPort();
      await using b = await answering('b');
      using upstreams = new TestUpstreams();
      const upstream = create(upstreams);
      upstream.setEndpoints(endpoints([[dead.port]]));
      const received = ask(upstream, { method, body: method === 'POST' ? textBody('x') : null });
      await new Promise((resolve) => setImmediate(resolve));
      upstream.setEndpoints(endpoints([[dead.port, 'gone'], [b.port]]));
      expect(outcome(await received)).toBe('b');
    },
  );

  it('ends with 503 when there is no other endpoint', async () => {
    await using dead = await startDeafPort();
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[dead.port]]));
    const received = ask(upstream);
    upstream.setEndpoints(endpoints([]));
    expect((await received).failure).toMatchObject({ status: 503, code: 'ConnectFailed' });
    expect(upstream.stats()).toMatchObject({ active: 0, open: 0 });
  });
});

describe('a request that is resent', () => {
  it('goes to another Pod, because the Pod whose connection died may no longer respond', async () => {
    await using a = await startRawOrigin((connection) => {
      let requests = 0;
      connection.onRequest(() => (requests++ === 0 ? connection.send(answer('a')) : connection.reset()));
    });
    await using b = await answering('b');
    using upstreams = new TestUpstreams();
    const upstream = create(upstreams);
    upstream.setEndpoints(endpoints([[a.port], [b.port]]));
    expect([outcome(await ask(upstream)), outcome(await ask(upstream))]).toEqual(['a', 'b']);
    expect(outcome(await ask(upstream))).toBe('b');
    expect(a.connections.length).toBe(1);
  });
});
