// Standby backends with real requests: when they serve, what never moves to them, and who is told.

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { WebSocket } from 'ws';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { explainCommand } from '#operator/commands/explain/explain.ts';
import { statusCommand } from '#operator/commands/status/status.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { get } from '#test/support/clients/answers.ts';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { EchoClient, EchoServer } from '#test/support/servers/grpc-echo.ts';

const rest = new AsyncDisposableStack();
const ports = { main: 0, spare: 0, closed: 0, pipelines: 0 };
const at = (port: number) => [{ url: `http://127.0.0.1:${port}` }];
let gateway: NginxWorld;

beforeAll(async () => {
  ports.main = rest.use(await startEchoUpstream('main')).port;
  ports.spare = rest.use(await startEchoUpstream('spare')).port;
  ports.closed = await reservePort();
  ports.pipelines = await reservePort();
  gateway = rest.use(await startNginxWorld([], {}, { 'nginx-metrics': 'true' }));
});
afterAll(() => rest.disposeAsync());

describe('the standby of a Service', () => {
  const hosts = ['plain', 'nginx', 'one'];
  const outcomes = () => Promise.all(hosts.map((host) => gateway.outcome(host, '/')));
  const allBy = (name: string) => hosts.map(() => `${name} /`);
  const terminating = { ready: false, serving: true, terminating: true };

  /** Gives a Service one Pod with these conditions, or none. */
  function setPod(name: 'main' | 'spare', conditions: Mapping | null): Promise<void> {
    const [own = {}, slice] = service(name, ports[name]);
    const endpoints = conditions === null ? [] : [{ addresses: ['127.0.0.1'], conditions }];
    return gateway.world.write(`${name}.yaml`, manifest(own, { ...slice, endpoints }));
  }

  /** Endpoints are not acknowledged, so a change of them is only known to have arrived by its effect. */
  const expectAllBy = (name: string) => expect.poll(outcomes, { interval: 10 }).toEqual(allBy(name));

  const command = async (run: Parameters<typeof runCommand>[0], ...argv: string[]) =>
    (await runCommand(run, [...argv, '--debug', `127.0.0.1:${gateway.world.debugPorts[0]}`])).out;

  beforeAll(async () => {
    await setPod('main', { ready: true });
    await setPod('spare', { ready: true });
    const objects = [
      ingress('plain', { rules: [hostRule('plain', { '/': 'main' })] }),
      nginxIngress('nginx', {}, { paths: { '/': 'main' } }),
      nginxIngress('rewritten', { 'rewrite-target': '/b' }, { paths: { '/a': 'main' } }),
      edgeGateway(gateway.http),
      edgeRoute('route', { backendRefs: [{ name: 'main', port: 80 }] }),
      object('BackendPolicy', 'main', {
        targetRefs: [{ kind: 'Service', name: 'main' }],
        standby: { service: { name: 'spare', port: 80 } },
        // Neither may delay the standby, or the return of the main Service.
        retry: { waitDuration: '1m' },
        circuitBreaker: { slidingWindowSize: 2, minimumNumberOfCalls: 2 },
        loadBalance: { stickySession: { mode: 'DurationBased' } },
      }),
    ];
    await gateway.world.write('routes.yaml', manifest(...objects));
  });

  it('gets no request and is not reported while the Service has a Pod', async () => {
    expect(await outcomes()).toEqual(allBy('main'));
    expect(await command(statusCommand)).not.toContain('standby');
    expect((await gateway.world.metrics()).join('\n')).not.toMatch(/event="standby"\} [1-9]/);
  });

  it('serves while the Service has no Pod, and is reported', async () => {
    await setPod('main', null);
    await expectAllBy('spare');
    const answer = await gateway.ask('plain', '/moved');
    expect(answer.headers.get('set-cookie')).toBeUndefined();
    expect(await gateway.outcome('rewritten', '/a')).toBe('spare /b');
    expect(await gateway.world.logged('/moved')).toMatchObject({
      'easegress.upstreams': [{ error: 'NoEndpoint' }, { endpoint: `127.0.0.1:${ports.spare}`, status: 200 }],
    });
    expect(await command(statusCommand)).toMatch(
      /Ingress default\/plain.*the standby is serving: the pool has no ready.*; see `standby` of BackendPolicy default\/main/,
    );
    const explained = await command(
      (...call) => explainCommand(...call, explain),
      `plain:${gateway.http}/`,
      '-f',
      gateway.world.manifests,
      `--ingress-ports=${gateway.http},${gateway.https}`,
    );
    expect(explained).toMatch(
      /upstream .*main.*; it does not get this request\n.*upstream .*spare.*; it gets this request/,
    );
    // A port number may contain these digits.
    expect(explained).not.toMatch(/\b503\b/);
  });

  it('counts as a failure of the main Service', async () => {
    const counted = async (...parts: string[]) =>
      (await gateway.world.metrics()).some(
        (line) => parts.every((part) => line.includes(part)) && !line.endsWith(' 0'),
      );
    const ofRewritten = ['easegress_backend_requests_total', '"rewritten"'];
    await expect.poll(() => counted(...ofRewritten, '"main"', '"503"')).toBe(true);
    expect({
      standby: await counted(...ofRewritten, '"spare"', '"200"'),
      event: await counted('easegress_upstream_events_total', 'rewritten', 'event="standby"'),
      asNginx: await counted('nginx_ingress_controller_requests', '"rewritten"', '"503"'),
      asNginxSuccess: await counted('nginx_ingress_controller_requests', '"rewritten"', '"200"'),
    }).toEqual({ standby: true, event: true, asNginx: true, asNginxSuccess: false });
  });

  it('gives way when a Pod returns', async () => {
    await setPod('main', { ready: true });
    await expectAllBy('main');
    await expect.poll(() => command(statusCommand), { timeout: 15_000 }).not.toContain('standby');
  });

  it('is preferred to a terminating Pod, unless it has no Pod itself', async () => {
    await setPod('main', terminating);
    await expectAllBy('spare');
    await setPod('spare', null);
    await expectAllBy('main');
  });
});

describe('the standby of a pool', () => {
  let count = 0;

  /** Serves a new Pipeline whose last filter has this pool, with the echo server `spare` as its standby. */
  async function serve(pool: Mapping, { before = [] as Mapping[], kind = 'Proxy', ...more }: Mapping = {}) {
    const name = `p${count++}`;
    const filters = [
      ...(before as Mapping[]),
      { name: 'proxy', kind, pools: [{ standby: { servers: at(ports.spare) }, ...pool }] },
    ];
    const objects = [server('web', ports.pipelines, [route('/', name)]), pipeline(name, filters, more)];
    await gateway.world.write('pipelines.yaml', manifest(...objects));
  }

  const post = (body: string) => `POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const ask = (request = get('/', 'a')) => gateway.world.ask(ports.pipelines, request);

  /** The name of the echo server that has responded, or else the status. */
  async function outcome(request?: string): Promise<string> {
    const { status, headers } = await ask(request);
    return headers.get('x-server')?.[0] ?? String(status);
  }

  async function startServer(listener: RequestListener, port?: number) {
    const origin = createServer(listener);
    await (port === undefined ? listen(origin) : once(origin.listen(port, '127.0.0.1'), 'listening'));
    const stop = () => origin.close().closeAllConnections();
    onTestFinished(stop);
    return { stop, port: (origin.address() as AddressInfo).port };
  }

  it.each([false, true])(
    'gets the whole of a large upload that could not connect, buffered: %s',
    async (bufferRequests) => {
      await serve({ servers: at(ports.closed), bufferRequests });
      expect(seenBy(await ask(post('x'.repeat(300_000))))).toMatchObject({ server: 'spare', bodyBytes: 300_000 });
    },
  );

  it('is not used while another server of the pool connects', async () => {
    await serve({ servers: [...at(ports.closed), ...at(ports.main)] });
    expect([await outcome(), await outcome()]).toEqual(['main', 'main']);
  });

  it.each<[string, RequestListener, string]>([
    ['responds with an error', (_, response) => response.writeHead(503).end(), '503'],
    ['resets the connection', ({ socket }) => socket.resetAndDestroy(), '503'],
    ['never responds', () => {}, '504'],
  ])('gets no request of a server that %s', async (_, listener, status) => {
    await serve({ servers: at((await startServer(listener)).port), timeout: '100ms' });
    expect({ get: await outcome(), post: await outcome(post('a')) }).toEqual({ get: status, post: status });
  });

  it.each([
    ['on its second request of a connection', {}, 2],
    ['before a retry', { retryPolicy: 'retry' }, 1],
  ])('gets no request with which the server dies %s, but the next one', async (_, pool, fatal) => {
    let received = 0;
    const origin = await startServer((_request, response) => (++received === fatal ? origin.stop() : response.end()));
    await serve(
      { servers: at(origin.port), ...pool },
      { resilience: [{ name: 'retry', kind: 'Retry', waitDuration: '1ms' }] },
    );
    if (fatal === 2) expect(await outcome()).toBe('200');
    expect({ fatal: await outcome(), next: await outcome() }).toEqual({ fatal: '503', next: 'spare' });
  });

  it.each([
    ['its circuit is open', { circuitBreakerPolicy: 'breaker' }],
    ['it fails its health check', { healthCheck: { interval: '100ms', fails: 1 } }],
  ])('replaces a failing server once %s', async (_, pool) => {
    const { port } = await startServer((_request, response) => response.writeHead(500).end());
    const breaker = { name: 'breaker', kind: 'CircuitBreaker', slidingWindowSize: 2, minimumNumberOfCalls: 2 };
    await serve({ servers: at(port), ...pool }, { resilience: [breaker] });
    await expect.poll(() => outcome(), { interval: 20, timeout: 10_000 }).toBe('spare');
  });

  it.each(['connectTimeout', 'timeout'])('only waits once for a silent server, with a %s', async (timeout) => {
    await using deaf = await startDeafPort();
    await serve({ servers: at(deaf.port), [timeout]: '300ms' });
    expect([await outcome(post('a')), await outcome(get(`/${timeout}`, 'a'))]).toEqual(['spare', 'spare']);
    expect(await gateway.world.logged(`/${timeout}`)).toMatchObject({
      'easegress.upstreams': [{ error: 'NoEndpoint' }, {}],
    });
  });

  it("gets no request that the pool's rate limit refuses", async () => {
    const rate = { name: 'rate', kind: 'RateLimiter', limitForPeriod: 1, limitRefreshPeriod: '1h' };
    await serve({ servers: at(ports.closed), rateLimiterPolicy: 'rate' }, { resilience: [rate] });
    expect([await outcome(), await outcome()]).toEqual(['spare', '429']);
  });

  it.each<[string, Mapping, Mapping[]]>([
    ['of the pool', { memoryCache: { expiration: '1h' } }, []],
    ['of a filter', {}, [{ name: 'cache', kind: 'Cache', memoryCache: { expiration: '1h' } }]],
  ])('does not fill the cache %s, which still serves what it has', async (_, pool, before) => {
    const port = await reservePort();
    await serve({ servers: at(port), ...pool }, { before });
    expect(await outcome()).toBe('spare');
    const origin = await startServer((_request, response) => response.setHeader('X-Server', 'main').end(), port);
    expect(await outcome()).toBe('main');
    origin.stop();
    expect(await outcome()).toBe('main');
  });

  it('serves a step in a parallel branch, under the name of its own Service', async () => {
    const [empty = {}] = service('empty', 1);
    await gateway.world.write('empty.yaml', manifest(empty));
    const step = { filter: 'proxy', namespace: 'a', request: { path: '/a' } };
    const join = { name: 'join', kind: 'JSONMerger', parts: [{ namespace: 'a' }] };
    const pool = { service: { name: 'empty', port: 80 }, standby: { service: { name: 'other', port: 80 } } };
    await serve(pool, { before: [join], flow: [{ parallel: { branches: [[step]] } }, { filter: 'join' }] });
    expect((await ask()).body).toMatch(/"server": ?"other"[^]*"host": ?"other.default.svc"/);
  });

  it('keeps the standby with which a request began', async () => {
    const arrived = Promise.withResolvers<() => void>();
    const login = await startServer((_request, response) => arrived.resolve(() => response.end()));
    const before = [{ name: 'login', kind: 'ForwardAuth', url: `http://127.0.0.1:${login.port}` }];
    await serve({ servers: at(ports.closed) }, { before });
    const waiting = outcome();
    const admit = await arrived.promise;
    count--;
    await serve({ servers: at(ports.closed), standby: { servers: at(ports.main) } }, { before });
    admit();
    expect(await waiting).toBe('spare');
  });

  it.each(['Proxy', 'WebSocketProxy'])('takes the WebSockets of a %s', async (kind) => {
    await serve({ servers: at(ports.closed) }, { kind });
    const socket = new WebSocket(`ws://127.0.0.1:${ports.pipelines}`);
    onTestFinished(() => socket.terminate());
    await once(socket, 'open');
    socket.send('hello');
    expect(String((await once(socket, 'message'))[0])).toBe('hello');
  });

  it('takes gRPC calls', async () => {
    await using spare = await EchoServer.start('spare');
    await serve(
      { servers: at(ports.closed), standby: { servers: [{ url: `127.0.0.1:${spare.port}` }] } },
      { kind: 'GRPCProxy' },
    );
    const client = EchoClient.open(ports.pipelines, null);
    onTestFinished(() => client.close());
    expect(await client.unary('hello')).toMatchObject({ code: 0 });
  });
});
