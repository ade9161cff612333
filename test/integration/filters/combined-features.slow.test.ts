// Cache, compression, sticky sessions, retries, a mirror and authentication on one route. Most cases are faults that users
// have reported for other gateways; titles name the report.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { text } from 'node:stream/consumers';
import { brotliDecompressSync, gunzipSync, gzipSync, zstdDecompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Answer, ask, get, KeptConnection, post } from '#test/support/clients/answers.ts';
import { cacheStatus } from '#test/support/gateway/cached-site.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

type Handler = (response: ServerResponse, count: number, request: IncomingMessage) => unknown;

const rest = new AsyncDisposableStack();
const pages = new Map<string, { handler: Handler; count: number }>();
const mirrored = new Map<string, string[]>();
const fresh = { 'Content-Type': 'text/plain', 'Cache-Control': 'max-age=600' };
const gzip = 'Accept-Encoding: gzip';
const upgrade = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13', 'Sec-WebSocket-Key: eA=='];
let port = 0;

async function listen(handle: (request: IncomingMessage, response: ServerResponse) => unknown) {
  const own = await reservePort();
  const origin = createServer((request, response) => void handle(request, response));
  origin.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    socket.on('error', () => socket.destroy()).pipe(socket);
  });
  await once(origin.listen(own, '127.0.0.1'), 'listening');
  rest.defer(() => origin.close().closeAllConnections());
  return { url: `http://127.0.0.1:${own}` };
}

function serve(request: IncomingMessage, response: ServerResponse): void {
  const found = pages.get(request.url ?? '');
  found?.handler(response, ++found.count, request);
}

beforeAll(async () => {
  const servers = [await listen(serve), await listen(serve)];
  const mirror = await listen(async (request, response) => {
    const body = await text(request).catch(() => 'aborted');
    mirrored.set(request.url ?? '', [...(mirrored.get(request.url ?? '') ?? []), body]);
    response.writeHead(500).end('mirror');
  });
  const login = await listen(({ headers }, response) => {
    const user = String(headers['x-user'] ?? '');
    response.writeHead(user === '' ? 401 : 200, { 'Set-Cookie': [`a=${user}`, `b=${user}`] }).end();
  });
  const stickySession = { mode: 'DurationBased', lbCookieName: 'route' };
  const proxy = (pool = {}) => ({
    name: 'proxy',
    kind: 'Proxy',
    compression: {},
    mirrorPool: { servers: [mirror], filter: { policy: 'random', permil: 1000 } },
    pools: [{ servers, memoryCache: {}, retryPolicy: 'again', loadBalance: { stickySession }, ...pool }],
  });
  const cors = { name: 'cors', kind: 'CORSAdaptor', allowedOrigins: ['https://a.example', 'https://b.example'] };
  const flows = {
    all: [cors, proxy()],
    plain: [proxy({ memoryCache: undefined })],
    keyed: [proxy({ loadBalance: { stickySession: { ...stickySession, rebalance: true } } })],
    login: [{ name: 'login', kind: 'ForwardAuth', ...login }, proxy()],
    limited: [cors, proxy({ rateLimiterPolicy: 'once' })],
    fused: [proxy({ circuitBreakerPolicy: 'fuse' })],
    single: [proxy({ maxConcurrentRequests: 1 })],
    replaced: [
      {
        name: 'replace',
        kind: 'BodyReplacer',
        contentTypes: ['text/plain'],
        replacements: [{ text: 'a', with: 'aa' }],
      },
      proxy(),
    ],
    patient: [cors, proxy({ idleTimeout: '1h' })],
    socket: [{ name: 'proxy', kind: 'WebSocketProxy', pools: [{ servers, idleTimeout: '0s' }] }],
  };
  const resilience = [
    { name: 'again', kind: 'Retry', maxAttempts: 2, waitDuration: '1ms', retryNonIdempotent: true },
    { name: 'once', kind: 'RateLimiter', limitForPeriod: 1, limitRefreshPeriod: '1000h' },
    { name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 2, minimumNumberOfCalls: 2 },
  ];
  port = await reservePort();
  const routes = Object.keys(flows).map((name) => route(`/${name}/`, name));
  const pipelines = Object.entries(flows).map(([name, filters]) => pipeline(name, filters, { resilience }));
  const manifests = { 'site.yaml': manifest(server('site', port, routes), ...pipelines) };
  rest.use(await startWorld({ manifests, via: 'in-process', threads: 0, flags: { 'tunnel-idle': '100ms' } }));
}, 60_000);

afterAll(() => rest.disposeAsync());

function page(name: string, handler: Handler = (response, count) => response.writeHead(200, fresh).end(`a${count}`)) {
  const path = `/${name}/${pages.size}`;
  pages.set(path, { handler, count: 0 });
  return { path, get: (...fields: string[]) => ask(port, get(path, 'a.test', ...fields)) };
}

function decoded({ headers, body }: Answer): string {
  const coding = headers.get('content-encoding')?.join() ?? '';
  const decode = { gzip: gunzipSync, br: brotliDecompressSync, zstd: zstdDecompressSync }[coding];
  return decode?.(Buffer.from(body, 'latin1')).toString() ?? body;
}

function cookiesOf({ headers }: Answer): string[] {
  return (headers.get('set-cookie') ?? []).map((line) => line.split(';')[0] ?? '');
}

async function overHttp2(path: string, method: string): Promise<IncomingHttpHeaders> {
  const session = connect(`http://127.0.0.1:${port}`);
  rest.defer(() => session.destroy());
  const stream = session.request({ ':path': path, ':method': method, 'accept-encoding': 'gzip' });
  const head = new Promise<IncomingHttpHeaders>((resolve) => stream.on('response', resolve));
  await text(stream);
  return head;
}

describe('a sticky cookie with its own name', () => {
  it.each(['all', 'keyed'])('does not prevent caching and is not stored (%s)', async (name) => {
    const shared = page(name);
    const hit = await shared.get(`Cookie: ${cookiesOf(await shared.get()).join()}`);
    expect([hit.body, cookiesOf(hit)]).toEqual(['a1', []]);
  });

  it('is treated as personal if its value comes from the application', async () => {
    const own = page('keyed');
    await own.get('Cookie: route=ada');
    expect((await own.get('Cookie: route=bob')).body).toBe('a2');
  });

  it('names the server that answered the retry (traefik#3975)', async () => {
    const flaky = page('all', (response, count, { socket }) =>
      response.writeHead(count === 1 ? 503 : 200).end(String(socket.localPort)),
    );
    const first = await flaky.get();
    expect([first.status, cookiesOf(first).length]).toEqual([200, 1]);
    for (let i = 0; i < 3; i++) expect((await flaky.get(`Cookie: ${cookiesOf(first).join()}`)).body).toBe(first.body);
  });

  it('is set by a WebSocket handshake (traefik#3343)', async () => {
    const answer = await page('all').get(...upgrade, gzip);
    expect([answer.status, cookiesOf(answer)]).toEqual([101, [expect.stringMatching(/^route=/)]]);
  });
});

describe('a cached page', () => {
  it.each([10, 100_000])('is compressed once per coding until it is replaced (%i lines)', async (lines) => {
    const content = Array.from({ length: lines }, (_, line) => line).join('\n');
    const popular = page('all', (response, count) => response.writeHead(200, fresh).end(content + count));
    for (const version of [1, 2]) {
      await popular.get('Cache-Control: no-cache');
      for (const coding of ['gzip', 'br', 'zstd']) {
        const hits = [await popular.get(`Accept-Encoding: ${coding}`), await popular.get(`Accept-Encoding: ${coding}`)];
        expect(hits.map((hit) => decoded(hit) === content + version)).toEqual([true, true]);
        // Only an already compressed body has a known length.
        expect(hits.map(({ headers }) => headers.has('content-length'))).toEqual([false, true]);
      }
    }
    expect((await popular.get(gzip, 'Range: bytes=0-2')).body).toBe('0\n1');
  });

  it('is transformed once for each client, then compressed (apisix#9226)', async () => {
    const changed = page('replaced');
    for (let i = 0; i < 3; i++) {
      const answer = await changed.get(gzip);
      expect([decoded(answer), answer.headers.get('content-encoding')]).toEqual(['aa1', ['gzip']]);
    }
  });

  it('only goes to clients that accept its coding if the server compressed it without Vary (kong#12796)', async () => {
    const packed = page('all', (response, _, { headers }) =>
      headers['accept-encoding'] === 'gzip'
        ? response.writeHead(200, { ...fresh, 'Content-Encoding': 'gzip' }).end(gzipSync('text'))
        : response.writeHead(200, fresh).end('text'),
    );
    await expect.poll(async () => cacheStatus(await packed.get(gzip))).toContain('hit');
    expect([(await packed.get()).body, decoded(await packed.get(gzip))]).toEqual(['text', 'text']);
  });

  it('has the CORS headers of each request (caddy-cache#51)', async () => {
    const api = page('all');
    for (const origin of ['https://a.example', 'https://b.example', 'https://a.example']) {
      expect((await api.get(`Origin: ${origin}`)).headers.get('access-control-allow-origin')).toEqual([origin]);
    }
  });

  it('answers HEAD over HTTP/2 with a valid length (cache-handler#112)', async () => {
    const { path } = page('all');
    for (const method of ['HEAD', 'HEAD', 'GET']) await overHttp2(path, method);
    expect(await overHttp2(path, 'HEAD')).toMatchObject({ ':status': 200, 'content-length': '2' });
  });

  it('is served stale in the coding of each client, also when the circuit opens (ledge#126)', async () => {
    const stale = { ...fresh, 'Cache-Control': 'max-age=1, stale-if-error=600', Age: 5 };
    const failing = page('fused', (response, count) =>
      count === 1 ? response.writeHead(200, stale).end('old') : response.writeHead(503).end(),
    );
    for (let i = 0; i < 3; i++)
      expect([decoded(await failing.get(gzip)), (await failing.get()).body]).toEqual(['old', 'old']);
    expect(pages.get(failing.path)?.count).toBe(3);
  });

  it('requires a login, and gives each user their own refreshed cookies (higress#3928)', async () => {
    const asset = page('login', (response, count) =>
      response.writeHead(200, { 'Cache-Control': 's-maxage=600' }).end(String(count)),
    );
    expect(cookiesOf(await asset.get('X-User: ada')).toSorted()).toEqual([
      'a=ada',
      'b=ada',
      expect.stringMatching(/^route=/),
    ]);
    const hit = await asset.get('X-User: bob');
    expect([hit.body, cookiesOf(hit), (await asset.get()).status]).toEqual(['1', ['a=bob', 'b=bob'], 401]);
  });

  it('does not use up the limit of its pool, whose 429 has CORS headers (emissary#2030)', async () => {
    const known = page('limited');
    expect([(await known.get()).body, (await known.get()).body]).toEqual(['a1', 'a1']);
    const { status, headers } = await page('limited').get('Origin: https://a.example');
    expect([status, headers.get('access-control-allow-origin')]).toEqual([429, ['https://a.example']]);
  });
});

describe('a compressed response', () => {
  it('follows its Early Hints, and is cached (traefik#9213)', async () => {
    const hinted = page('all', (response, count) => {
      response.writeEarlyHints({ link: '</a.css>; rel=preload' });
      response.writeHead(200, fresh).end(String(count));
    });
    await using client = new KeptConnection(port);
    const first = await client.ask(get(hinted.path, 'a.test', gzip));
    expect(client.raw.received).toMatch(/^HTTP\/1.1 103 /);
    expect([decoded(first), decoded(await hinted.get(gzip))]).toEqual(['1', '1']);
  });

  it('keeps status 302 over HTTP/2 (traefik#2351)', async () => {
    const { path } = page('all', (response) => response.writeHead(302, { ...fresh, Location: '/b' }).end('moved'));
    for (let i = 0; i < 3; i++)
      expect(await overHttp2(path, 'GET')).toMatchObject({
        ':status': 302,
        location: '/b',
        'content-encoding': 'gzip',
      });
  });

  it('is revalidated although the server only knows its strong ETag (hapi#3956)', async () => {
    const strict = page('plain', (response, _, { headers }) =>
      response.writeHead(headers['if-none-match'] === '"a"' ? 304 : 200, { ...fresh, ETag: '"a"' }).end('text'),
    );
    const etag = (await strict.get(gzip)).headers.get('etag')?.join();
    const { status, headers } = await strict.get(gzip, `If-None-Match: ${etag}`);
    expect([status, headers.get('etag')]).toEqual([304, [etag]]);
    expect((await strict.get(gzip, 'If-None-Match: W/"b"')).status).toBe(200);
  });
});

describe('a retried upload', () => {
  it.each([
    ['beside a failing mirror (traefik#12988)', 'all', []],
    ['with Expect, after a login (traefik#2899)', 'login', ['Expect: 100-continue', 'X-User: ada']],
    ['at a pool that takes one request at a time', 'single', []],
  ])('arrives intact and is mirrored once, %s', async (_, name, fields) => {
    const { path } = page(name, async (response, count, request) =>
      response.writeHead(count === 1 ? 503 : 200).end(await text(request)),
    );
    expect(await ask(port, post(path, 'order', ...fields))).toMatchObject({ status: 200, body: 'order' });
    await expect.poll(() => mirrored.get(path), { timeout: 20_000 }).toEqual(['order']);
  });

  it('may be empty and of unknown length (traefik#12079)', async () => {
    const { path } = page('all', (response, count) => response.writeHead(count === 1 ? 503 : 200).end());
    expect((await ask(port, `${get(path, 'a.test', 'Transfer-Encoding: chunked')}0\r\n\r\n`)).status).toBe(200);
  });
});

it.each(['patient', 'socket'])('`idleTimeout` keeps a WebSocket open beyond --tunnel-idle (%s)', async (name) => {
  await using kept = new KeptConnection(port);
  await using other = new KeptConnection(port);
  expect((await kept.ask(get(`/${name}/`, 'a.test', ...upgrade))).status).toBe(101);
  await other.ask(get('/all/', 'a.test', ...upgrade));
  await other.raw.until(({ received }) => received.includes('\u0088'));
  const before = kept.raw.received.indexOf('\r\n\r\n') + 4;
  kept.raw.send('\u0081\u0002hi');
  await kept.raw.until(({ received }) => received.length >= before + 4);
  expect(kept.raw.received.slice(before)).toBe('\u0081\u0002hi');
});
