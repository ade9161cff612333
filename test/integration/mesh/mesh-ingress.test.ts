// A proxy of the gateway calls a service of the mesh, whose sidecars demand mutual TLS.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { startProxy } from '#proxy/main.ts';
import { watchedLog } from '#test/support/logged-errors.ts';
import { readProxySettings } from '#proxy/settings.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { callPort, startMesh, type MeshInstance } from '#test/support/gateway/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';

const run = new AsyncDisposableStack();
let original: MeshInstance;
let shadow: MeshInstance;
let serverPort = 0;
let ingressPort = 0;
let consoleLink = '';

const manifests = (): string => `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: shop }
spec:
  services: [{ name: stock }]
  canaries:
    - name: s1-shadow
      selector: { matchServices: [stock], matchInstanceLabels: { copy: s1 } }
      trafficRules: { headers: { X-Mesh-Shadow: { exact: s1 } } }
      fallback: false
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: web }
spec:
  address: 127.0.0.1
  port: ${serverPort}
  rules:
    - host: shop.example
      paths: [{ pathRegexp: '^/api/(.*)', rewriteTarget: /$1, meshService: stock }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  annotations: { easegress.ingress.kubernetes.io/mesh: 'true', easegress.ingress.kubernetes.io/rewrite-target: / }
spec:
  ingressClassName: easegress
  rules:
    - host: shop.example
      http: { paths: [{ path: /api, pathType: Prefix, backend: { service: { name: stock, port: { number: 80 } } } }] }
`;

const call = (port: number, headers: Record<string, string> = {}) =>
  callPort(port, '/api/x', { headers: { host: 'shop.example', ...headers } });

beforeAll(async () => {
  [serverPort, ingressPort] = [await reservePort(), await reservePort()];
  const mesh = run.use(
    await startMesh(manifests(), ['--console', '--ingress-ports', `${ingressPort},${await reservePort()}`]),
  );
  consoleLink = mesh.operator.consoleLink ?? '';
  original = await mesh.instance('stock');
  shadow = await mesh.instance('stock', { name: 'shadow', labels: 'copy=s1' });
  const flags = ['--threads=0', '--admin=127.0.0.1:0', '--access-log=off', ...mesh.access];
  run.use(await startProxy(readProxySettings(flags, {}), { log: watchedLog() }));
  await until(
    'the proxy reaches the service',
    async () => (await call(serverPort).catch(() => null))?.status === 200,
    10,
  );
}, 30_000);

afterAll(() => run.disposeAsync());

async function counted(): Promise<number> {
  const lines = (await original.metrics())
    .split('\n')
    .filter((line) => line.startsWith('easegress_mesh_requests_total'));
  const line = lines.find(
    (each) => each.includes('source_service="ingress"') && each.includes('destination_service="stock"'),
  );
  return Number(line?.split(' ').at(-1));
}

it.each([
  ['an HTTPServer', () => serverPort],
  ['an Ingress', () => ingressPort],
])('routes from %s to the service and to its shadow copy', async (_kind, port) => {
  const before = await counted();
  const traceId = '4bf92f3577b34da6a3ce929d0e0e4736';
  for (let n = 0; n < 5; n++) {
    expect((await call(port(), { traceparent: `00-${traceId}-00f067aa0ba902b7-01` })).instance).toBe('stock');
    expect((await call(port(), { 'x-mesh-shadow': 's1' })).instance).toBe('shadow');
  }
  const headers = { host: 'shop.example', traceparent: expect.stringContaining(traceId) };
  expect(original.seen.at(-1)).toMatchObject({ url: '/x', headers });
  expect(shadow.seen.at(-1)).toMatchObject({ url: '/x', headers: { 'x-mesh-service-canary': 's1-shadow' } });
  expect((await call(port(), { host: 'other.example' })).status).toBe(404);
  await expect.poll(counted).toBe(before + 5);
});

it('shows the gateway as a caller in the console', async () => {
  const client = await ConsoleClient.open(consoleLink);
  await call(serverPort);
  expect((await client.get('/api/calls')).rows).toMatchObject([{ from: 'gateway', to: 'default/stock' }]);
});

it.each(['x-mesh-rpc-service', 'x_mesh_rpc_service'])(
  'does not let a client of the gateway choose with %s whom the application calls',
  async (name) => {
    expect((await call(serverPort, { [name]: 'payments' })).instance).toBe('stock');
    expect(original.seen.at(-1)?.headers).not.toHaveProperty(name);
  },
);

it('never sends requests for a shadow copy to the original', async () => {
  await shadow.stop();
  const seen = original.seen.length;
  expect((await call(serverPort, { 'x-mesh-shadow': 's1' })).status).toBe(503);
  expect(original.seen).toHaveLength(seen);
});

it('tells a client of the gateway nothing about an application that is down', async () => {
  original.application.close().closeAllConnections();
  const { status, headers, body } = await call(serverPort);
  expect([status, body, Object.keys(headers).filter((name) => name.startsWith('x-mesh'))]).toEqual([503, '', []]);
});
