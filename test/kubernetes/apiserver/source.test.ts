// The Kubernetes source on a real API server: the contract of every source, and what is specific to this one.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { logBugsTo } from '#proxy/common/process/contain.ts';
import { type Mapping, mappingOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { httpServerKind } from '#operator/resources/http-server/http-server.ts';
import { serviceKind } from '#operator/resources/builtin/service.ts';
import { openSource, openSourceOf } from '#test/support/kubernetes/cluster-source.ts';
import { describeObjectSource, ObjectWitness } from '#test/support/suites/object-source-contract.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';

const { kubeconfig } = inject('apiServer');

const grantNames = { kind: 'TestGrant', group: 'test.easegress.invalid', version: 'v1', plural: 'testgrants' } as const;

const grantCrd = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${grantNames.plural}.${grantNames.group}` },
  spec: {
    group: grantNames.group,
    scope: 'Namespaced',
    names: { kind: grantNames.kind, plural: grantNames.plural },
    versions: [
      {
        name: grantNames.version,
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

describeObjectSource('a Kubernetes API server', async () => {
  const namespace = await TestNamespace.create();
  const opened = await openSource(kubeconfig, namespace.name);
  const { source } = opened;
  return {
    source: { start: (listener) => source.start(listener), [Symbol.asyncDispose]: () => source[Symbol.asyncDispose]() },
    async put(kind, name, spec) {
      await namespace.put(kind, name, spec);
    },
    remove: (kind, name) => namespace.remove(kind, name),
    async [Symbol.asyncDispose]() {
      await opened[Symbol.asyncDispose]();
      namespace[Symbol.dispose]();
    },
  };
});

describe('the Kubernetes source', () => {
  it('keeps only the parts of an object that a stage reads or that status needs', async () => {
    using namespace = await TestNamespace.create();
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{"a": 1}', mine: 'yes' };
    await namespace.apply({
      apiVersion: 'easegress.megaease.com/v1alpha1',
      kind: 'HTTPServer',
      metadata: { name: 'web', annotations, labels: { team: 'a' } },
      spec: { port: 80 },
    });
    await namespace.apply({
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: 'web-1', labels: { 'kubernetes.io/service-name': 'web' }, annotations: { changed: 'now' } },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['10.77.0.1'], targetRef: { kind: 'Pod', name: 'web-1' }, hostname: 'web-1' }],
      ports: [{ name: 'http', port: 80 }],
    });
    await using opened = await openSource(kubeconfig, namespace.name);
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    const key = `HTTPServer/${namespace.name}/web`;
    const { createdAt, ...web } = witness.objects.get(key) ?? { createdAt: '' };
    expect(web).toEqual({
      kind: 'HTTPServer',
      namespace: namespace.name,
      name: 'web',
      generation: 1,
      labels: { team: 'a' },
      annotations: { mine: 'yes' },
      spec: { port: 80 },
      location: '',
      imported: false,
      lastWrite: { manager: 'test', time: expect.any(String) },
    });
    expect(createdAt).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
    expect(opened.source.observed(key)).toMatchObject({ uid: expect.stringMatching(/^[0-9a-f-]{36}$/), status: {} });
    expect(witness.objects.get(`EndpointSlice/${namespace.name}/web-1`)).toMatchObject({
      annotations: {},
      spec: {
        addressType: 'IPv4',
        endpoints: [{ addresses: ['10.77.0.1'], conditions: {}, targetRef: { kind: 'Pod', name: 'web-1' } }],
        ports: [{ name: 'http', port: 80, protocol: 'TCP' }],
      },
    });
  });

  it('reads the namespaces that are named, and no other', async () => {
    using one = await TestNamespace.create();
    using two = await TestNamespace.create();
    using other = await TestNamespace.create();
    for (const namespace of [one, two, other]) await namespace.put('HTTPServer', 'web', { port: 80 });
    // More namespaces than a client keeps connections by default, including some that do not exist.
    const none = Array.from({ length: 12 }, (_, n) => `none-${n}`);
    await using opened = await openSource(kubeconfig, one.name, ...none, two.name);
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    expect([...witness.objects.keys()].toSorted()).toEqual(
      [`HTTPServer/${one.name}/web`, `HTTPServer/${two.name}/web`].toSorted(),
    );
    await two.remove('HTTPServer', 'web');
    await witness.until(() => witness.objects.size === 1);
  });

  it('reads the whole cluster, including cluster-scoped objects', async () => {
    using namespace = await TestNamespace.create();
    await namespace.put('HTTPServer', 'web', { port: 80 });
    const name = `class-${namespace.name}`;
    await namespace.apply({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata: { name },
      spec: { controller: 'megaease.com/ingress-controller' },
    });
    await using opened = await openSource(kubeconfig);
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    expect(witness.objects.has(`HTTPServer/${namespace.name}/web`)).toBe(true);
    expect(witness.objects.get(`IngressClass//${name}`)?.spec['controller']).toBe('megaease.com/ingress-controller');
    await namespace.remove('IngressClass', name);
    await witness.until(() => !witness.objects.has(`IngressClass//${name}`));
  });

  it('reports which namespaces are being deleted', async () => {
    using namespace = await TestNamespace.create();
    using other = await TestNamespace.create();
    await using opened = await openSource(kubeconfig);
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    expect(witness.terminating.has(namespace.name)).toBe(false);
    // Nothing in this ring empties namespaces, so the namespace stays in deletion.
    await namespace.client.request({ method: 'DELETE', path: `/api/v1/namespaces/${namespace.name}` });
    await witness.until(() => witness.terminating.has(namespace.name));
    expect(witness.terminating.has(other.name)).toBe(false);
    await using later = await openSource(kubeconfig);
    const latecomer = new ObjectWitness();
    await later.source.start(latecomer.listen);
    expect(latecomer.terminating.has(namespace.name)).toBe(true);
  });

  it('starts without permissions for optional kinds, and reads them once they are granted', async () => {
    using namespace = await TestNamespace.create();
    await namespace.put('HTTPServer', 'web', { port: 80 });
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'shop' },
      spec: { ports: [{ port: 80 }] },
    });
    const dir = await mkdtemp(join(tmpdir(), 'easegress-source-'));
    const limited = await namespace.limitedKubeconfig(dir);
    const servers = { apiGroups: [httpServerKind.group], resources: [httpServerKind.plural], verbs: ['list', 'watch'] };
    await namespace.grant([servers]);
    const services = { ...serviceKind, optional: 'no Service is reached' };
    await using opened = await openSourceOf(limited, {
      namespaces: [namespace.name],
      kinds: [httpServerKind, services],
    });
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    expect(witness.names()).toEqual(['HTTPServer/web']);
    expect(opened.lines).toEqual([
      {
        level: 'warn',
        message: expect.stringMatching(/grant `list and watch` on services .*; until then no Service is reached$/),
      },
    ]);
    await namespace.grant([servers, { apiGroups: [''], resources: ['services'], verbs: ['list', 'watch'] }]);
    await witness.until(() => witness.names().includes('Service/shop'));
    expect(witness.synced).toBe(1);
    await rm(dir, { recursive: true });
  });

  it('works without a kind that a cluster may lack, and reads it when it appears', async () => {
    using namespace = await TestNamespace.create();
    await namespace.put('HTTPServer', 'web', { port: 80 });
    const grants = { ...httpServerKind, ...grantNames, optional: 'no other namespace is reached' } as const;
    const what = { namespaces: [namespace.name], kinds: [httpServerKind, grants] };
    await using opened = await openSourceOf(kubeconfig, what);
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    expect(witness.names()).toEqual(['HTTPServer/web']);
    expect(opened.lines.map(({ level }) => level)).toEqual(['info']);
    await namespace.apply(grantCrd);
    const { group, version, plural } = grantNames;
    const path = `/apis/${group}/${version}/namespaces/${namespace.name}/${plural}`;
    const body = { apiVersion: `${group}/${version}`, kind: grantNames.kind, metadata: { name: 'a' } };
    await expect
      .poll(
        () =>
          namespace.client.request({ method: 'POST', path, body }).then(
            () => 'made',
            () => 'not yet',
          ),
        {
          timeout: 20_000,
        },
      )
      .toBe('made');
    await witness.until(() => witness.names().includes('TestGrant/a'));
    expect(witness.synced).toBe(1);
  });

  it('reads ConfigMaps only if enabled, and only those that a filter refers to', async () => {
    using namespace = await TestNamespace.create();
    const configMap = (name: string, value: string) =>
      namespace.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { value } });
    await Promise.all(['texts', 'others'].map((name) => configMap(name, 'one')));
    const data = { text: { valueFrom: { configMapKeyRef: { name: 'texts', key: 'value' } } } };
    await namespace.put('Pipeline', 'web', { filters: [{ name: 'mock', kind: 'Mock', rules: [{ code: 200 }] }], data });
    const what = { namespaces: [namespace.name] };
    await using without = await openSourceOf(kubeconfig, what);
    const [reader, witness] = [new ObjectWitness(), new ObjectWitness()];
    await without.source.start(reader.listen);
    expect([reader.names(), without.source.counts().has('ConfigMap')]).toEqual([['Pipeline/web'], false]);
    await using opened = await openSourceOf(kubeconfig, { ...what, configMaps: true });
    await opened.source.start(witness.listen);
    expect(witness.names()).toEqual(['ConfigMap/texts', 'Pipeline/web']);
    const reported = () => witness.objects.get(`ConfigMap/${namespace.name}/texts`)?.spec;
    expect(reported()).toEqual({ data: { value: 'one' } });
    await configMap('texts', 'two');
    await witness.until(() => JSON.stringify(reported()) === '{"data":{"value":"two"}}');
    expect(opened.source.secrets).toBe(0);
  });

  it('reports each page of the first list, and then that it is synced', async () => {
    using namespace = await TestNamespace.create();
    const count = 620;
    for (let first = 0; first < count; first += 20) {
      const names = Array.from({ length: Math.min(20, count - first) }, (_, n) => `web-${first + n}`);
      await Promise.all(names.map((name) => namespace.put('HTTPServer', name, { port: 80 })));
    }
    await using opened = await openSource(kubeconfig, namespace.name);
    const witness = new ObjectWitness();
    await opened.source.start(witness.listen);
    expect(witness.names()).toHaveLength(count);
    expect(witness.batches.map((batch) => batch.length)).toEqual([500, count - 500, 1]);
  });
});

describe('a bug that one object of a list triggers', () => {
  it('costs no other object of its page, wherever it throws', async () => {
    using namespace = await TestNamespace.create();
    // The first page has 500 objects.
    const names = Array.from({ length: 520 }, (_, index) => `site-${String(index).padStart(3, '0')}`);
    for (let at = 0; at < names.length; at += 20)
      await Promise.all(names.slice(at, at + 20).map((name) => namespace.put('HTTPServer', name, { port: 80 })));
    const failFor = (name: unknown, odd: string) => {
      if (name === odd) throw new TypeError(`a planted bug for ${odd}`);
    };
    const kind = {
      ...httpServerKind,
      project: ({ metadata, spec }: Mapping) => (failFor(memberOf(metadata, 'name'), 'site-001'), mappingOf(spec)),
      references: ({ name }: { name: string }) => (failFor(name, 'site-002'), []),
    };
    const logged: unknown[] = [];
    using _bugs = logBugsTo({ error: ({ object }) => void logged.push(object) });
    await using opened = await openSourceOf(kubeconfig, { namespaces: [namespace.name], kinds: [kind] });
    const witness = new ObjectWitness();
    await opened.source.start((events) => {
      for (const event of events) failFor(event.type === 'upsert' && event.object.name, 'site-003');
      witness.listen(events);
    });
    const objects = [...witness.objects.values()];
    expect(objects.map(({ name }) => name).toSorted()).toEqual(names.filter((name) => name !== 'site-003'));
    expect(objects.filter(({ hitBug }) => hitBug).map(({ name }) => name)).toEqual(['site-001', 'site-002']);
    expect(logged).toContain(`HTTPServer/${namespace.name}/site-001`);
  });
});
