// Who may call whom in the mesh, and what callers do when a service fails.

import { once } from 'node:events';
import { request, type IncomingMessage, type RequestListener } from 'node:http';
import { connect, createServer } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { reportMeasurement } from '#test/support/full-run.ts';
import { type Mesh, type MeshAnswer, type MeshInstance, startMesh } from '#test/support/gateway/mesh.ts';
import { listen } from '#test/support/ports.ts';

const manifests = (auditPolicy = 'roundRobin'): string => `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: {name: shop, namespace: shop}
spec:
  services:
  - {name: orders, tenant: t1}
  - name: stock
    tenant: t1
    resilience:
      rateLimiter:
        policies: [{name: ten, limitForPeriod: 10, limitRefreshPeriod: 1h, timeoutDuration: 0s}]
        urls: [{methods: [GET], url: {exact: /limited}, policyRef: ten}]
    loadBalance: {policy: roundRobin}
    mock:
      rules: [{match: {path: /stub}, code: 203, body: stub}]
  - {name: secrets, tenant: t2}
  - name: rates
    tenant: t2
    allow:
    - {from: [orders], methods: [GET], pathRegex: /public/.*}
    - {from: [bank/*]}
  - {name: audit, tenant: global, loadBalance: {policy: ${auditPolicy}}}
  - {name: down, tenant: t1}
  - {name: grpc, tenant: t1, protocol: http2}
  - name: grpc-broken
    tenant: t1
    protocol: http2
    resilience:
      circuitBreaker: {slidingWindowSize: 3, minimumNumberOfCalls: 3, waitDurationInOpenState: 1h}
  - {name: chat, tenant: t1}
  - {name: dying, tenant: t1}
  - {name: copying, tenant: t1}
  - {name: sticky, tenant: t1, loadBalance: {stickySession: {mode: DurationBased}}}
  - name: slow
    tenant: t1
    resilience: {timeLimiter: {timeout: 50ms}}
  - name: flaky
    tenant: t1
    resilience:
      failureCodes: [503]
      retry: {maxAttempts: 3, waitDuration: 1ms}
  - name: broken
    tenant: t1
    resilience:
      circuitBreaker: {slidingWindowSize: 10, minimumNumberOfCalls: 10, waitDurationInOpenState: 1s}
---
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: {name: bank, namespace: bank}
spec:
  services:
  - {name: orders, tenant: t1, calls: [shop/*]}
`;

let mesh: Mesh;
let orders: MeshInstance;
let stock: MeshInstance;

const start = (service: string, name = service, handler?: RequestListener): Promise<MeshInstance> =>
  mesh.instance(service, { namespace: 'shop', name, ...(handler && { handler }) });

beforeAll(async () => {
  mesh = await startMesh(manifests());
  [orders, stock] = await Promise.all([start('orders'), start('stock', 'stock-a')]);
  await Promise.all([start('audit'), start('rates')]);
});

afterAll(() => mesh[Symbol.asyncDispose]());

async function repeat(times: number, call: () => Promise<MeshAnswer>): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let sent = 0; sent < times; sent++) {
    const { status, instance } = await call();
    const key = `${status} ${instance}`.trim();
    counts[key] = (counts[key] ?? 0) + 1;
  }
  return counts;
}

const statusOf = async (answer: Promise<MeshAnswer>): Promise<number> => (await answer).status;

/** An instance whose application speaks HTTP/2, and ends each call with this gRPC status in the trailers. */
async function startGrpc(service = 'grpc', status = '5') {
  const application = createServer((_, response) => {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': status });
    response.end('a');
  });
  await listen(application);
  const flags = [`--port=${(application.address() as AddressInfo).port}`, '--heartbeat=10m'];
  const instance = await mesh.instance(service, { namespace: 'shop', flags });
  onTestFinished(async () => {
    await instance.stop();
    application.close();
  });
  return application;
}

/** Resolves with the trailers, or with the head of a trailers-only response. */
function callGrpc(authority: string, tunnel?: Socket): Promise<unknown> {
  const url = `http://127.0.0.1:${orders.sidecar.portOf('outgoing')}`;
  const client = connect(url, tunnel === undefined ? {} : { createConnection: () => tunnel });
  const head = { ':method': 'POST', ':authority': authority, ':path': '/a.B/C', 'content-type': 'application/grpc' };
  const call = client.request({ ...head, te: 'trailers' });
  return new Promise((resolve, reject) => {
    call.on('response', (headers) => 'grpc-status' in headers && resolve(headers));
    call.on('trailers', resolve).on('error', reject).end('x').resume();
  }).finally(() => client.destroy());
}

async function connectTo(authority: string): Promise<[IncomingMessage, Socket]> {
  const port = orders.sidecar.portOf('outgoing');
  const sent = request({ host: '127.0.0.1', port, method: 'CONNECT', path: authority, agent: false }).end();
  const answer = (await once(sent, 'connect')) as [IncomingMessage, Socket];
  onTestFinished(() => void answer[1].destroy());
  return answer;
}

describe('calls in the mesh', () => {
  it('spreads calls by X-Mesh-Rpc-Service evenly over the instances', async () => {
    const second = await start('stock', 'stock-b');
    const headers = { 'X-Mesh-Rpc-Service': 'stock' };
    const counts = await repeat(100, () => orders.call('127.0.0.1:13002', '/x', { headers }));
    await second.stop();
    expect(counts).toEqual({ '200 stock-a': 50, '200 stock-b': 50 });
  });

  it.each([
    'stock',
    'STOCK:8080',
    'stock.shop',
    'stock.shop.svc',
    'stock.shop.svc.cluster.local',
    'stock.shop.svc.corp.example',
    '_tcp.stock.shop.svc.cluster.local',
  ])('finds a service by the host %s', async (host) => {
    expect(await orders.call(host)).toMatchObject({ status: 200, instance: 'stock-a' });
  });

  it('does not send a call for one Pod of a StatefulSet to an arbitrary instance', async () => {
    expect(await orders.call('stock-0.stock.shop.svc.cluster.local')).toMatchObject({
      status: 404,
      body: expect.stringContaining('names a single Pod'),
    });
  });

  it("treats another tenant's service like a missing service, and admits everyone to `global`", async () => {
    const answers = await Promise.all(['secrets', 'nosuch', 'audit'].map((host) => orders.call(host)));
    expect(answers.map(({ status }) => status)).toEqual([404, 404, 200]);
    expect(answers[0]?.body.replace('secrets', 'nosuch')).toBe(answers[1]?.body);
  });

  it('limits a caller from another tenant to the allowed methods and paths', async () => {
    expect(await statusOf(orders.call('rates', '/public/a'))).toBe(200);
    expect(await statusOf(orders.call('rates', '/public/a', { method: 'POST' }))).toBe(403);
    const outside = ['/private', '/private/public/a', '/public/../private', '/public/%2e%2e/private', '/public/..;/x'];
    expect(await Promise.all(outside.map((path) => statusOf(orders.call('rates', path))))).toEqual(
      outside.map(() => 403),
    );
    expect(await statusOf(stock.call('rates', '/public/a'))).toBe(404);
  });

  it('does not admit a tenant of the same name from another namespace', async () => {
    await using other = await mesh.instance('orders', { namespace: 'bank' });
    const hosts = ['stock.shop', 'rates', 'rates.shop', 'audit.shop'];
    expect(await Promise.all(hosts.map((host) => statusOf(other.call(host, '/private'))))).toEqual([
      404, 404, 200, 200,
    ]);
  });

  it('returns 503 for a service without instances, and still calls other services', async () => {
    const begun = performance.now();
    expect(await repeat(3, () => orders.call('down'))).toEqual({ 503: 3 });
    reportMeasurement('time for three calls in ms', performance.now() - begun, 100);
    expect(await statusOf(orders.call('audit'))).toBe(200);
  });

  it('carries HTTP/2 with its trailers to a service with `protocol: http2`', async () => {
    await startGrpc();
    expect(await callGrpc('grpc')).toMatchObject({ 'grpc-status': '5' });
    const [, tunnel] = await connectTo('grpc:50051');
    expect(await callGrpc('grpc:50051', tunnel)).toMatchObject({ 'grpc-status': '5' });
  });

  it('carries a WebSocket whose client uses the sidecar as its HTTP proxy', async () => {
    const chat = await start('chat');
    const server = new WebSocketServer({ server: chat.application });
    server.on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
    const [, tunnel] = await connectTo('chat:80');
    const client = new WebSocket('ws://chat/', { createConnection: () => tunnel });
    await once(client, 'open');
    client.send('hello');
    expect(String((await once(client, 'message'))[0])).toBe('hello');
    client.close();
    await once(client, 'close');
  });

  it('opens no tunnel to anything but a service that the caller knows', async () => {
    const targets = ['secrets:80', `127.0.0.1:${stock.applicationPort}`];
    const answers = await Promise.all(targets.map(connectTo));
    expect(answers.map(([{ statusCode }]) => statusCode)).toEqual([501, 501]);
  });

  it('keeps a session on its instance, whichever sidecar calls', async () => {
    await Promise.all([start('sticky', 'sticky-a'), start('sticky', 'sticky-b')]);
    const { instance, headers } = await orders.call('sticky');
    const [cookie = ''] = String(headers['set-cookie']).split(';');
    expect(await repeat(4, () => stock.call('sticky', '/', { headers: { cookie } }))).toEqual({
      [`200 ${instance}`]: 4,
    });
  });

  it('answers from a mock without calling the service', async () => {
    expect(await orders.call('stock', '/stub')).toMatchObject({ status: 203, body: 'stub', instance: '' });
  });
});

describe('a call that cannot be delivered', () => {
  /** The operator does not learn that the application has stopped. */
  const startUnprobed = (service: string, name: string, handler?: RequestListener): Promise<MeshInstance> =>
    mesh.instance(service, { namespace: 'shop', name, flags: ['--heartbeat=10m'], ...(handler && { handler }) });

  it.each([
    ['nosuch', 'NoRoute', 'shop/orders cannot call nosuch'],
    ['orders', 'NoRoute', 'can only call itself if'],
    ['127.0.0.1:13002', 'NoRoute', 'Name the service in the header Host'],
    ['down', 'NoEndpoint', 'Service shop/down has no ready instance'],
  ])('reports the reason for the host %s', async (host, code, text) => {
    const { headers, body } = await orders.call(host);
    expect([headers['x-mesh-error'], body]).toEqual([code, expect.stringContaining(text)]);
  });

  it('reports the reason in the status of a gRPC call', async () => {
    const message = expect.stringContaining('has no ready instance');
    expect(await callGrpc('down')).toMatchObject({ 'grpc-status': '14', 'grpc-message': message });
  });

  it('goes to another instance if the application is down, and reports it if all are down', async () => {
    const handler: RequestListener = (incoming, response) => void incoming.pipe(response);
    const [first, second] = await Promise.all([startUnprobed('dying', 'a'), startUnprobed('dying', 'b', handler)]);
    first.application.close();
    for (const body of ['1', '2', '', '']) {
      const answer = await orders.call('dying', '/', body === '' ? {} : { method: 'POST', body });
      expect(answer).toMatchObject({ status: 200, instance: 'b', body });
    }
    expect(second.seen).toHaveLength(4);
    expect(await first.metrics()).toContain('response_code="503"');
    second.application.close().closeAllConnections();
    const { status, headers, body } = await orders.call('dying');
    expect([status, headers['x-mesh-undelivered']]).toEqual([503, undefined]);
    expect(body).toContain('The application of shop/dying does not accept connections at 127.0.0.1:');
  });

  it('goes to another instance with gRPC, too', async () => {
    const [first] = await Promise.all([startGrpc(), startGrpc()]);
    first.close();
    for (let n = 0; n < 4; n++) expect(await callGrpc('grpc')).toMatchObject({ 'grpc-status': '5' });
  });

  it('is not retried just because an application claims that it was not delivered', async () => {
    let mark = '';
    const handler: RequestListener = (_, response) => response.writeHead(503, { 'x-mesh-undelivered': mark }).end();
    const both = await Promise.all(['a', 'b'].map((name) => startUnprobed('copying', name, handler)));
    for (const { sidecar } of both) {
      mark = `127.0.0.1:${sidecar.portOf('incoming')}`;
      expect(Object.values(await repeat(2, () => orders.call('copying', '/', { method: 'POST' })))).toEqual([1, 1]);
    }
    expect(both.flatMap(({ seen }) => seen)).toHaveLength(4);
  });
});

describe('resilience in the mesh', () => {
  it('limits the rate of one path at the receiver', async () => {
    const answers = await Promise.all(Array.from({ length: 50 }, () => orders.call('stock', '/limited')));
    const refused = answers.filter(({ status }) => status !== 200);
    expect(refused.map(({ status, headers }) => `${status} ${String(headers['x-eg-rate-limiter'])}`)).toEqual(
      Array.from({ length: 40 }, () => '429 too-many-requests'),
    );
    expect(await statusOf(orders.call('stock', '/other'))).toBe(200);
  });

  it('stops waiting after the time limit', async () => {
    await using _slow = await start('slow', 'slow', () => undefined);
    expect(await statusOf(orders.call('slow'))).toBe(504);
  });

  it('retries until the service responds', async () => {
    let failures = 2;
    await using flaky = await start('flaky', 'flaky', (_, response) =>
      response.writeHead(failures-- > 0 ? 503 : 200).end(),
    );
    expect(await statusOf(orders.call('flaky'))).toBe(200);
    expect(flaky.seen).toHaveLength(3);
  });

  it('opens the circuit on gRPC errors in trailers', async () => {
    await startGrpc('grpc-broken', '13');
    for (let n = 0; n < 3; n++) expect(await callGrpc('grpc-broken')).toMatchObject({ 'grpc-status': '13' });
    expect(await callGrpc('grpc-broken')).toMatchObject({ 'grpc-status': '14' });
  });

  it('opens the circuit on failures counted across a change to another service, and closes it after the trial calls', async () => {
    let status = 500;
    await using broken = await start('broken', 'broken', (_, response) => response.writeHead(status).end());
    expect(await repeat(5, () => orders.call('broken'))).toEqual({ '500 broken': 5 });
    await mesh.apply(manifests('random'));
    expect(await repeat(6, () => orders.call('broken'))).toEqual({ '500 broken': 5, 503: 1 });
    expect(broken.seen).toHaveLength(10);
    status = 200;
    await sleep(1100);
    expect(await repeat(12, () => orders.call('broken'))).toEqual({ '200 broken': 12 });
  });
});
