// A Gateway's BackendPolicy with grpc-js on both sides. The policy is that of the resilience guide, with shorter times.

import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { Server, ServerCredentials, type ServerUnaryCall } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { edge, edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { type NginxWorld, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { EchoClient, EchoServer, endOf, Metadata, status } from '#test/support/servers/grpc-echo.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const limitMs = 50;
const guide = {
  timeout: `${limitMs}ms`,
  retry: { maxAttempts: 3, waitDuration: '1ms' },
  circuitBreaker: { slidingWindowSize: 50, minimumNumberOfCalls: 20, waitDurationInOpenState: '10s' },
  timeLimiter: { timeoutDuration: `${limitMs}ms` },
  outlierDetection: {},
};
const rest = new AsyncDisposableStack();
const good: number[] = [];
let gateway: NginxWorld;
let client: EchoClient;
let routes = 0;

beforeAll(async () => {
  for (const name of ['a', 'b', 'c']) good.push(rest.use(await EchoServer.start(name)).port);
  gateway = rest.use(await startNginxWorld([]));
  client = EchoClient.open(gateway.http, null, '127.0.0.1', { 'grpc.default_authority': 'one' });
  rest.defer(() => client.close());
});
afterAll(() => rest.disposeAsync());

/** Each test gets a new route, and with it a new circuit breaker. `own` are the settings of a policy on the Service. */
function serve(ports: readonly number[], own: object = {}): Promise<void> {
  const labels = { 'kubernetes.io/service-name': 'pods' };
  const slices = ports.map((port) => ({ ...service('', port)[1], metadata: { name: `p${port}`, labels } }));
  const objects = [
    ...service('pods', 1).slice(0, 1),
    ...slices,
    edgeGateway(gateway.http),
    edgeRoute(`calls-${routes++}`, { backendRefs: [{ name: 'pods', port: 80 }] }, 'GRPCRoute'),
    object('BackendPolicy', 'guide', { targetRefs: [edge], ...guide }),
    object('BackendPolicy', 'own', { targetRefs: [{ kind: 'Service', name: 'pods' }], ...own }),
  ];
  return gateway.world.write('routes.yaml', manifest(...objects));
}

async function startBadPod(sendsHeaders: boolean): Promise<number> {
  const server = new Server();
  const same = (message: Buffer) => message;
  const fail = (call: ServerUnaryCall<Buffer, Buffer>, respond: (error: object) => void): void => {
    if (sendsHeaders) call.sendMetadata(new Metadata());
    respond({ code: status.UNAVAILABLE });
  };
  server.register('/test.Echo/Unary', fail, same, same, 'unary');
  rest.defer(() => server.forceShutdown());
  return new Promise((resolve) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, port) => resolve(port)),
  );
}

async function failures(calls: number): Promise<number> {
  let failed = 0;
  for (let sent = 0; sent < calls; sent++) if ((await client.unary('m')).code !== status.OK) failed++;
  return failed;
}

it('leaves all four kinds of calls working, also beside streams that are quiet for longer than its limits', async () => {
  await serve(good);
  const quiet = Array.from({ length: 22 }, () => client.chat());
  const ends = quiet.map((call) => endOf(call));
  await Promise.all([client.unary('connected'), setTimeout(6 * limitMs)]);
  const calls = await Promise.all([client.unary('m'), client.collect(['a', 'b']), client.count(2)]);
  expect(calls.map(({ messages }) => messages)).toEqual([['m'], ['ab'], ['1', '2']]);
  for (const call of quiet) call.end(Buffer.from('late'));
  for (const end of await Promise.all(ends)) expect(end).toMatchObject({ code: status.OK, messages: ['late'] });
});

it("still ends a quiet stream at the timeout of the Service's own policy", async () => {
  await serve(good, { timeout: `${limitMs}ms` });
  const call = client.chat();
  const end = endOf(call);
  await once(call, 'error');
  expect((await end).code).toBe(status.DEADLINE_EXCEEDED);
});

it.each([
  ['head', false],
  ['trailers', true],
])('lets under 1 %% of the calls fail if one Pod of four has UNAVAILABLE in its %s', async (_, sendsHeaders) => {
  await serve([...good, await startBadPod(sendsHeaders)], { outlierDetection: { ejectionTime: '5m' } });
  expect(await failures(600)).toBe(5);
});

it('ejects no Pod while all have UNAVAILABLE, in their heads or trailers', async () => {
  await serve([await startBadPod(false), await startBadPod(true)], { unset: ['circuitBreaker'] });
  expect(await failures(30)).toBe(30);
  expect(
    gateway.world
      .proxy()
      .runtime.pools.all()
      .map(({ ejections }) => ejections),
  ).toEqual([0]);
});

it('keeps using Pods that all lack the health service, with `failOpen`', async () => {
  await serve(good, { healthCheck: { grpc: { service: 'unknown' }, failOpen: true } });
  const unhealthy = () => gateway.world.proxy().runtime.pools.all()[0]?.check?.checker.unhealthy.size;
  await expect.poll(unhealthy, { timeout: 20_000 }).toBe(3);
  expect(await failures(6)).toBe(0);
});

it('lets no call fail if the user allows retries', async () => {
  await serve([...good, await startBadPod(false)], { retry: { retryNonIdempotent: true } });
  expect(await failures(40)).toBe(0);
});

it('checks the health of a gRPC server on a port that only speaks HTTP/1.1', async () => {
  const { port } = rest.use(await startEchoUpstream('management'));
  await serve(good, { healthCheck: { uri: '/health', port } });
  const results = () => gateway.world.proxy().runtime.pools.all()[0]?.check?.checker.results;
  await expect.poll(results, { timeout: 20_000 }).toEqual({ passed: 3, failed: 0 });
});

it.each([
  ['head', false],
  ['trailers', true],
])('opens the circuit of parallel branches whose calls have UNAVAILABLE in their %s', async (name, sendsHeaders) => {
  const servers = [{ url: `http://127.0.0.1:${await startBadPod(sendsHeaders)}` }];
  const pipeline = object('Pipeline', name, {
    filters: [
      { name: 'pods', kind: 'Proxy', pools: [{ servers, protocol: 'http2', circuitBreakerPolicy: 'two' }] },
      { name: 'pass', kind: 'ResponseBuilder', sourceNamespace: 'a' },
    ],
    resilience: [{ name: 'two', kind: 'CircuitBreaker', slidingWindowSize: 2, minimumNumberOfCalls: 2 }],
    flow: [
      { parallel: { branches: ['a', 'b'].map((namespace) => [{ filter: 'pods', namespace }]) } },
      { filter: 'pass' },
    ],
  });
  const backend = { resource: { apiGroup: 'easegress.megaease.com', kind: 'Pipeline', name } };
  const rules = [{ host: 'one', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  await gateway.world.write('routes.yaml', manifest(pipeline, ingress('one', { rules })));
  await failures(4);
  const states = await gateway.world.proxy().runtime.states.collect();
  expect(JSON.stringify(states)).toMatch(new RegExp(`${name}.*"open"|"open".*${name}`));
});
