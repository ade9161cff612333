// The mesh as the chart installs it: Pods get their sidecars from the webhook, in a namespace that enforces the Pod Security
// Standard `restricted`.

import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { meshServiceLabel } from '#operator/resources/pod.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/cluster.ts';

const chart = join(import.meta.dirname, '..', '..', 'charts', 'easegress');
const patience = { timeout: 90_000, interval: 1000 };
const securityContext = {
  runAsNonRoot: true,
  runAsUser: 1000,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};
let space: TestSpace;

function enable(enabled: boolean): Promise<string> {
  const flags = ['--namespace', inject('cluster').namespace, '--reuse-values', '--wait', '--timeout', '180s'];
  const values = `mesh.enabled=${enabled},mesh.injection.failurePolicy=Fail`;
  return command('helm', ['upgrade', 'easegress', chart, ...flags, '--set', values]);
}

async function waitFor(condition: string, object: string): Promise<void> {
  try {
    await space.kubectl('wait', `--for=condition=${condition}`, object, '--timeout=120s');
  } catch (error) {
    const told = await Promise.all([
      space.kubectl('get', 'events'),
      space.kubectl('logs', '-l', meshServiceLabel, '--all-containers', '--ignore-errors', '--tail=15').catch(String),
      kubectl('logs', '-l', 'app.kubernetes.io/component=operator', '--tail=15'),
    ]);
    throw new Error(`${object} is not ${condition}:\n${told.join('\n')}`, { cause: error });
  }
}

beforeAll(async () => {
  space = await TestSpace.create();
  await kubectl('label', 'namespace', space.name, 'pod-security.kubernetes.io/enforce=restricted');
  await enable(true);
  const metadata = { name: 'stock' };
  const labels = { [meshServiceLabel]: 'stock' };
  const env = [{ name: 'SERVICE_NAME', value: 'stock' }];
  const echo = { name: 'echo', image: inject('cluster').echo, ports: [{ containerPort: 3000 }], env, securityContext };
  await space.apply([
    ...['orders', 'stock'].map((name) => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name } })),
    {
      apiVersion: 'easegress.megaease.com/v1alpha1',
      kind: 'ServiceMesh',
      metadata: { name: 'shop' },
      spec: { services: [{ name: 'orders' }, { name: 'stock' }] },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: 80, targetPort: 3000 }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { serviceAccountName: 'stock', containers: [echo] } },
      },
    },
  ]);
  await waitFor('Available', 'deployment/stock');
}, 360_000);

afterAll(async () => {
  await space.leave();
  await enable(false);
}, 200_000);

it('lets a Job call a service with its first request, and complete (M1)', { timeout: 180_000 }, async () => {
  const script = `require('node:http').get('http://stock/items', (response) => response.pipe(process.stdout))`;
  const client = { name: 'client', image: inject('cluster').image, command: ['node', '--use-env-proxy', '-e', script] };
  const annotations = { 'easegress.megaease.com/mesh-port': 'none', 'easegress.megaease.com/mesh-http-proxy': 'true' };
  const template = {
    metadata: { labels: { [meshServiceLabel]: 'orders' }, annotations },
    spec: { serviceAccountName: 'orders', restartPolicy: 'Never', containers: [{ ...client, securityContext }] },
  };
  await space.apply([{ apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'orders' }, spec: { template } }]);
  await waitFor('Complete', 'job/orders');
  // Only sidecars add X-Forwarded-For.
  expect(JSON.parse(await space.kubectl('logs', 'job/orders', '-c', 'client'))).toMatchObject({
    service: 'stock',
    path: '/items',
    headers: { 'X-Forwarded-For': [expect.stringContaining('127.0.0.1')] },
  });
});

it('leads from an Ingress through the sidecar to the service (M25)', { timeout: 120_000 }, async () => {
  const annotation = '--annotation=easegress.ingress.kubernetes.io/mesh=true';
  await space.kubectl('create', 'ingress', 'shop', '--class=easegress', '--rule=mesh.test/*=stock:80', annotation);
  const address = await proxyAddress();
  await expect.poll(async () => (await askAt(address, 'mesh.test')).status, patience).toBe(200);
  const pod = await space.kubectl('get', 'pods', '-l', `${meshServiceLabel}=stock`, '-o', 'jsonpath={..podIP}');
  const metrics = await fetch(`http://${pod}:13000/metrics`);
  expect(await metrics.text()).toMatch(/^easegress_mesh_requests_total\{.*source_service="ingress"/m);
});
