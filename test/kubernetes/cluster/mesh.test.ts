// The mesh as the chart installs it: Pods get their sidecars from the webhook, in a namespace that enforces the Pod Security
// Standard `restricted`.

import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { meshServiceLabel } from '#operator/features/mesh/resources/pod.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';

const chart = join(import.meta.dirname, '../../../charts/easegress');
const pollOptions = { timeout: 90_000, interval: 1000 };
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
    const reported = await Promise.all([
      space.kubectl('get', 'events'),
      space.kubectl('logs', '-l', meshServiceLabel, '--all-containers', '--ignore-errors', '--tail=15').catch(String),
      kubectl('logs', '-l', 'app.kubernetes.io/component=operator', '--tail=15'),
    ]);
    throw new Error(`${object} is not ${condition}:\n${reported.join('\n')}`, { cause: error });
  }
}

/** The container serves port 3000. */
function serviceOf(name: string, container: object, replicas = 1) {
  const metadata = { name };
  const labels = { [meshServiceLabel]: name };
  const template = { metadata: { labels }, spec: { serviceAccountName: name, containers: [container] } };
  return [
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
      spec: { replicas, selector: { matchLabels: labels }, template },
    },
  ];
}

function nodeContainer(name: string, script: string) {
  return { name, image: inject('cluster').image, command: ['node', '--use-env-proxy', '-e', script], securityContext };
}

/** Starts a Job that runs `script` as the service `orders`. */
async function startJob(name: string, script: string): Promise<void> {
  const annotations = { 'easegress.megaease.com/mesh-port': 'none', 'easegress.megaease.com/mesh-http-proxy': 'true' };
  const template = {
    metadata: { labels: { [meshServiceLabel]: 'orders' }, annotations },
    spec: { serviceAccountName: 'orders', restartPolicy: 'Never', containers: [nodeContainer('client', script)] },
  };
  await space.apply([{ apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec: { template } }]);
}

beforeAll(async () => {
  space = await TestSpace.create();
  await kubectl('label', 'namespace', space.name, 'pod-security.kubernetes.io/enforce=restricted');
  await enable(true);
  const env = [{ name: 'SERVICE_NAME', value: 'stock' }];
  const echo = { name: 'echo', image: inject('cluster').echo, ports: [{ containerPort: 3000 }], env, securityContext };
  await space.apply([
    ...['orders', 'stock', 'rates'].map((name) => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name } })),
    {
      apiVersion: 'easegress.megaease.com/v1alpha1',
      kind: 'ServiceMesh',
      metadata: { name: 'shop' },
      spec: { services: [{ name: 'orders' }, { name: 'stock' }, { name: 'rates' }] },
    },
    ...serviceOf('stock', echo),
  ]);
  await waitFor('Available', 'deployment/stock');
}, 360_000);

afterAll(async () => {
  await space.leave();
  await enable(false);
});

it('lets a Job call a service with its first request, and complete', async () => {
  const script = `require('node:http').get('http://stock/items', (response) => response.pipe(process.stdout))`;
  await startJob('orders', script);
  await waitFor('Complete', 'job/orders');
  // Only sidecars add X-Forwarded-For.
  expect(JSON.parse(await space.kubectl('logs', 'job/orders', '-c', 'client'))).toMatchObject({
    service: 'stock',
    path: '/items',
    headers: { 'X-Forwarded-For': [expect.stringContaining('127.0.0.1')] },
  });
});

it('loses no call when a Pod without preStop is deleted, whose own port is closed', async () => {
  const server = `process.on('SIGTERM', () => process.exit());
    require('node:http').createServer((_, response) => response.end(process.env.HOSTNAME)).listen(3000, '127.0.0.1')`;
  await space.apply(serviceOf('rates', { ...nodeContainer('app', server), ports: [{ containerPort: 3000 }] }, 2));
  await waitFor('Available', 'deployment/rates');
  const ofFirst = (field: string): Promise<string> =>
    space.kubectl('get', 'pods', '-l', `${meshServiceLabel}=rates`, '-o', `jsonpath={.items[0].${field}}`);
  const [pod, address] = [await ofFirst('metadata.name'), await ofFirst('status.podIP')];

  // It sends 50 requests a second with fetch(), until the deleted Pod has answered none of the last 250.
  await startJob(
    'load',
    `(async () => {
      for (let others = -Infinity; others < 250; others++) {
        const response = await fetch('http://rates/');
        const text = await response.text();
        if (text === '${pod}') others = 0;
        console.log(response.status, text.trim());
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    })()`,
  );
  const log = (): Promise<string> => space.kubectl('logs', 'job/load', '-c', 'client').catch(String);
  await expect.poll(log, pollOptions).toContain(`200 ${pod}`);
  await expect(fetch(`http://${address}:3000/`)).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } });
  await space.kubectl('delete', 'pod', pod, '--wait=false');
  await waitFor('Complete', 'job/load');
  expect(
    (await log())
      .trim()
      .split('\n')
      .filter((line) => !line.startsWith('200 ')),
  ).toEqual([]);
});

it('routes from an Ingress through the sidecar to the service', async () => {
  const annotation = '--annotation=easegress.ingress.kubernetes.io/mesh=true';
  await space.kubectl('create', 'ingress', 'shop', '--class=easegress', '--rule=mesh.test/*=stock:80', annotation);
  const address = await proxyAddress();
  await expect.poll(async () => (await askAt(address, 'mesh.test')).status, pollOptions).toBe(200);
  const pod = await space.kubectl('get', 'pods', '-l', `${meshServiceLabel}=stock`, '-o', 'jsonpath={..podIP}');
  const metrics = await fetch(`http://${pod}:13000/metrics`);
  expect(await metrics.text()).toMatch(/^easegress_mesh_requests_total\{.*source_service="ingress"/m);
});
