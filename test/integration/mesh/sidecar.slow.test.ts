import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isFullRun, reportMeasurement } from '#test/support/full-run.ts';
import { callPort, startMesh, type Mesh, type MeshInstance } from '#test/support/gateway/mesh.ts';
import { until } from '#test/support/until.ts';
import { listen } from '#test/support/ports.ts';

function manifest(...services: string[]): string {
  const spec = { services: services.map((name) => ({ name })) };
  return JSON.stringify({
    apiVersion: 'easegress.megaease.com/v1alpha1',
    kind: 'ServiceMesh',
    metadata: { name: 'm' },
    spec,
  });
}

const services = ['orders', 'stock', 'leaving', 'probed'];
let mesh: Mesh;
let orders: MeshInstance;
let stock: MeshInstance;

beforeAll(async () => {
  mesh = await startMesh(manifest(...services));
  [stock, orders] = await Promise.all([mesh.instance('stock'), mesh.instance('orders', { flags: ['--port=0'] })]);
  await mesh.settled();
}, 60_000);

afterAll(() => mesh[Symbol.asyncDispose]());

describe('a sidecar', { timeout: 60_000 }, () => {
  it('accepts calls by host, by header and as an HTTP proxy', async () => {
    const port = orders.sidecar.portOf('outgoing') ?? 0;
    const answers = [
      await orders.call('stock:8080', '/host'),
      await callPort(port, '/header', { headers: { 'x-mesh-rpc-service': 'STOCK' } }),
      await callPort(port, 'http://stock/proxy?a=1'),
    ];
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200]);
    expect(stock.seen.slice(-3).map(({ url, headers }) => [url, headers.host, headers['x-mesh-rpc-service']])).toEqual([
      ['/host', 'stock:8080', undefined],
      ['/header', 'stock', undefined],
      ['/proxy?a=1', 'stock', undefined],
    ]);
  });

  it.each(['nosuch', 'a b', 'stock/x', 'x'.repeat(254)])(
    'answers 404 if the header names no service (%#)',
    async (name) => {
      expect((await orders.call('stock', '/', { headers: { 'x-mesh-rpc-service': name } })).status).toBe(404);
    },
  );

  it('passes on the request ID and the forwarding headers of the caller', async () => {
    const sent = { 'x-request-id': 'abc-1', 'x-forwarded-proto': 'https', 'x-forwarded-host': 'shop.example' };
    await orders.call('stock', '/', { headers: { ...sent, 'x-forwarded-for': '203.0.113.9' } });
    expect(stock.seen.at(-1)?.headers).toMatchObject(sent);
    expect(stock.seen.at(-1)?.headers['x-forwarded-for']).toMatch(/^203\.0\.113\.9, /);
  });

  it('counts calls by source and destination on both sides', async () => {
    await orders.call('stock');
    const labels =
      'source_namespace="default",source_service="orders",destination_namespace="default",destination_service="stock",canary=""';
    const line = (direction: string): string =>
      `easegress_mesh_requests_total{direction="${direction}",${labels},response_code="200"} ${stock.seen.length}\n`;
    await expect.poll(() => orders.metrics()).toContain(line('outgoing'));
    await expect.poll(() => stock.metrics()).toContain(line('incoming'));
    expect(await stock.metrics()).toContain(`_seconds_count{direction="incoming",${labels}} ${stock.seen.length}\n`);
  });

  it('announces no instance without an application port', async () => {
    expect((await stock.call('orders')).status).toBe(503);
  });

  it('loses no request when an instance shuts down under load', async () => {
    const handler = (_: unknown, response: { end(): void }): void => void setTimeout(() => response.end(), 20);
    const [leaving, staying] = await Promise.all([
      mesh.instance('leaving', { name: 'a', handler, flags: [`--grace=${isFullRun ? 3 : 1}s`] }),
      mesh.instance('leaving', { name: 'b', handler }),
    ]);
    await mesh.settled();
    const calls: Promise<number>[] = [];
    const load = setInterval(() => calls.push(orders.call('leaving').then(({ status }) => status)), 20);
    await until('both have requests', () => leaving.seen.length > 2 && staying.seen.length > 2);
    const begun = performance.now();
    let lastMs = 0;
    leaving.application.on('request', () => (lastMs = performance.now() - begun));
    await leaving.stop();
    reportMeasurement('time of the last request in ms', lastMs, 1000);
    const [left, stayed] = [leaving.seen.length, staying.seen.length];
    await until('the load has gone on', () => staying.seen.length > stayed + 5);
    clearInterval(load);
    expect(new Set(await Promise.all(calls))).toEqual(new Set([200]));
    expect(leaving.seen).toHaveLength(left);
  });

  it('gets no calls while its application fails the alive probe', async () => {
    let health = 200;
    await using _probed = await mesh.instance('probed', {
      handler: ({ url }, response) => response.writeHead(url === '/health' ? health : 200).end(),
      flags: ['--alive-probe=/health', `--heartbeat=${isFullRun ? '5s' : '50ms'}`],
    });
    const answers = (status: number) => async () => (await orders.call('probed')).status === status;
    await until('it is up', answers(200));
    // The application fails between two probes.
    if (isFullRun) await sleep(2000);
    health = 500;
    const failedAt = performance.now();
    await until('it is out of service', answers(503));
    const outAt = performance.now();
    expect(mesh.lines.join('\n')).toContain('/health answers 500');
    health = 200;
    await until('it is up again', answers(200));
    if (!isFullRun) return;
    expect(outAt - failedAt).toBeGreaterThan(10_000);
    reportMeasurement('time to leave in ms', outAt - failedAt, 15_000);
    reportMeasurement('time to return in ms', performance.now() - outAt, 5000);
  });

  it('reports why it is not ready, and becomes ready when its service is added', async () => {
    await using late = await mesh.instance('late', { wait: false });
    await expect
      .poll(() => late.sidecar.notReady(), { timeout: 20_000 })
      .toContain('no ServiceMesh has the service default/late');
    expect((await callPort(late.sidecar.admin.port, '/readyz')).status).toBe(503);
    await mesh.apply(manifest(...services, 'late'));
    await until('it serves', async () => (await orders.call('late')).status === 200);
    expect((await callPort(late.sidecar.admin.port, '/readyz')).status).toBe(200);
  });

  it('names the flag whose port is in use', async () => {
    await using other = createServer();
    await listen(other);
    const flags = [`--outgoing=127.0.0.1:${(other.address() as AddressInfo).port}`];
    await using blocked = await mesh.instance('stock', { flags, wait: false });
    await expect.poll(() => blocked.sidecar.notReady(), { timeout: 20_000 }).toContain('cannot listen at --outgoing');
  });

  it('serves from its state folder without an operator, whose restart empties no service', async () => {
    const flags = [`--state-dir=${join(mesh.dir, 'kept')}`, '--port=0'];
    await (await mesh.instance('orders', { flags }))[Symbol.asyncDispose]();
    await mesh.stopOperator();
    await using again = await mesh.instance('orders', { flags, wait: false });
    expect((await again.call('stock')).status).toBe(200);
    await mesh.startOperator();
    const known = mesh.operator.control.store.list('EndpointSlice').map(({ name }) => name);
    expect(known).toContain(`stock.127.0.0.1.${stock.sidecar.portOf('incoming')}`);
    while (again.sidecar.notReady() !== null) {
      expect((await again.call('stock')).status).toBe(200);
      await sleep(10);
    }
    expect((await again.call('stock')).status).toBe(200);
  });
});
