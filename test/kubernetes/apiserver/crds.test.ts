// The CRDs on the API server that validates with them: whether they are structural and within its cost limit, what
// `kubectl get` and `kubectl explain` show, and that nothing is pruned or defaulted.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { type ApiClient, ApiError } from '#operator/kubernetes/client/client.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';

const { kubeconfig } = inject('apiServer');
const folder = join(import.meta.dirname, '../../../crds');
const files = (await readdir(folder)).filter((file) => file.endsWith('.yaml'));
const collection = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

type Json = Record<string, unknown>;

interface Crd extends Json {
  readonly metadata: { readonly name: string };
  readonly spec: Json;
  readonly status?: { readonly conditions: readonly { readonly type: string; readonly status: string }[] };
}

async function read(file: string): Promise<Crd> {
  return readYaml(await readFile(join(folder, file), 'utf8')).documents[0]?.value as Crd;
}

describe('the CRDs', () => {
  it.each(files)('%s is established, and structural', async (file) => {
    using client = await clientFor(kubeconfig);
    const { metadata } = await read(file);
    const { status } = (await client.request({ path: `${collection}/${metadata.name}` })) as Crd;
    const reported = (status?.conditions ?? []).map((condition) => `${condition.type} ${condition.status}`);
    expect(reported).toEqual(expect.arrayContaining(['NamesAccepted True', 'Established True']));
    expect(reported.filter((text) => text.startsWith('NonStructuralSchema'))).toEqual([]);
  });

  it.each(files)('%s is accepted with all its rules', async (file) => {
    using client = await clientFor(kubeconfig);
    await dryRun(client, elsewhere(await read(file)));
  });

  it('would be refused with a rule that costs too much, such as one below the paths of a rule', async () => {
    using client = await clientFor(kubeconfig);
    const crd = elsewhere(await read('easegress.megaease.com_httpservers.yaml'));
    const [version] = crd.spec['versions'] as readonly { schema: { openAPIV3Schema: Json } }[];
    const path = at(version?.schema.openAPIV3Schema ?? {}, ['spec', 'rules', '', 'paths', '']);
    const rule = 'self.headers.all(a, self.headers.all(b, a.key != b.key))';
    path['x-kubernetes-validations'] = [{ rule, message: 'twice' }];
    await expect(dryRun(client, crd)).rejects.toThrow(/cost/i);
  });

  it('describe every field, for `kubectl explain`', async () => {
    using client = await clientFor(kubeconfig);
    const openapi = (await client.request({ path: '/openapi/v3/apis/easegress.megaease.com/v1alpha1' })) as Json;
    const { schemas } = openapi['components'] as { schemas: Record<string, Json> };
    const kinds = Object.entries(schemas).filter(
      ([name, schema]) =>
        name.startsWith('com.megaease') && !name.endsWith('List') && schema['properties'] !== undefined,
    );
    expect(kinds.map(([name]) => name.slice(name.lastIndexOf('.') + 1)).toSorted()).toEqual([
      'AIGatewayController',
      'AutoCertManager',
      'BackendPolicy',
      'Consumer',
      'Filter',
      'FunctionSpec',
      'GlobalFilter',
      'HTTPServer',
      'MQTTProxy',
      'Pipeline',
      'Plan',
      'ServiceMesh',
      'ServiceRegistry',
      'WAFController',
    ]);
    expect(kinds.flatMap(([name, schema]) => [...undescribed(schema, name)])).toEqual([]);
  });

  it('are all in the category easegress and have short names', async () => {
    using client = await clientFor(kubeconfig);
    const list = (await client.request({ path: '/apis/easegress.megaease.com/v1alpha1' })) as {
      resources: readonly { name: string; shortNames?: string[]; categories?: string[] }[];
    };
    const own = list.resources.filter(({ name }) => !name.includes('/'));
    const said = own.map(({ name, shortNames, categories }) => [name, shortNames, categories] as const);
    expect(said.toSorted(([a], [b]) => (a < b ? -1 : 1))).toEqual([
      ['aigatewaycontrollers', ['egai'], ['easegress']],
      ['autocertmanagers', ['egacm'], ['easegress']],
      ['backendpolicies', ['egbp'], ['easegress']],
      ['consumers', ['egconsumer'], ['easegress']],
      ['filters', ['egf'], ['easegress']],
      ['functionspecs', ['functions', 'function', 'egfn'], ['easegress']],
      ['globalfilters', ['eggf'], ['easegress']],
      ['httpservers', ['eghs'], ['easegress']],
      ['mqttproxies', ['egmqtt'], ['easegress']],
      ['pipelines', ['egpl'], ['easegress']],
      ['plans', ['egplan'], ['easegress']],
      ['servicemeshes', ['egmesh'], ['easegress']],
      ['serviceregistries', ['egsr'], ['easegress']],
      ['wafcontrollers', ['egwaf'], ['easegress']],
    ]);
  });
});

/** The same CRD in another group, so that it is validated afresh. */
function elsewhere(crd: Crd): Crd {
  return JSON.parse(JSON.stringify(crd).replaceAll('easegress.megaease.com', 'dry-run.example.com')) as Crd;
}

function dryRun(client: ApiClient, body: Crd): Promise<unknown> {
  return client.request({ method: 'POST', path: collection, query: { dryRun: 'All' }, body });
}

/** The schema of a field. The step `` selects the entries of a list. */
function at(schema: Json, steps: readonly string[]): Json {
  return steps.reduce<Json>(
    (node, step) => (step === '' ? node['items'] : (node['properties'] as Json)[step]) as Json,
    schema,
  );
}

function* undescribed(node: Json, at: string): Generator<string> {
  for (const [name, member] of Object.entries((node['properties'] ?? {}) as Record<string, Json>)) {
    const path = `${at}.${name}`;
    if (typeof member['description'] !== 'string' || member['description'] === '') yield path;
    if (name !== 'metadata') yield* undescribed(member, path);
  }
  for (const below of ['items', 'additionalProperties']) {
    if (typeof node[below] === 'object') yield* undescribed(node[below] as Json, `${at}[]`);
  }
}

describe('an object', () => {
  it('comes back as it was sent: nothing unknown is dropped, nothing is filled in', async () => {
    using namespace = await TestNamespace.create();
    const rule = { host: 'a.test', zzz: 1, paths: [{ backend: 'p', aaa: { b: [1] } }] };
    const spec = { port: 80, ruels: [{ host: 'b.test' }], rules: [rule] };
    await namespace.put('HTTPServer', 'web', spec);
    expect((await namespace.get('HTTPServer', 'web'))['spec']).toEqual(spec);
    const filter = { kind: 'Mock', rules: [{ match: {}, code: 200, other: true }], more: { of: 'it' } };
    await namespace.put('Filter', 'f', filter);
    expect((await namespace.get('Filter', 'f'))['spec']).toEqual(filter);
  });

  it('keeps deeply nested fields of a Filter, and loses empty entries of their maps', async () => {
    using namespace = await TestNamespace.create();
    const mock = (headers: object) => ({ kind: 'Mock', rules: [{ match: { path: '/', headers }, code: 200 }] });
    await namespace.put('Filter', 'f', mock({ a: { exact: '1' } }));
    const path = `/apis/easegress.megaease.com/v1alpha1/namespaces/${namespace.name}/filters/f`;
    const body = { ...(await namespace.get('Filter', 'f')), spec: mock({ a: { exact: '2' }, b: null }) };
    using client = await clientFor(kubeconfig);
    await client.request({ method: 'PUT', path, body });
    expect((await namespace.get('Filter', 'f'))['spec']).toEqual(mock({ a: { exact: '2' } }));
  });

  it('has one owner for the pools of a Filter, although the CRD does not list their fields', async () => {
    using namespace = await TestNamespace.create();
    const pool = { service: { name: 'app', port: 80 } };
    const { apiVersion, kind } = await namespace.put('Filter', 'f', {
      kind: 'Proxy',
      pools: [{ ...pool, timeout: '5s' }],
    });
    const applyAsOther = (spec: Json) =>
      namespace.client.request({
        method: 'PATCH',
        path: namespace.path('Filter', 'f'),
        query: { fieldManager: 'other' },
        contentType: 'application/apply-patch+yaml',
        body: { apiVersion, kind, metadata: { name: 'f' }, spec },
      });
    await expect(applyAsOther({ pools: [{ idleTimeout: '9s' }] })).rejects.toThrow('conflict with "test": .spec.pools');
    await applyAsOther({ maxIdleConns: 7 });
    const { spec } = await namespace.put('Filter', 'f', { kind: 'Proxy', pools: [pool] });
    expect(spec).toEqual({ kind: 'Proxy', pools: [pool], maxIdleConns: 7 });
  });

  it('is listed with listener, host, whether it runs, and age', async () => {
    using namespace = await TestNamespace.create();
    await namespace.put('HTTPServer', 'web', { port: 443, rules: [{ host: 'a.test' }, { host: 'b.test' }] });
    await namespace.put('Pipeline', 'p', { filters: [{ name: 'm', kind: 'Mock', rules: [{ match: {}, code: 200 }] }] });
    const conditions = ['Accepted', 'Programmed'].map((type) => ({
      type,
      status: type === 'Accepted' ? 'True' : 'False',
      reason: 'Test',
      message: '',
      lastTransitionTime: '2026-11-24T00:00:00Z',
    }));
    await status(namespace, 'httpservers', 'web', { conditions });
    await status(namespace, 'pipelines', 'p', { classes: [{ className: 'easegress', conditions }] });
    expect(await table(namespace, 'httpservers')).toEqual({
      Name: 'web',
      Listener: 443,
      Hosts: 'a.test',
      Accepted: 'True',
      Programmed: 'False',
      Age: expect.any(String) as string,
    });
    expect(await table(namespace, 'pipelines')).toMatchObject({ Name: 'p', Accepted: 'True', Programmed: 'False' });
  });

  it('is listed with URL, readiness and replicas if it is a function, and keeps its runtime', async () => {
    using namespace = await TestNamespace.create();
    const spec = { runtime: 'container', image: 'a', resources: { limits: { cpu: 0.5, memory: '1Gi' } } };
    await namespace.put('FunctionSpec', 'f', spec);
    const conditions = [
      { type: 'Ready', status: 'True', reason: 'Ready', message: '', lastTransitionTime: '2026-11-24T00:00:00Z' },
    ];
    await status(namespace, 'functionspecs', 'f', { conditions, url: 'http://a.test/', readyReplicas: 2 });
    expect(await table(namespace, 'functionspecs')).toMatchObject({
      URL: 'http://a.test/',
      Ready: 'True',
      Replicas: 2,
    });
    await expect(namespace.put('FunctionSpec', 'f', { ...spec, runtime: 'knative' })).rejects.toThrow(
      '`runtime` cannot be changed',
    );
  });

  it('is refused with two filters of the same name, and with an invalid status', async () => {
    using namespace = await TestNamespace.create();
    const mock = { name: 'm', kind: 'Mock', rules: [{ match: {}, code: 200 }] };
    await expect(namespace.put('Pipeline', 'p', { filters: [mock, mock] })).rejects.toThrow(ApiError);
    await namespace.put('HTTPServer', 'web', { port: 80 });
    const short = { conditions: [{ type: 'Accepted', status: 'Yes' }] };
    await expect(status(namespace, 'httpservers', 'web', short)).rejects.toThrow(ApiError);
  });
});

async function status(namespace: TestNamespace, plural: string, name: string, value: Json): Promise<void> {
  await namespace.client.request({
    method: 'PATCH',
    path: `/apis/easegress.megaease.com/v1alpha1/namespaces/${namespace.name}/${plural}/${name}/status`,
    contentType: 'application/merge-patch+json',
    body: { status: value },
  });
}

/** The first row, as `kubectl get` shows it. */
async function table(namespace: TestNamespace, plural: string): Promise<Json> {
  let text = '';
  const path = `/apis/easegress.megaease.com/v1alpha1/namespaces/${namespace.name}/${plural}`;
  const accept = 'application/json;as=Table;v=v1;g=meta.k8s.io';
  await namespace.client.stream({ path, accept }, (chunk) => void (text += String(chunk)));
  const read = JSON.parse(text) as {
    columnDefinitions: readonly { name: string; priority: number }[];
    rows: readonly { cells: readonly unknown[] }[];
  };
  return Object.fromEntries(read.columnDefinitions.map(({ name }, i) => [name, read.rows[0]?.cells[i]]));
}
