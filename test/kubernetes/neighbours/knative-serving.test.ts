// Knative Serving itself, with the chart as its ingress and `tenancy: strict`.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it, vi } from 'vitest';
import { importProgram, neighbour } from '#hack/cluster/images.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace, upgradeTo } from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under } from '#test/support/kubernetes/cluster-load.ts';

const poll = { timeout: 120_000, interval: 1000 };
const serving = (...args: string[]) => command('kubectl', ['-n', 'knative-serving', ...args]);
let space: TestSpace;
let other: TestSpace;
let address = '';
let host = '';

async function installServing(): Promise<void> {
  const folder = await neighbour('knative-serving');
  for (const name of ['queue', 'activator', 'autoscaler', 'controller', 'webhook']) {
    await importProgram(`knative.test/${name}:1`, join(folder, name));
  }
  const core = join(folder, 'core');
  await command('kubectl', ['apply', '--server-side', '-f', join(core, '300-resources')]);
  await command('kubectl', ['wait', '--for=condition=Established', 'crd', '--all']);
  const files = (await readdir(core, { recursive: true })).filter((file) =>
    /^(?!300-|999-).*(?<!-hpa)\.yaml$/.test(file),
  );
  const texts = await Promise.all(files.toSorted().map((file) => readFile(join(core, file), 'utf8')));
  const manifests = texts.join('\n---\n').replaceAll(/ko:\/\/knative.dev\/serving\/cmd\/(\w+)/g, 'knative.test/$1:1');
  await command('kubectl', ['apply', '-f', '-'], manifests.replaceAll(/^( +cpu:) \d+m$/gm, '$1 0m'));
  await serving(
    'create',
    'configmap',
    'config-network',
    '--from-literal=ingress-class=easegress.ingress.networking.knative.dev',
    '--from-literal=autocreate-cluster-domain-claims=true',
  );
  await serving('wait', '--for=condition=Available', 'deployment', '--all', '--timeout=120s');
  for (const [name, data] of Object.entries({
    deployment: { 'registries-skipping-tag-resolving': 'easegress.test', 'queue-sidecar-cpu-request': '1m' },
    autoscaler: { 'stable-window': '6s', 'scale-to-zero-grace-period': '6s' },
    domain: { 'knative.test': '' },
  })) {
    const patch = () => serving('patch', `configmap/config-${name}`, '--type=merge', '-p', JSON.stringify({ data }));
    await vi.waitFor(patch, poll);
  }
}

async function deploy(at: TestSpace, revision: string, labels = {}): Promise<void> {
  const containers = [{ image: inject('cluster').echo, env: [{ name: 'SERVICE_NAME', value: revision }] }];
  const spec = {
    template: { metadata: { name: `web-${revision}` }, spec: { containers, timeoutSeconds: 60 } },
  };
  await at.apply([{ apiVersion: 'serving.knative.dev/v1', kind: 'Service', metadata: { name: 'web', labels }, spec }]);
  await at.kubectl('wait', 'ksvc/web', '--for=condition=Ready', '--timeout=120s');
}

async function shift(traffic: readonly object[]): Promise<void> {
  await space.kubectl('patch', 'ksvc/web', '--type=merge', '-p', JSON.stringify({ spec: { traffic } }));
  await space.kubectl('wait', 'ksvc/web', '--for=condition=Ready', '--timeout=120s');
}

async function revisionAt(name: string, at = address): Promise<string> {
  const { status, body } = await askAt(at, name);
  return status === 200 ? JSON.parse(body).service : `${status}`;
}

async function untilZero(service: string): Promise<void> {
  const selector = `serving.knative.dev/service=${service}`;
  const replicas = () =>
    space.kubectl('get', 'deployments', '-l', selector, '-o', 'jsonpath={.items[*].spec.replicas}');
  await expect.poll(replicas, poll).toMatch(/^0( 0)*$/);
}

beforeAll(async () => {
  [space, other] = [await TestSpace.create(), await TestSpace.create()];
  await installServing();
  await upgradeTo({
    tenancy: 'strict',
    knative: { enabled: true },
    functions: { namespaces: [space.name], runtimes: ['knative'] },
  });
  address = await proxyAddress();
  host = `web.${space.name}.knative.test`;
});

afterAll(async () => {
  await serving('scale', 'deployment', 'activator', 'autoscaler', 'controller', '--replicas=0');
  await upgradeTo();
});

it('serves a Service as soon as it is ready', async () => {
  await deploy(space, 'a');
  expect(await revisionAt(host)).toBe('a');
});

it('loses no request while a new revision takes over', async () => {
  expectNothingLost(await under({ address, host }, () => deploy(space, 'b')));
  expect(await revisionAt(host)).toBe('b');
});

it('splits requests between revisions, and serves a tag', async () => {
  await shift([
    { revisionName: 'web-a', percent: 50, tag: 'old' },
    { revisionName: 'web-b', percent: 50 },
  ]);
  expect(new Set(await Promise.all(Array.from({ length: 40 }, () => revisionAt(host))))).toEqual(new Set(['a', 'b']));
  expect(await revisionAt(`old-${host}`)).toBe('a');
  await shift([{ latestRevision: true, percent: 100 }]);
});

it('scales from zero', async () => {
  await untilZero('web');
  expect(await revisionAt(host)).toBe('b');
});

it('serves a DomainMapping with its certificate', async () => {
  const authority = testAuthority('shop');
  const spec = {
    ref: { apiVersion: 'serving.knative.dev/v1', kind: 'Service', name: 'web' },
    tls: { secretName: 'shop' },
  };
  await space.apply([
    tlsSecret('shop', authority.server('a.test')),
    { apiVersion: 'serving.knative.dev/v1beta1', kind: 'DomainMapping', metadata: { name: 'a.test' }, spec },
  ]);
  await space.kubectl('wait', 'domainmapping/a.test', '--for=condition=Ready', '--timeout=60s');
  const { text } = await askTls({ host: address, port: 443, servername: 'a.test', ca: authority.ca });
  expect(text).toContain('"service":"b"');
});

it('keeps a cluster-local Service of another tenant off the public port, whatever headers the client sends', async () => {
  await deploy(other, 'private', { 'networking.knative.dev/visibility': 'cluster-local' });
  const name = `web.${other.name}.svc.cluster.local`;
  expect(
    await revisionAt(name, await kubectl('get', 'service/easegress-private', '-o', 'jsonpath={.spec.clusterIP}')),
  ).toBe('private');
  expect(await revisionAt(name)).toBe('404');
  const steering = `Knative-Serving-Namespace: ${other.name}\r\nKnative-Serving-Revision: web-private\r\n`;
  for (const more of ['', 'Connection: Knative-Serving-Namespace, Knative-Serving-Revision\r\n']) {
    await using connection = new KeptConnection(80, address);
    const { body } = await connection.ask(get('/', host).replace(/\r\n$/, `${steering}${more}\r\n`));
    expect(body).toContain('"service":"b"');
  }
});

it('runs a function with `runtime: knative`, also from zero', async () => {
  const spec = {
    runtime: 'knative',
    image: inject('cluster').echo,
    route: { hosts: ['f.test'] },
    scale: { idleTimeout: '5s' },
  };
  await space.apply([
    { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'FunctionSpec', metadata: { name: 'f' }, spec },
  ]);
  await space.kubectl('wait', 'function/f', '--for=condition=Ready', '--timeout=120s');
  expect(await askAt(address, 'f.test')).toMatchObject({
    status: 200,
    body: expect.stringContaining('"host":"f.test"'),
  });
  await untilZero('f');
  expect((await askAt(address, 'f.test')).status).toBe(200);
});
