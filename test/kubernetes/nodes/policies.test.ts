// The NetworkPolicies of the chart and of the manual, on nodes that enforce them.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { meshServiceLabel } from '#operator/features/mesh/resources/pod.ts';
import { command, kubectl, TestSpace, upgradeTo } from '#test/support/kubernetes/cluster.ts';

const apiVersion = 'easegress.megaease.com/v1alpha1';
const poll = { timeout: 60_000, interval: 1000 };
const proxy = `easegress-proxy.${inject('cluster').namespace}`;
let space: TestSpace;

const peer = (role: string) => [{ namespaceSelector: {}, podSelector: { matchLabels: { role } } }];

function client(name: string, labels: object, annotations: object = {}) {
  const container = {
    name: 'main',
    image: inject('cluster').image,
    command: ['node', '-e', 'setInterval(() => {}, 1e6)'],
  };
  const spec = { containers: [container], terminationGracePeriodSeconds: 1 };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels, annotations }, spec };
}

const inPod = async (pod: string, script: string): Promise<string> =>
  (await space.kubectl('exec', pod, '-c', 'main', '--', 'node', '-e', script)).trim();

function reaches(pod: string, host: string, port: number): Promise<string> {
  const end = (word: string) => `() => { console.log('${word}'); process.exit(); }`;
  return inPod(pod, `net.connect(${port}, '${host}', ${end('open')}); setTimeout(${end('closed')}, 3000)`);
}

function statusAt(pod: string, target: object): Promise<string> {
  return inPod(
    pod,
    `http.get(${JSON.stringify(target)}, ({ statusCode }) => { console.log(statusCode + ''); process.exit(); })`,
  );
}

function addressOf(selector: string): Promise<string> {
  const ready = '{.items[?(@.status.containerStatuses[0].ready==true)].status.podIP}';
  return kubectl('get', 'pods', '-A', '-l', selector, '-o', `jsonpath=${ready}`).then((all) => all.split(' ')[0] ?? '');
}

beforeAll(async () => {
  space = await TestSpace.create();
  await upgradeTo({
    networkPolicy: { enabled: true, from: peer('client'), adminFrom: peer('monitor') },
    functions: { namespaces: [space.name] },
    mesh: { enabled: true },
  });
  await kubectl('rollout', 'status', 'deployment/easegress-operator');
  const spec = {
    runtime: 'inline',
    source: { inline: "export default () => new Response('ok')" },
    route: { hosts: ['f.test'] },
  };
  await space.apply([
    ...['client', 'monitor', 'stranger'].map((role) => client(role, { role })),
    { apiVersion, kind: 'FunctionSpec', metadata: { name: 'f' }, spec },
  ]);
  await space.kubectl(
    'wait',
    'pod/client',
    'pod/monitor',
    'pod/stranger',
    'function/f',
    '--for=condition=Ready',
    '--timeout=90s',
  );
});

afterAll(async () => {
  await space.leave();
  await upgradeTo();
});

it.each([
  ['proxy', 80, 'client'],
  ['proxy', 9090, 'monitor'],
  ['operator', 9091, 'monitor'],
  ['operator', 9443, 'no other'],
  ['runner', 8070, 'no other'],
  ['runner', 9092, 'monitor'],
])('opens the %s on port %i to %s Pod', async (component, port, allowed) => {
  const pods = ['client', 'monitor', 'stranger'];
  const open = async () => {
    const address = await addressOf(`app.kubernetes.io/component=${component}`);
    const results = await Promise.all(pods.map((pod) => reaches(pod, address, port).catch(String)));
    return pods.filter((_, index) => results[index] !== 'closed');
  };
  await expect.poll(open, poll).toEqual(pods.filter((pod) => pod === allowed));
});

it('lets the proxies call the runner, and helm test the release', async () => {
  await expect.poll(() => statusAt('client', { host: proxy, headers: { host: 'f.test' } }), poll).toBe('200');
  expect(await command('helm', ['test', 'easegress', '-n', inject('cluster').namespace])).toContain('Succeeded');
});

it("closes an application's own port with the policy of the manual, and keeps the mesh open", async () => {
  const names = ['orders', 'stock'];
  const stock = { name: 'main', image: inject('cluster').echo, ports: [{ containerPort: 3000 }] };
  const pod = (name: string, annotations = {}, more = {}) => {
    const base = client(name, { [meshServiceLabel]: name }, annotations);
    return { ...base, spec: { ...base.spec, serviceAccountName: name, ...more } };
  };
  await space.apply([
    ...names.map((name) => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name } })),
    {
      apiVersion,
      kind: 'ServiceMesh',
      metadata: { name: 'shop' },
      spec: { services: names.map((name) => ({ name })) },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'stock' },
      spec: { selector: { [meshServiceLabel]: 'stock' }, ports: [{ port: 80, targetPort: 3000 }] },
    },
    pod('orders', { 'easegress.megaease.com/mesh-port': 'none' }),
    pod('stock', {}, { containers: [{ ...stock, readinessProbe: { httpGet: { port: 3000 }, periodSeconds: 1 } }] }),
  ]);
  await space.kubectl('wait', 'pod/orders', 'pod/stock', '--for=condition=Ready', '--timeout=90s');
  const address = await addressOf(`${meshServiceLabel}=stock`);
  expect(await reaches('stranger', address, 3000)).toBe('open');

  const manual = await readFile(join(import.meta.dirname, '../../../docs/operations/mesh-identity.md'), 'utf8');
  await space.apply(/apiVersion: networking.k8s.io\/v1\nkind: NetworkPolicy[^`]+/.exec(manual)?.[0] ?? '');
  for (const from of ['stranger', 'orders']) await expect.poll(() => reaches(from, address, 3000), poll).toBe('closed');
  const throughMesh = { host: '127.0.0.1', port: 13_002, headers: { host: 'stock' } };
  await expect.poll(() => statusAt('orders', throughMesh), poll).toBe('200');
});
