// Who may call whom in the mesh, and what callers do when a service fails.

import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { connect, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { judgesFigures } from '#test/support/judged.ts';
import { type Mesh, type MeshAnswer, type MeshInstance, startMesh } from '#test/support/mesh.ts';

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

describe('calls in the mesh', () => {
  it('spreads calls by X-Mesh-Rpc-Service evenly over the instances (M6)', async () => {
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
  ])('finds a service by the host %s (M7)', async (host) => {
    expect(await orders.call(host)).toMatchObject({ status: 200, instance: 'stock-a' });
  });

  it('answers the same for a service of another tenant as for none, and admits all to `global` (M8)', async () => {
    const answers = await Promise.all(['secrets', 'nosuch', 'audit'].map((host) => orders.call(host)));
    expect(answers.map(({ status }) => status)).toEqual([404, 404, 200]);
  });

  it('limits a caller of another tenant to the allowed methods and paths (M9)', async () => {
    expect(await statusOf(orders.call('rates', '/public/a'))).toBe(200);
    expect(await statusOf(orders.call('rates', '/public/a', { method: 'POST' }))).toBe(403);
    const outside = ['/private', '/private/public/a', '/public/../private', '/public/%2e%2e/private', '/public/..;/x'];
    expect(await Promise.all(outside.map((path) => statusOf(orders.call('rates', path))))).toEqual(
      outside.map(() => 403),
    );
    expect(await statusOf(stock.call('rates', '/public/a'))).toBe(404);
  });

  it('does not let a tenant of the same name in another namespace in', async () => {
    await using other = await mesh.instance('orders', { namespace: 'bank' });
    const hosts = ['stock.shop', 'rates', 'rates.shop', 'audit.shop'];
    expect(await Promise.all(hosts.map((host) => statusOf(other.call(host, '/private'))))).toEqual([
      404, 404, 200, 200,
    ]);
  });

  it('answers 503 for a service without instances, and still calls others (M12)', async () => {
    const begun = performance.now();
    expect(await repeat(3, () => orders.call('down'))).toEqual({ 503: 3 });
    expect(performance.now() - begun).toBeLessThan(judgesFigures ? 100 : Infinity);
    expect(await statusOf(orders.call('audit'))).toBe(200);
  });

  it('carries HTTP/2 with its trailers to a service with `protocol: http2`', async () => {
    const application = createServer((_, response) => {
      response.addTrailers({ 'grpc-status': '5' });
      response.end('a');
    });
    await once(application.listen(0, '127.0.0.1'), 'listening');
    using closing = new DisposableStack();
    closing.defer(() => application.close());
    const flags = [`--port=${(application.address() as AddressInfo).port}`];
    await using _grpc = await mesh.instance('grpc', { namespace: 'shop', flags });
    const client = connect(`http://127.0.0.1:${orders.sidecar.portOf('outgoing')}`);
    closing.defer(() => client.destroy());
    const call = client.request({ ':authority': 'grpc', ':path': '/a.B/C', te: 'trailers' }).resume();
    expect((await once(call, 'trailers'))[0]).toMatchObject({ 'grpc-status': '5' });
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

describe('resilience in the mesh', () => {
  it('limits the rate of one path at the receiver (M21)', async () => {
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

  it('retries until the service answers (M22)', async () => {
    let failures = 2;
    await using flaky = await start('flaky', 'flaky', (_, response) =>
      response.writeHead(failures-- > 0 ? 503 : 200).end(),
    );
    expect(await statusOf(orders.call('flaky'))).toBe(200);
    expect(flaky.seen).toHaveLength(3);
  });

  it('opens the circuit across a change of another service, and closes it after the trial calls (M22)', async () => {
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
