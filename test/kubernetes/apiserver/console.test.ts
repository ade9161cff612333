// What the console shows a person depends on what the API server lets their token get.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { consoleCommand } from '#operator/commands/console.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { ask, get } from '#test/support/clients/answers.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { reservePort } from '#test/support/ports.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import { until } from '#test/support/until.ts';

const run = new AsyncDisposableStack();
const apiGroups = ['easegress.megaease.com'];
const reader = { apiGroups, resources: ['httpservers', 'pipelines'], verbs: ['get'] };
let gateway: Gateway;
let other: TestNamespace;
let origin: string;
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-console-'));
  run.defer(() => rm(dir, { recursive: true }));
  const port = await reservePort();
  origin = `http://127.0.0.1:${port}`;
  other = run.use(await TestNamespace.create());
  gateway = run.use(await Gateway.create({ flags: [`--console=${port}`], also: [other.name] }));
  const hosts = { 'mine.test': gateway.namespace, 'theirs.test': other };
  for (const [host, tenant] of Object.entries(hosts)) {
    await tenant.put('Pipeline', 'spare', { filters: [{ name: 'mock', kind: 'Mock', rules: [] }] });
    await tenant.put('Pipeline', 'fail', {
      filters: [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 500 }] }],
    });
    const rules = [{ host, paths: [{ pathPrefix: '/', backend: 'fail' }] }];
    await tenant.put('HTTPServer', 'web', { port: gateway.port, rules });
  }
  await gateway.fleet.startOperator();
  await gateway.fleet.startProxy(1);
  for (const host of Object.keys(hosts)) {
    await until(
      `${host} is served`,
      async () => (await ask(gateway.port, get('/', host)).catch(() => null))?.status === 500,
    );
  }
  await ask(gateway.port, get('/', 'nobody.test'));
});
afterAll(() => run.disposeAsync());

async function clientOf(kubeconfig: string): Promise<ConsoleClient> {
  return new ConsoleClient(origin, (await (await clusterFromKubeconfig(kubeconfig, Date.now)).access()).token);
}

let accounts = 0;

/** A new ServiceAccount with these rules in the first tenant's namespace. */
async function personWith(rules: readonly object[]): Promise<ConsoleClient> {
  const { namespace } = gateway;
  const metadata = { name: `person-${++accounts}` };
  const path = `/api/v1/namespaces/${namespace.name}/serviceaccounts`;
  await namespace.client.request({ method: 'POST', path, body: { metadata } });
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  await namespace.apply({ apiVersion, kind: 'Role', metadata, rules });
  const subjects = [{ kind: 'ServiceAccount', namespace: namespace.name, ...metadata }];
  await namespace.apply({
    apiVersion,
    kind: 'RoleBinding',
    metadata,
    roleRef: { kind: 'Role', ...metadata },
    subjects,
  });
  // The console remembers denials, so wait until the authorizer has seen the binding.
  await until('the role applies', async () => {
    const user = `system:serviceaccount:${namespace.name}:${metadata.name}`;
    const resourceAttributes = {
      namespace: namespace.name,
      verb: 'get',
      group: apiGroups[0],
      resource: 'pipelines',
      name: 'fail',
    };
    const body = { spec: { user, resourceAttributes } };
    const review = await namespace.client.request({
      method: 'POST',
      path: '/apis/authorization.k8s.io/v1/subjectaccessreviews',
      body,
    });
    return (review as { status: { allowed: boolean } }).status.allowed;
  });
  const issued = await namespace.client.request({
    method: 'POST',
    path: `${path}/${metadata.name}/token`,
    body: { spec: {} },
  });
  return new ConsoleClient(origin, (issued as { status: { token: string } }).status.token);
}

it('refuses a token that the API server does not know', async () => {
  await expect(new ConsoleClient(origin, 'guess').get('/api/overview')).rejects.toThrow(/^401/);
});

it('shows an administrator everything', async () => {
  const admin = await clientOf(inject('apiServer').kubeconfig);
  expect((await admin.get('/api/objects')).total).toBe(6);
  expect((await admin.get('/api/proxies')).rows).toHaveLength(1);
  const hosts = (await admin.get('/api/failures')).rows.map(({ host }) => host);
  expect(new Set(hosts)).toEqual(new Set(['mine.test', 'theirs.test', 'nobody.test']));
});

it('shows a tenant nothing of another tenant, and no live requests without httpservers/traffic', async () => {
  const tenant = await personWith([reader]);
  const pages = {
    objects: await tenant.get('/api/objects'),
    routes: await tenant.get('/api/routes'),
    graph: await tenant.get('/api/graph'),
    stats: await tenant.get('/api/figures', { id: 'all' }),
    problems: await tenant.get('/api/problems'),
    why: await tenant.explain({ url: `theirs.test:${gateway.port}/` }),
  };
  expect(pages).toMatchObject({
    objects: { total: 3 },
    routes: { rows: [{ hosts: ['mine.test'] }] },
    graph: { omittedRoutes: 0 },
    stats: { requests: 1 },
    problems: [{ label: expect.stringContaining('mine.test'), lastFailure: '' }],
    why: { answer: expect.stringContaining('may not get'), rules: [] },
  });
  expect(JSON.stringify(pages)).not.toContain(other.name);
  await expect(tenant.get('/api/object', { kind: 'Pipeline', namespace: other.name, name: 'fail' })).rejects.toThrow(
    /^404/,
  );
  const own = pages.graph.nodes.find(({ kind }) => kind === 'pipeline')?.id ?? '';
  expect(await tenant.get('/api/figures', { id: own })).toMatchObject({ requests: 1 });
  await expect(tenant.get('/api/figures', { id: own.replace(gateway.namespace.name, other.name) })).rejects.toThrow(
    /^404/,
  );
  await expect(tenant.get('/api/endpoints', { id: pages.routes.rows[0]?.id ?? '' })).rejects.toThrow(/^403/);
  for (const path of ['/api/failures', '/api/sample', '/api/proxies'] as const) {
    await expect(tenant.get(path)).rejects.toThrow(/^403/);
  }
});

it('shows a tenant with httpservers/traffic their own requests', async () => {
  const tenant = await personWith([reader, { apiGroups, resources: ['httpservers/traffic'], verbs: ['get'] }]);
  expect((await tenant.get('/api/failures')).rows).toMatchObject([{ host: 'mine.test', status: 500, proxy: '' }]);
  const sampledHosts = async () => {
    for (const host of ['theirs.test', 'mine.test']) await ask(gateway.port, get('/', host));
    return new Set((await tenant.get('/api/sample')).rows.map(({ host }) => host));
  };
  await expect.poll(sampledHosts, { timeout: 10_000, interval: 200 }).toEqual(new Set(['mine.test']));
});

it('follows a role that names single objects', async () => {
  const person = await personWith([{ apiGroups, resources: ['pipelines'], resourceNames: ['fail'], verbs: ['get'] }]);
  expect((await person.get('/api/objects')).rows).toMatchObject([{ kind: 'Pipeline', name: 'fail' }]);
  const detail = await person.get('/api/object', { kind: 'Pipeline', namespace: gateway.namespace.name, name: 'fail' });
  expect(detail).toMatchObject({ usedBy: [], routes: { total: 0 } });
});

/** The API server has no nodes, so a stand-in for kubectl reports the port of the console as the forwarded one. */
async function flagsToForward(): Promise<string[]> {
  const labels = {
    'app.kubernetes.io/name': 'easegress',
    'app.kubernetes.io/component': 'operator',
    'app.kubernetes.io/instance': 'edge',
  };
  const containers = [{ name: 'operator', image: 'easegress', args: ['--console=:9092'] }];
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
  const path = `/apis/apps/v1/namespaces/${other.name}/deployments`;
  await other.client.request({ method: 'POST', path, body: { metadata: { name: 'edge-operator', labels }, spec } });
  run.defer(async () => {
    await other.client.request({ method: 'DELETE', path });
  });
  const script = `case "$*" in *'deployment/edge-operator :9092') echo 'Forwarding from ${new URL(origin).host}';; esac`;
  await writeFile(join(dir, 'kubectl'), `#!/bin/sh\n${script}\nexec /bin/sleep 60\n`, { mode: 0o700 });
  return ['--release', `${other.name}/edge`];
}

it.each([
  ['a URL', () => Promise.resolve(['--url', origin])],
  ['a forwarded port', flagsToForward],
])('`easegress console` signs a browser in with the token of the kubeconfig, through %s', async (_way, flags) => {
  const { kubeconfig } = inject('apiServer');
  const stop = new AbortController();
  const printed = Promise.withResolvers<string>();
  const terminal = {
    env: { PATH: dir },
    stdin: () => Promise.resolve(Buffer.of()),
    out: printed.resolve,
    err() {},
    now: Date.now,
  };
  const running = consoleCommand([...(await flags()), '--kubeconfig', kubeconfig], terminal, stop.signal);
  try {
    const browser = await ConsoleClient.open(await Promise.race([printed.promise, running.then(String)]));
    expect(browser.origin).not.toBe(origin);
    expect(await browser.get('/api/overview')).toMatchObject({ mode: 'cluster', routes: 2 });
    await expect(browser.get('/api/figures', { id: 'gone' })).rejects.toThrow(/^404 .*does not exist/);
  } finally {
    stop.abort();
  }
  expect(await running).toBe(0);
});
