// BackendPolicies with real requests, to a Service of four Pods of which one answers 500.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { WebSocket } from 'ws';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { edge, edgeGateway, edgeRoute, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, type NginxWorld, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { explainWhy } from '#operator/admin/explain/explain.ts';
import { listen } from '#test/support/ports.ts';

const targetRefs = [ourClass, { kind: 'IngressClass', name: 'nginx' }, edge];
const hosts = ['plain', 'nginx', 'one'];
const rest = new AsyncDisposableStack();
let gateway: NginxWorld;
let connections = 0;

async function startPod(status: number): Promise<number> {
  const server = createServer((request, response) => {
    request.resume();
    response.writeHead(status, { 'Content-Type': 'text/plain' }).end('text '.repeat(200));
  });
  server.on('connection', () => connections++);
  await listen(server);
  rest.defer(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

beforeAll(async () => {
  const ports = await Promise.all([200, 200, 200, 500].map(startPod));
  const slices = ports.map((port, at) => {
    const [, slice] = service('pods', port);
    return { ...slice, metadata: { name: `pods-${at}`, labels: { 'kubernetes.io/service-name': 'pods' } } };
  });
  const paths = { '/': 'pods', '/echo': 'app' };
  gateway = await startNginxWorld([
    service('pods', 1)[0] ?? {},
    ...slices,
    ingress('plain', { rules: [hostRule('plain', paths)] }),
    nginxIngress('nginx', {}, { paths }),
  ]);
  rest.use(gateway);
  const routes = [
    edgeRoute('pods', { backendRefs: [{ name: 'pods', port: 80 }] }),
    edgeRoute('echo', { matches: [{ path: { value: '/echo' } }] }),
  ];
  await gateway.world.write('routes.yaml', manifest(edgeGateway(gateway.http), ...routes));
});
afterAll(() => rest.disposeAsync());

/** Resolves when the proxy runs the policy. */
async function setPolicy(settings: object, ...more: Record<string, unknown>[]): Promise<void> {
  const { world } = gateway;
  const status = () => world.control.statuses.all.get('BackendPolicy/default/all');
  await world.write('policy.yaml', manifest(object('BackendPolicy', 'all', { targetRefs, ...settings }), ...more));
  const programmed = () => status()?.conditions.find(({ type }) => type === 'Programmed');
  await expect.poll(programmed).toMatchObject({ status: 'True' });
}

async function failures(host: string, method: string, count: number): Promise<number> {
  await using connection = new KeptConnection(gateway.http);
  let failed = 0;
  for (let sent = 0; sent < count; sent++) {
    const { status } = await connection.ask(`${method} / HTTP/1.1\r\nHost: ${host}\r\nContent-Length: 0\r\n\r\n`);
    if (status !== 200) failed++;
  }
  return failed;
}

it('lets under 1 % of the requests fail, where a quarter fails without it', async () => {
  for (const host of hosts) expect(await failures(host, 'GET', 20)).toBe(5);
  await setPolicy({ retry: { waitDuration: '0s' } });
  for (const host of hosts) expect(await failures(host, 'GET', 40)).toBe(0);
  // POST is not retried, so only the ejection of the Pod helps.
  await setPolicy({ retry: { waitDuration: '0s' }, outlierDetection: { ejectionTime: '5m' } });
  for (const host of hosts) expect(await failures(host, 'POST', 600)).toBe(5);
});

it('compresses, unless the policy of a Service says otherwise', async () => {
  const own = object('BackendPolicy', 'app', {
    targetRefs: [{ kind: 'Service', name: 'app' }],
    unset: ['compression'],
  });
  await setPolicy({ compression: {}, retry: { waitDuration: '0s' } }, own);
  const encoding = async (host: string, path: string) =>
    (await gateway.ask(host, path, 'Accept-Encoding: gzip')).headers.get('content-encoding');
  for (const host of hosts)
    expect([await encoding(host, '/'), await encoding(host, '/echo')]).toEqual([['gzip'], undefined]);

  const why = await explainWhy({ ...gateway.world.control, loadRouter }, { url: `http://plain:${gateway.http}/` });
  const steps = 'answers' in why ? why.answers.flatMap((answer) => answer.steps) : [];
  expect(steps.filter(({ layer }) => layer === 'settings')).toMatchObject([
    { objects: [{ name: 'all' }, { name: 'plain' }], details: ['compression: on', 'retry.waitDuration: 0s'] },
  ]);
});

it('opens the breaker of each backend apart', async () => {
  const circuitBreaker = { failureRateThreshold: 20, slidingWindowSize: 8, minimumNumberOfCalls: 8 };
  await setPolicy({ circuitBreaker });
  await failures('plain', 'GET', 12);
  expect(await gateway.outcome('plain', '/')).toBe('503');
  expect(await gateway.outcome('plain', '/echo')).toBe('app /echo');
  expect(await failures('nginx', 'GET', 4)).toBe(1);
});

it('drops no connection when it is edited or deleted', async () => {
  await setPolicy({ timeout: '20s' });
  const sockets = hosts.map((Host) => new WebSocket(`ws://127.0.0.1:${gateway.http}/echo`, { headers: { Host } }));
  await Promise.all(sockets.map((socket) => once(socket, 'open')));
  await using client = new KeptConnection(gateway.http);
  for (const host of hosts) await failures(host, 'GET', 4);
  await client.ask(get('/echo', 'plain'));
  const before = connections;

  await setPolicy({ timeout: '30s', retry: { waitDuration: '0s' }, compression: {} });
  for (const host of hosts) expect(await failures(host, 'GET', 4)).toBe(0);
  expect(connections).toBe(before);

  await gateway.world.remove('policy.yaml');
  expect(await failures('one', 'GET', 4)).toBe(1);
  expect((await client.ask(get('/echo', 'plain'))).status).toBe(200);
  for (const socket of sockets) {
    socket.send('hello');
    expect(String((await once(socket, 'message'))[0])).toContain('hello');
    socket.terminate();
  }
});
