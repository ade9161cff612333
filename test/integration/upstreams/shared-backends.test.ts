// What routes to one Service share, and what each route keeps for itself. The Service has the Pods `a` and `b`.

import { createServer, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { validFor } from '#test/support/fixtures/tls.ts';
import { nginxIngress, type NginxWorld, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { listen } from '#test/support/ports.ts';

type Fields = Record<string, unknown>;

const rest = new AsyncDisposableStack();
const slices: Fields[] = [];
const held: ServerResponse[] = [];
let checks: string[] = [];
let gateway: NginxWorld;

beforeAll(async () => {
  for (const pod of ['a', 'b']) {
    const server = createServer(({ url = '', headers, socket }, response) => {
      if (url.startsWith('/health')) checks.push(`${pod} ${url} ${headers.host}`);
      if (url.endsWith('/hold')) return void held.push(response);
      const fails = url.endsWith('/wrong') || url.endsWith(`/fail-${pod}`);
      response.writeHead(fails ? 500 : 200).end(`${pod} ${socket.remotePort}`);
    });
    await listen(server);
    rest.defer(() => server.close().closeAllConnections());
    const metadata = { name: pod, labels: { 'kubernetes.io/service-name': 'pods' } };
    slices.push({ ...service('', (server.address() as AddressInfo).port)[1], metadata });
  }
  gateway = rest.use(await startNginxWorld([]));
});
afterAll(() => rest.disposeAsync());
beforeEach(() => void (checks = []));

const serve = (...objects: Fields[]) =>
  gateway.world.write(
    'routes.yaml',
    manifest(...service('pods', 1).slice(0, 1), ...slices, edgeGateway(gateway.http), ...objects),
  );
const policy = (kind: string, name: string, settings: Fields) =>
  object('BackendPolicy', name, { targetRefs: [{ kind, name }], ...settings });
const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'pods', port: { number: 80 } } } }];
const site = (host: string) => ingress(host, { rules: [{ host, http: { paths } }] });
const statusOf = async (path: string, host = 'one') => (await gateway.ask(host, path)).status;

/** Serves `/NAME/0` to `/NAME/3`. The rules have different timeouts, so each has a pool of its own. */
function route(name: string): Fields {
  const rules = [0, 1, 2, 3].map((at) => ({
    matches: [{ path: { value: `/${name}/${at}` } }],
    timeouts: { request: `${at + 1}m` },
    backendRefs: [{ name: 'pods', port: 80 }],
  }));
  return { ...edgeRoute(name), spec: { parentRefs: [{ name: 'edge' }], rules } };
}

it('uses one connection to a Pod for Ingresses and routes with different settings, until the last of them is gone', async () => {
  const nginx = nginxIngress(
    'nginx',
    { 'proxy-read-timeout': '7' },
    { spec: { rules: [{ host: 'nginx', http: { paths } }] } },
  );
  await serve(site('plain'), nginx, route('r'), policy('Ingress', 'plain', { retry: {}, outlierDetection: {} }));
  const connections = new Set<string>();
  const visit = async (host: string, path: string) => {
    for (let sent = 0; sent < 2; sent++) connections.add((await gateway.ask(host, path)).body);
  };
  for (const host of ['plain', 'nginx', 'one']) for (const path of ['/r/0', '/r/1']) await visit(host, path);
  await serve(nginx);
  await visit('nginx', '/');
  expect(connections.size).toBe(2);
});

it('has one concurrency limit for all rules of a route, which survives an edit, and another for the next route', async () => {
  const limited = (maxConcurrentRequests: number) =>
    serve(route('r'), route('s'), policy('Service', 'pods', { maxConcurrentRequests }));
  await limited(2);
  const waiting = [statusOf('/r/0/hold'), statusOf('/r/1/hold')];
  await expect.poll(() => held.length).toBe(2);
  expect([await statusOf('/r/2'), await statusOf('/s/2')]).toEqual([503, 200]);
  await limited(1);
  expect(await statusOf('/r/3')).toBe(503);
  for (const response of held.splice(0)) response.end();
  expect([...(await Promise.all(waiting)), await statusOf('/r/3')]).toEqual([200, 200, 200]);
});

it('has one circuit breaker for all rules of a route, and another for the next route', async () => {
  const circuitBreaker = { slidingWindowSize: 3, minimumNumberOfCalls: 3, waitDurationInOpenState: '1h' };
  await serve(route('r'), route('s'), policy('Service', 'pods', { circuitBreaker }));
  for (const rule of [0, 1, 2]) expect(await statusOf(`/r/${rule}/wrong`)).toBe(500);
  expect([await statusOf('/r/3'), await statusOf('/s/3')]).toEqual([503, 200]);
});

it('ejects a Pod for all rules of a route, and not for the next route', async () => {
  const outlierDetection = { consecutiveFailures: 3, ejectionTime: '5m' };
  await serve(route('r'), route('s'), policy('Service', 'pods', { outlierDetection }));
  const twice = async (path: string) => [await statusOf(path), await statusOf(path)].toSorted((a, b) => a - b);
  for (const rule of [0, 1, 2]) expect(await twice(`/r/${rule}/fail-a`)).toEqual([200, 500]);
  expect(await twice('/r/3/fail-a')).toEqual([200, 200]);
  expect(await twice('/s/3/fail-a')).toEqual([200, 500]);
});

it('runs equal health checks once, and names a check that never passes, which closes only its own route', async () => {
  const healthCheck = { uri: '/health', interval: '1h', timeout: '1m' };
  await serve(
    ...['plain', 'wrong', 'named'].map((name) => site(name)),
    route('r'),
    policy('Service', 'pods', { healthCheck: { ...healthCheck, headers: { Host: 'shared' } } }),
    policy('Ingress', 'wrong', { healthCheck: { uri: '/health/wrong' } }),
    policy('Ingress', 'named', { unset: ['healthCheck'], healthCheck: { ...healthCheck, useRouteHost: true } }),
  );
  const states = async () => JSON.stringify(await gateway.world.proxy().runtime.states.collect());
  await expect.poll(() => statusOf('/', 'wrong')).toBe(503);
  expect(await states()).toMatch(/health check GET \/health\/wrong.*no endpoint has ever passed it.*: status 500/);
  expect([await statusOf('/', 'plain'), await statusOf('/r/0')]).toEqual([200, 200]);
  await expect
    .poll(() => checks.filter((check) => check.startsWith('a ')).toSorted())
    .toEqual(['a /health named', 'a /health shared', 'a /health/wrong shared']);
});

const checkResults = () => gateway.world.proxy().runtime.pools.all()[0]?.check?.checker.results;

it('does not pass the verdicts of a corrected health check on to a route that gets the same check', async () => {
  const healthCheck = { uri: '/health/wrong', interval: '1h', timeout: '1m', passes: 3 };
  const sites = [site('corrected'), site('bystander')];
  await serve(...sites, policy('Ingress', 'corrected', { healthCheck }));
  await expect.poll(() => statusOf('/', 'corrected')).toBe(503);
  await serve(...sites, policy('Service', 'pods', { healthCheck: { ...healthCheck, uri: '/health' } }));
  await expect.poll(checkResults).toEqual({ passed: 2, failed: 0 });
  await expect.poll(() => statusOf('/', 'bystander')).toBe(200);
});

it('checks a cleartext Service on a management port with TLS and a certificate of its own', async () => {
  const { certificate: cert, key } = issueServer(createAuthority('pods', validFor(9)), 'pods', ['pod'], validFor(9));
  const management = createTlsServer({ cert, key }, (_, response) => response.end());
  await listen(management);
  rest.defer(() => management.close().closeAllConnections());
  const { port } = management.address() as AddressInfo;
  const healthCheck = { uri: '/health', interval: '1h', timeout: '1m', scheme: 'https', port };
  await serve(route('r'), site('plain'), policy('Service', 'pods', { healthCheck }));
  const results = () =>
    gateway.world
      .proxy()
      .runtime.pools.all()
      .map(({ check }) => check?.checker.results);
  await expect.poll(results).toEqual(Array.from({ length: 5 }, () => ({ passed: 2, failed: 0 })));
  expect([await statusOf('/', 'plain'), await statusOf('/r/0')]).toEqual([200, 200]);
});
