// Connections that last, through sidecars that intercept: what ends them, and what must not. It waits for the kernel's
// timers, so only `.ci/run --all` runs it.

import { once } from 'node:events';
import { Agent, createServer as createHttp, get } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  type LastingClient,
  lastingEvents,
  lastingGrpc,
  lastingSocket,
  lastingWebSocket,
} from '#test/support/clients/lasting-clients.ts';
import {
  asYaml,
  labelledNamespace,
  ownManifest,
  podManifests,
  serviceManifests,
} from '#test/support/fixtures/mesh-manifests.ts';
import { isFullRun } from '#test/support/full-run.ts';
import type { Mesh } from '#test/support/gateway/mesh.ts';
import { NetworkPod, startPodOperator, testPod } from '#test/support/kubernetes/network-pods.ts';
import { grpcStreamEcho, tcpEcho, webEcho } from '#test/support/servers/lasting-servers.ts';
import { until } from '#test/support/until.ts';

const orders = new NetworkPod(testPod('shop/orders', 'orders', 21));
const blue = new NetworkPod(testPod('shop/blue', 'blue', 22));
const job = new NetworkPod(testPod('shop/job', 'job', 23));
const outsider = new NetworkPod(testPod('other/outsider', 'outsider', 24));
/** It never runs. */
const green = testPod('shop/green', 'green', 25);
const [stockIp, blueIp, outsiderIp] = ['10.96.0.22', '10.10.0.22', '10.10.0.24'];
const ports = { http: 8080, 'http-plain': 8081, grpc: 7070, tcp: 5000, 'tcp-held': 5001 };
const drainMs = 500;
const run = new AsyncDisposableStack();
let mesh: Mesh;

const [blueService, blueSlice] = stockService(blue.pod);
const [greenService, greenSlice] = stockService(green);

let applied = manifests(blueService, blueSlice);

function stockService(pod: typeof green): [service: object, slice: object] {
  const listed = Object.entries(ports).map(([name, port]) => ({ name, port }));
  const [service = {}, slice = {}] = serviceManifests('shop/stock', {
    clusterIPs: [stockIp],
    ports: listed,
    pods: [pod],
  });
  return [service, slice];
}

function manifests(...more: object[]): string {
  return asYaml([labelledNamespace('shop'), ...[orders.pod, blue.pod, job.pod, green].flatMap(podManifests), ...more]);
}

async function apply(...more: object[]): Promise<void> {
  // The mesh would wait in vain for the effect of an unchanged file.
  if (manifests(...more) !== applied) await mesh.apply((applied = manifests(...more)));
  const isCurrent = () => mesh.operator.control.sessions.rows('all').every(({ version, wanted }) => version === wanted);
  await until('all sidecars have the change', isCurrent, 60);
}

function guard(stock: object): object {
  return ownManifest('ServiceMesh', 'shop/shop', { services: [{ name: 'stock', ...stock }, { name: 'orders' }] });
}

/** Opens one connection of each kind from `orders` to the Service. */
async function openAll() {
  const dial = (port: number): Promise<Socket> => orders.dial(stockIp, port);
  const clients: Record<string, LastingClient> = {
    tcp: lastingSocket(await dial(ports.tcp)),
    webSocket: await lastingWebSocket(await dial(ports.http), '/'),
    grpc: lastingGrpc(await dial(ports.grpc), '/stock.Stock/Watch'),
    events: await lastingEvents(await dial(ports.http), '/'),
  };
  const states = async () =>
    Object.fromEntries(
      await Promise.all(Object.entries(clients).map(async ([kind, one]) => [kind, await one.state()])),
    );
  expect(await states()).toEqual(allOpen);
  return { states, [Symbol.dispose]: () => Object.values(clients).forEach((client) => client[Symbol.dispose]()) };
}

const allOpen = { tcp: 'open', webSocket: 'open', grpc: 'open', events: 'open' };

/** The server's ends of the connections to the port `tcp-held`, by the first data that each has sent. */
const held = new Map<string, Socket>();

const requested: unknown[] = [];

function holdingServer() {
  return createServer({ allowHalfOpen: true }, (socket) =>
    socket.on('error', () => {}).once('data', (name) => held.set(String(name), socket)),
  );
}

describe.runIf(isFullRun)('through intercepting sidecars', () => {
  beforeAll(async () => {
    mesh = run.use(await startPodOperator(applied, [], 9444));
    for (const pod of [orders, blue, job, outsider]) await run.use(pod).connect();
    await Promise.all([orders, blue, job].map((pod) => pod.redirect()));
    await Promise.all([
      blue.serve(ports.http, webEcho()),
      blue.serve(
        ports['http-plain'],
        createHttp(({ socket, url }, response) => {
          requested.push(url);
          response.end(`port ${socket.localPort}`);
        }),
      ),
      blue.serve(ports.grpc, grpcStreamEcho()),
      blue.serve(ports.tcp, tcpEcho()),
      blue.serve(ports['tcp-held'], holdingServer()),
      outsider.serve(ports['tcp-held'], holdingServer()),
      orders.startSidecar(mesh, ['--withdrawn-idle=1s']),
      blue.startSidecar(mesh, [`--deadline=${drainMs}ms`]),
    ]);
  }, 240_000);
  beforeEach(() => apply(blueService, blueSlice));
  afterAll(() => run.disposeAsync());

  it.each([
    ['its tenant changes', { tenant: 'store' }],
    ['`allow` is narrowed', { tenant: 'store', allow: [{ from: ['orders'], pathRegex: '/public' }] }],
  ])('ends what a caller has open when %s', async (_, stock) => {
    using clients = await openAll();
    await apply(blueService, blueSlice, guard(stock));
    await expect
      .poll(clients.states, { timeout: 20_000 })
      .toEqual({ tcp: 'reset', webSocket: 'Close 1001', grpc: 'grpc-status 7', events: 'aborted' });
  });

  it('ends nothing when the namespace becomes strict, or the caller is admitted in another way', async () => {
    using clients = await openAll();
    for (const stock of [{}, { tenant: 'store', allow: [{ from: ['orders'] }] }]) {
      await apply(blueService, blueSlice, guard(stock));
      await sleep(3 * drainMs);
      expect(await clients.states()).toEqual(allOpen);
    }
  });

  it.each([
    ['without a ServiceMesh', []],
    ['with a strict ServiceMesh', [guard({})]],
  ])('keeps a Pod serving that leaves its Service, %s', async (_, guards) => {
    await apply(blueService, blueSlice, ...guards);
    using clients = await openAll();
    const socket = await orders.dial(stockIp, ports['http-plain']);
    const agent = Object.assign(new Agent({ keepAlive: true }), { createConnection: () => socket });
    const call = async () => text((await once(get({ agent }), 'response'))[0]);
    expect(await call()).toBe('port 8081');
    // The selector changes first, and the EndpointSlice follows.
    await apply(greenService, blueSlice, ...guards);
    expect(await call()).toBe('port 8081');
    await apply(greenService, greenSlice, ...guards);
    await sleep(6 * drainMs);
    expect(await clients.states()).toEqual(allOpen);
    socket.destroy();
  });

  it('delivers what a Job has sent just before its sidecar is told to stop', async () => {
    const sidecar = await job.startSidecar(mesh, ['--deadline=5s']);
    // The stopped sidecar finds the connections in the kernel's queue, together with the signal.
    process.kill(sidecar.pid, 'SIGSTOP');
    const routes = { service: stockIp, pod: blueIp, outside: outsiderIp };
    for (const [name, host] of Object.entries(routes))
      (await job.dial(host, ports['tcp-held'])).on('error', () => {}).end(`job to ${name}`);
    (await job.dial(stockIp, ports['http-plain']))
      .on('error', () => {})
      .end('POST /report HTTP/1.1\r\nHost: stock\r\n\r\n');
    process.kill(sidecar.pid, 'SIGTERM');
    process.kill(sidecar.pid, 'SIGCONT');
    await until('the sidecar has exited', () => sidecar.ended !== '');
    expect([...held.keys()].toSorted()).toEqual(['job to outside', 'job to pod', 'job to service']);
    expect(requested).toContain('/report');
  });

  it('keeps half-closed connections for more than a minute, and idle ones through a pause of the network', async () => {
    using idle = await openAll();
    const paths = [
      ['between sidecars', orders, stockIp],
      ['to a server without a sidecar', orders, outsiderIp],
      ['from a client without a sidecar', outsider, blueIp],
    ] as const;
    const answers: Record<string, () => Promise<string>> = {};
    for (const [path, pod, host] of paths) {
      for (const closer of ['client', 'server']) {
        const name = `${path}, closed by the ${closer}`;
        const client = await pod.dial(host, ports['tcp-held']);
        client.write(name);
        await until('the server has the connection', () => held.has(name));
        const server = held.get(name) ?? client;
        const [closing, answering] = closer === 'client' ? [client, server] : [server, client];
        const answer = text(closing.end()).catch(() => 'reset');
        answers[name] = () => (answering.end('answer'), Promise.race([answer, sleep(15_000, 'lost')]));
      }
    }
    // The pause covers the probes that are due after a minute.
    await sleep(45_000);
    await blue.setLink('down');
    await sleep(30_000);
    await blue.setLink('up');
    await sleep(10_000);
    const arrived = await Promise.all(Object.entries(answers).map(async ([name, answer]) => [name, await answer()]));
    expect(Object.fromEntries(arrived)).toEqual(
      Object.fromEntries(Object.keys(answers).map((name) => [name, 'answer'])),
    );
    expect(await idle.states()).toEqual(allOpen);
  }, 200_000);
});
