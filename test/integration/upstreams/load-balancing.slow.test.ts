import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { type Answer, get } from '#test/support/clients/answers.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { portStep, reservePort, listen } from '#test/support/ports.ts';
import { answer, type RawConnection, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Load balancing from the object to what clients and servers see, with two proxies of two threads each.

let world: World;
let port = 0;
const rest = new AsyncDisposableStack();

beforeAll(async () => {
  port = await reservePort(2);
  world = rest.use(await startWorld({ manifests: {}, threads: 2, proxies: 2 }));
}, 60_000);

afterAll(() => rest.disposeAsync());

/** Responds with its name until a test replaces `act`. */
async function backend(name: string) {
  const behaviour = { act: (connection: RawConnection): void => connection.send(answer(name)) };
  const origin = rest.use(await startRawOrigin((connection) => connection.onRequest(() => behaviour.act(connection))));
  return Object.assign(behaviour, { origin, port: origin.port });
}

const serversOf = (...backends: { port: number }[]) =>
  backends.map((each) => ({ url: `http://127.0.0.1:${each.port}` }));
const site = (name: string, path: object) =>
  server(name, port, [], { rules: [{ host: `${name}.test`, paths: [path] }] });

/** Replaces the pool of the previous test. */
function serve(name: string, pool: object, kind = 'Proxy'): Promise<void> {
  const filters = [{ name: 'proxy', kind, pools: [pool] }];
  return world.write('pool.yaml', manifest(site(name, route('/', name)), pipeline(name, filters)));
}

const ask = (name: string, ...fields: string[]) => world.ask(port, get('/', `${name}.test`, ...fields));
const cookieOf = ({ headers }: Answer) => `Cookie: ${headers.get('set-cookie')?.[0]?.split(';')[0]}`;
const broken = (connection: RawConnection) => connection.send(answer('broken', 'HTTP/1.1 500 Broken'));
const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000 });
const states = async () => JSON.stringify(await world.proxy().runtime.states.collect());

/** The distinct bodies that both proxies return over many connections. */
async function bodies(name: string, ...fields: string[]): Promise<string[]> {
  const request = get('/', `${name}.test`, ...fields);
  const answers = await Promise.all(
    Array.from({ length: 24 }, (_, i) => world.ask(port + (i % 2) * portStep, request)),
  );
  return [...new Set(answers.map(({ body }) => body))].toSorted();
}

describe('hashing', () => {
  it('selects the servers that Easegress selects for `headerHash`', async () => {
    const servers = serversOf(await backend('0'), await backend('1'), await backend('2'));
    await serve('modulo', { servers, loadBalance: { policy: 'headerHash', headerHashKey: 'X-Cart' } });
    let chosen = '';
    for (let i = 1; i <= 9; i++) chosen += (await ask('modulo', `x-cart: cart-${i}`)).body;
    expect(chosen).toBe('120201212');
  });

  it.each([
    { policy: 'ipHash' },
    { policy: 'cookieHash' },
    { policy: 'consistentHash', hashKey: [{ source: 'host' }, { source: 'cookie', name: 'id' }] },
    { stickySession: { mode: 'CookieConsistentHash', appCookieName: 'id' } },
  ])('agrees in all threads and proxies with %j', async (loadBalance) => {
    await serve('hash', { servers: serversOf(await backend('a'), await backend('b')), loadBalance });
    expect(await bodies('hash', 'Cookie: id=7')).toEqual([expect.stringMatching(/^[ab]$/)]);
  });
});

it.each([false, true])(
  'keeps a session on its server, and moves it when that server dies (rebalance: %s)',
  async (rebalance) => {
    const all = await Promise.all(['0', '1', '2'].map(backend));
    const stickySession = { mode: 'DurationBased', lbCookieSameSite: 'None', lbCookieDomain: 'sticky.test', rebalance };
    await serve('sticky', { servers: serversOf(...all), loadBalance: { stickySession } });
    const first = await ask('sticky');
    expect(first.head).toMatch(
      /EG_SESSION=\w+; Max-Age=7200; Expires=.* GMT; Path=\/; Domain=sticky.test; SameSite=None; HttpOnly; Secure/,
    );
    expect(await bodies('sticky', cookieOf(first))).toEqual([first.body]);
    await all[Number(first.body)]?.origin.close();
    const moved = await ask('sticky', cookieOf(first));
    expect(moved.status).toBe(200);
    expect(await bodies('sticky', cookieOf(moved))).toEqual([moved.body]);
  },
);

describe('health checks', () => {
  it('take a server out of a `backendPool` and bring it back', async () => {
    const [a, b] = [await backend('a'), await backend('b')];
    const { act } = b;
    const backendPool = { servers: serversOf(a, b), healthCheck: { interval: '100ms' } };
    await world.write('pool.yaml', manifest(site('inline', { pathPrefix: '/', backendPool })));
    b.act = broken;
    await eventually(async () => expect(await bodies('inline')).toEqual(['a']));
    expect(await states()).toContain('health check failed: status 500');
    expect((await world.metrics()).join('\n')).toMatch(/^easegress_upstream_unhealthy_endpoints\{.*inline.*\} 1$/m);
    b.act = act;
    await eventually(async () => expect(await bodies('inline')).toEqual(['a', 'b']));
  });

  it('run once per proxy, and their result holds until the check is removed', async () => {
    const [a, b] = [await backend('a'), await backend('b')];
    const request = { uri: 'santé?x=1', headers: { Host: 'inner.test' }, username: 'u', password: 'p' };
    const healthCheck = { ...request, interval: '1h', timeout: '1m', match: { body: { value: 'a' } } };
    await serve('once', { servers: serversOf(a, b), healthCheck });
    await eventually(async () => expect(await bodies('once')).toEqual(['a']));
    await serve('once', { servers: serversOf(b, a), healthCheck });
    expect(await bodies('once')).toEqual(['a']);
    const checks = b.origin.requests.filter((text) => text.startsWith('GET /sant%C3%A9?x=1 '));
    expect(checks).toHaveLength(2);
    expect(checks[0]).toContain('Host: inner.test\r\n');
    expect(checks[0]).toContain('Authorization: Basic dTpw\r\n');
    await serve('once', { servers: serversOf(a, b) });
    expect(await bodies('once')).toEqual(['a', 'b']);
  });

  it('perform a handshake and close normally for a WebSocketProxy', async () => {
    const sockets = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    rest.defer(() => sockets.close());
    await once(sockets, 'listening');
    const closed = new Promise((resolve) => sockets.once('connection', (socket) => socket.on('close', resolve)));
    const servers = serversOf(sockets.address() as AddressInfo, await backend('plain'));
    await serve('sockets', { servers, healthCheck: { ws: { uri: '/ws' } } }, 'WebSocketProxy');
    expect(await closed).toBe(1000);
    await eventually(async () => expect(await states()).toContain('status 200'));
    await eventually(() =>
      expect(world.proxy().runtime.pools.all()[0]?.check?.checker.results).toEqual({ passed: 1, failed: 1 }),
    );
  });

  it('use grpc.health.v1 for a GRPCProxy', async () => {
    let status = 2;
    let asked = '';
    const grpc = createHttp2Server((request, response) => {
      request.once('data', (data: Buffer) => {
        asked = `${request.url} ${data.toString('latin1')}`;
        response.setHeader('content-type', 'application/grpc');
        response.addTrailers({ 'grpc-status': '0' });
        response.end(Buffer.of(0, 0, 0, 0, 2, 8, status));
      });
    });
    rest.defer(() => void grpc.close());
    await listen(grpc);
    const healthCheck = { interval: '100ms', grpc: { service: 'shop' } };
    await serve('calls', { servers: serversOf(grpc.address() as AddressInfo), healthCheck }, 'GRPCProxy');
    await eventually(async () => expect(await states()).toContain('not SERVING'));
    expect(asked).toBe('/grpc.health.v1.Health/Check \0\0\0\0\u0006\n\u0004shop');
    status = 1;
    await eventually(async () => expect(await states()).not.toContain('unhealthy'));
  });
});

describe('the sample', () => {
  async function serveSample(file: string) {
    const [a, b] = [await backend('a'), await backend('b')];
    const ports: Record<string, number> = { 8080: port, 9001: a.port, 9002: b.port };
    const text = readFileSync(new URL(`../../../config/samples/${file}`, import.meta.url), 'utf8')
      .replace('  port: 8080', '  address: 127.0.0.1\n$&')
      .replaceAll('.localhost', '.test');
    await world.write(
      'pool.yaml',
      text.replace(/8080|900[12]/g, (found) => String(ports[found])),
    );
    return b;
  }

  it('spreads new clients and pins known clients with sticky sessions', async () => {
    await serveSample('sticky-sessions.yaml');
    const first = await ask('sticky');
    expect(await bodies('sticky')).toEqual(['a', 'b']);
    expect(await bodies('sticky', cookieOf(first))).toEqual([first.body]);
  });

  it('detects a broken server with health checks before any client does', async () => {
    (await serveSample('health-checks.yaml')).act = broken;
    await eventually(async () => expect(await states()).toContain('unhealthy'));
    for (let i = 0; i < 8; i++) expect((await ask('health')).body).toBe('a');
  });
});

it('ejects a server in all threads, reports why, and keeps it ejected across a change', async () => {
  const [a, b] = [await backend('a'), await backend('b')];
  b.act = broken;
  const pool = { servers: serversOf(a, b), outlierDetection: { ejectionTime: '1h' } };
  await serve('eject', pool);
  for (let i = 0; i < 20; i++) await ask('eject');
  await eventually(async () => expect(await states()).toContain('5 consecutive 500 responses'));
  await serve('eject', { ...pool, timeout: '1m' });
  for (let i = 0; i < 20; i++) expect((await ask('eject')).body).toBe('a');
  expect(await world.metrics()).toContain('easegress_upstream_ejections_total{upstream="default/eject/proxy/main"} 1');
});

it.each([
  ['loadBalance.stickySession.appCookieName', { loadBalance: { stickySession: { mode: 'ApplicationBased' } } }],
  [
    'loadBalance.stickySession.lbCookieName',
    { loadBalance: { stickySession: { mode: 'DurationBased', lbCookieName: 'a;b' } } },
  ],
  ['outlierDetection', { outlierDetection: {} }],
  ['serviceScheme', { serviceScheme: 'https' }],
  ['loadBalance.slowStart', { loadBalance: { policy: 'ipHash', slowStart: '1m' } }],
  ['healthCheck.headers', { healthCheck: { headers: { a: 'b\r\nc: d' } } }],
  ['healthCheck.match.statusCodes', { healthCheck: { match: { statusCodes: [[299, 200]] } } }],
  ['healthCheck.match.body.value', { healthCheck: { match: { body: { type: 'regexp', value: '(' } } } }],
])('warns about a useless %s and keeps serving', async (field, pool) => {
  await serve('warned', { servers: serversOf(await backend('a')), ...pool });
  const expected = [{ code: 'PoolSettingIgnored', path: `spec.filters[0].pools[0].${field}` }];
  await eventually(() => expect(world.status('Pipeline warned').diagnostics).toMatchObject(expected));
  expect(await bodies('warned')).toEqual(['a']);
});

it('limits concurrent requests across all threads, and keeps the limit and health states correct when threads crash', async () => {
  allowLoggedError('data thread ended');
  const [a, b] = [await backend('a'), await backend('b')];
  const { act } = a;
  b.act = broken;
  const healthCheck = { interval: '1h', timeout: '1m' };
  await serve('full', { servers: serversOf(a, b), maxConcurrentRequests: 3, healthCheck });
  await a.origin.waitForRequests(2);
  await eventually(async () => expect(await states()).toContain('unhealthy'));
  a.act = () => {};
  const held = Promise.allSettled([ask('full'), ask('full'), ask('full')]);
  await a.origin.waitForRequests(5);
  for (let i = 0; i < 8; i++) expect((await ask('full')).status).toBe(503);
  expect(await states()).toContain('`maxConcurrentRequests` is 3; 8 refused so far');
  const { threads, pools } = world.proxy().runtime;
  const restarts = threads.restarts;
  threads.post({ type: 'crash' });
  await held;
  a.act = act;
  await eventually(() => expect([threads.restarts - restarts, threads.serving]).toEqual([2, 2]));
  expect(pools.all()[0]?.concurrency?.active).toBe(0);
  for (let i = 0; i < 8; i++) expect((await ask('full')).body).toBe('a');
}, 60_000);
