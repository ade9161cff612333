// How traces and `easegress explain` name the services, routes and instances of a mesh.

import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { explainCommand } from '#operator/commands/explain/explain.ts';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { startMesh } from '#test/support/gateway/mesh.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startSpanSink } from '#test/support/servers/spans.ts';

const manifests = `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: shop }
spec: { services: [{ name: orders }, { name: stock }, { name: rates }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: items }
spec:
  parentRefs: [{ group: '', kind: Service, name: stock }]
  rules: [{ matches: [{ path: { value: /items } }], backendRefs: [{ name: stock, port: 80 }] }]
`;

const run = new AsyncDisposableStack();
afterAll(() => run.disposeAsync());
const sink = run.use(await startSpanSink());
const mesh = run.use(await startMesh(manifests, ['--debug-port=0']));
const flags = ['--tracing-protocol=http/json', `--tracing-endpoint=http://127.0.0.1:${sink.port}`];
const stock = await mesh.instance('stock', { flags });
const orders = await mesh.instance('orders', { flags });

it('explain lists the instances that sidecars have announced', async () => {
  const known = ['--from', 'orders', '-f', join(mesh.dir, 'manifests'), '--debug', String(mesh.operator.debugPort)];
  const ask = (place: string) =>
    runCommand((argv, terminal) => explainCommand(argv, terminal, explain), [place, ...known]);
  const { code, out } = await ask('stock/items');
  expect([code, out]).toEqual([0, expect.stringContaining(`127.0.0.1:${stock.sidecar.portOf('incoming')}`)]);
  expect((await ask('rates/')).code).toBe(1);
});

it('spans name their service, the called service and the route', async () => {
  expect((await orders.call('stock', '/items/7')).status).toBe(200);
  // A sidecar flushes its spans when it stops.
  await Promise.all([orders.stop(), stock.stop()]);
  const spans = sink.spans.filter(({ name }) => !name.startsWith('filter '));
  const named = spans.map(({ name, attributes }) => `${attributes['service.name']}: ${name}`);
  expect(named.toSorted()).toEqual([
    'orders: GET stock',
    'orders: GET stock/items/*',
    'stock: GET application',
    'stock: GET stock/*',
  ]);
  expect(spans.flatMap(({ attributes }) => attributes['easegress.route'] ?? [])).toEqual(['HTTPRoute/default/items']);
  expect(spans.find(({ name }) => name === 'GET stock')?.attributes).toMatchObject({
    'service.namespace': 'default',
    'peer.service': 'stock',
  });
});
