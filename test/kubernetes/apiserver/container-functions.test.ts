// Functions with an image, with a real operator, proxy and API server. The operator has the rights that the chart gives it.
// test/support/kubernetes/fakes/function-pods.ts stands in for Pods, and the test itself for Knative's controller.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { functionRules } from '#operator/features/functions/rbac.ts';
import { ask } from '#test/support/clients/answers.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { accessRules } from '#test/support/extensions.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { FunctionPods } from '#test/support/kubernetes/fakes/function-pods.ts';
import type { ClusterObject } from '#test/support/kubernetes/test-namespace.ts';
import { conditionOf } from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

let gateway: Gateway;
let pods: FunctionPods;
let operator: Member;

beforeAll(async () => {
  const flags = ['--function-namespaces', '{namespace}', '--function-runtimes', 'container,knative'];
  gateway = await Gateway.create({ limited: true, flags });
  const rules = [...accessRules.filter(({ scope }) => scope === 'watched'), ...functionRules];
  await gateway.namespace.grant(rules.map(({ group, resources, verbs }) => ({ apiGroups: [group], resources, verbs })));
  pods = new FunctionPods(gateway.namespace);
  operator = await gateway.fleet.startOperator();
  await gateway.fleet.startProxy(1);
});

afterAll(async () => {
  await pods[Symbol.asyncDispose]();
  await gateway[Symbol.asyncDispose]();
});

const put = (name: string, spec: object): Promise<ClusterObject> =>
  gateway.namespace.put('FunctionSpec', name, {
    runtime: 'container',
    image: 'one',
    route: { path: `/${name}` },
    ...spec,
  });

async function call(name: string, delay = 0): Promise<string> {
  const { status, body } = await ask(gateway.port, `GET /${name} HTTP/1.1\r\nHost: a.test\r\nDelay: ${delay}\r\n\r\n`);
  return status === 200 ? body : String(status);
}

const calls = (count: number, name: string, delay = 0): Promise<string[]> =>
  Promise.all(Array.from({ length: count }, () => call(name, delay)));

/** Resolves with the status once a condition of the current generation matches `wanted`, such as `Ready=True Ready`. */
async function reaches(name: string, wanted: string): Promise<Readonly<Record<string, unknown>>> {
  let object = await gateway.namespace.get('FunctionSpec', name);
  const holds = async (): Promise<boolean> => {
    object = await gateway.namespace.get('FunctionSpec', name);
    const { type, status, reason, observedGeneration } = conditionOf(object, wanted.split('=')[0] ?? '') ?? {};
    return `${type}=${status} ${reason}` === wanted && observedGeneration === object.metadata['generation'];
  };
  await until(`${name} is ${wanted}`, holds, 30).catch(async (cause: unknown) => {
    throw new Error(`${JSON.stringify(object['status'])}\n${(await gateway.log('operator')).slice(-2000)}`, { cause });
  });
  return object['status'] as Readonly<Record<string, unknown>>;
}

const pathOf = (root: string, rest: string): string => `${root}/namespaces/${gateway.namespace.name}/${rest}`;
const read = async (root: string, rest: string): Promise<ClusterObject> =>
  (await gateway.namespace.client.request({ path: pathOf(root, rest) })) as ClusterObject;
const exists = (root: string, rest: string): Promise<boolean> =>
  read(root, rest).then(
    () => true,
    () => false,
  );

describe.concurrent('a container function', { timeout: 90_000 }, () => {
  it('is scaled to zero when idle, stays ready, and answers a burst of 50 with one start', async () => {
    await put('idle', { scale: { idleTimeout: '2s', target: 100 } });
    await reaches('idle', 'Ready=True Ready');
    expect(await reaches('idle', 'Active=False ScaledToZero')).toMatchObject({
      replicas: 0,
      state: 'active',
      url: `http://localhost:${gateway.port}/idle`,
      traffic: [{ revision: 'idle-00001', latest: true, percent: 100 }],
    });
    await reaches('idle', 'Ready=True Ready');
    expect(await calls(50, 'idle')).toEqual(Array.from({ length: 50 }, () => 'idle-00001'));
    await until('it is idle again', () => (pods.history.get('idle-00001')?.length ?? 0) >= 4);
    expect(pods.history.get('idle-00001')).toEqual([1, 0, 1, 0]);
  });

  it('gets five replicas for 35 parallel requests at a target of 10, and returns to min', async () => {
    await put('busy', { scale: { min: 1, target: 10, window: '2s' } });
    await reaches('busy', 'Ready=True Ready');
    expect(new Set(await calls(35, 'busy', 7_000))).toEqual(new Set(['busy-00001']));
    await until('it is at min', () => pods.replicas('busy-00001') === 1);
    expect(Math.max(...(pods.history.get('busy-00001') ?? []))).toBe(5);
    const metrics = await (await fetch(`http://127.0.0.1:${operator.adminPort}/metrics`)).text();
    expect(metrics).toMatch(/^easegress_operator_function_desired_replicas\{.*"busy-00001"\} 1$/m);
  });

  it('keeps serving when an update cannot be pulled, and can return to an earlier revision', async () => {
    const kept = { scale: { min: 1 }, revisionHistoryLimit: 0 };
    await put('shop', kept);
    await reaches('shop', 'Ready=True Ready');
    await put('shop', { ...kept, image: 'missing' });
    const revisions = { latestCreatedRevision: 'shop-00002', latestReadyRevision: 'shop-00001' };
    expect(await reaches('shop', 'Ready=False ImagePullFailed')).toMatchObject(revisions);
    expect(await call('shop')).toBe('shop-00001');

    await put('shop', { ...kept, image: 'three' });
    await reaches('shop', 'Ready=True Ready');
    expect(await call('shop')).toBe('shop-00003');
    for (const kind of ['deployments', 'controllerrevisions']) {
      await until('the broken revision is gone', async () => !(await exists('/apis/apps/v1', `${kind}/shop-00002`)));
    }
    await put('shop', { ...kept, image: 'three', traffic: [{ revision: 'shop-00001', percent: 100 }] });
    await reaches('shop', 'Ready=True Ready');
    expect(await call('shop')).toBe('shop-00001');
  });

  it('has no Pods while it is stopped, and is scaled by a HorizontalPodAutoscaler for cpu', async ({ expect }) => {
    const byCpu = { scale: { min: 2, metric: 'cpu' }, resources: { requests: { cpu: '100m' } } };
    const autoscaler = ['/apis/autoscaling/v2', 'horizontalpodautoscalers/cpu-00001'] as const;
    await put('cpu', byCpu);
    await reaches('cpu', 'Ready=True Ready');
    expect((await read(...autoscaler))['spec']).toMatchObject({
      minReplicas: 2,
      scaleTargetRef: { name: 'cpu-00001' },
    });
    await put('cpu', { ...byCpu, state: 'stopped' });
    expect(await reaches('cpu', 'Active=False ScaledToZero')).toMatchObject({ state: 'inactive' });
    await until('the autoscaler is gone', async () => !(await exists(...autoscaler)));
    await put('cpu', byCpu);
    await until('it runs again', async () => (await call('cpu')) === 'cpu-00001');
    await expect.poll(() => pods.history.get('cpu-00001')).toEqual([2, 0, 2]);
  });

  it('gets no token, and no Pods at all with a ServiceAccount that is not listed', async () => {
    await put('plain', {});
    await put('admin', { serviceAccountName: 'limited' });
    await reaches('plain', 'Ready=True Ready');
    await reaches('admin', 'Ready=False InvalidField');
    const pod = {
      automountServiceAccountToken: false,
      containers: [{ securityContext: { allowPrivilegeEscalation: false } }],
    };
    expect(await read('/apis/apps/v1', 'deployments/plain-00001')).toMatchObject({ spec: { template: { spec: pod } } });
    expect(await exists('/apis/apps/v1', 'deployments/admin-00001')).toBe(false);
  });

  it('becomes ready with characters that the API server escapes', async () => {
    await put('escaped', { args: ['(a) => a && a < 1', 'é\u2028😀\t\b\f'] });
    expect(await reaches('escaped', 'Ready=True Ready')).toMatchObject({ latestReadyRevision: 'escaped-00001' });
  });

  it('leaves a Service of the same name alone, and reports that', async () => {
    const spec = { clusterIP: 'None', selector: { app: 'other' }, ports: [{ name: 'http', port: 80 }] };
    const other = await gateway.namespace.apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'taken-00001' },
      spec,
    });
    await put('taken', {});
    await reaches('taken', 'Ready=False NameTaken');
    expect((await read('/api/v1', 'services/taken-00001')).metadata).toEqual(other.metadata);
    await gateway.namespace.remove('Service', 'taken-00001');
    await reaches('taken', 'Ready=True Ready');
  });

  it('waits for its pinned revision after a restore, and adopts only its own workloads', async () => {
    const { namespace } = gateway;
    const pinned = { image: 'two', traffic: [{ revision: 'back-00001', percent: 100 }] };
    for (const spec of [{}, pinned]) {
      await put('back', spec);
      await reaches('back', 'Ready=True Ready');
    }
    const paths = [
      pathOf('/apis/easegress.megaease.com/v1alpha1', 'functionspecs/back'),
      pathOf('/apis/apps/v1', 'deployments/back-00001'),
      pathOf('/api/v1', 'services/back-00001'),
      pathOf('/apis/apps/v1', 'controllerrevisions/back-00001'),
      pathOf('/apis/apps/v1', 'controllerrevisions/back-00002'),
    ];
    const backup = new Map<string, ClusterObject>();
    for (const path of paths) {
      backup.set(path, (await namespace.client.request({ path })) as ClusterObject);
      await namespace.client.request({ method: 'DELETE', path });
      await until('the operator has forgotten the function', async () => (await call('back')) === '404');
    }
    for (const [path, { metadata, status: _, ...rest }] of [...backup].slice(0, -1)) {
      for (const name of path.includes('/services/') ? [metadata.name, 'copy'] : [metadata.name]) {
        const body = { ...rest, metadata: { name, labels: metadata['labels'], annotations: metadata['annotations'] } };
        await namespace.client.request({ method: 'POST', path: path.slice(0, path.lastIndexOf('/')), body });
      }
      if (path === paths[0]) await reaches('back', 'Ready=False RevisionNotFound');
    }
    expect(await reaches('back', 'Ready=True Ready')).toMatchObject({
      latestCreatedRevision: 'back-00003',
      traffic: [{ revision: 'back-00001' }],
    });
    const { uid } = (await namespace.get('FunctionSpec', 'back')).metadata;
    for (const path of paths.slice(1, -1))
      expect(await namespace.client.request({ path })).toMatchObject({ metadata: { ownerReferences: [{ uid }] } });
    expect((await read('/api/v1', 'services/copy')).metadata).not.toHaveProperty('ownerReferences');
  });

  it('does not inherit the revisions of an earlier function of its name', async ({ expect }) => {
    await put('again', {});
    await reaches('again', 'Ready=True Ready');
    await gateway.namespace.remove('FunctionSpec', 'again');
    const { metadata } = await put('again', { image: 'two' });
    const owned = { metadata: { ownerReferences: [{ uid: metadata['uid'] }] } };
    await expect.poll(() => read('/apis/apps/v1', 'deployments/again-00001'), { timeout: 30_000 }).toMatchObject(owned);
    expect(await read('/apis/apps/v1', 'controllerrevisions/again-00001')).toMatchObject({
      ...owned,
      data: { image: 'two' },
    });
  });

  it('becomes a Knative Service with runtime knative, and mirrors its conditions', async () => {
    const service = ['/apis/serving.knative.dev/v1', 'services/native'] as const;
    const spec = { runtime: 'knative', scale: { metric: 'rps', target: 150, min: 1, max: 4 } };
    const report = async (generation: number, ready: object, revision: string): Promise<void> => {
      await until(
        'the Service is there',
        async () => (await read(...service).catch(() => null))?.metadata['generation'] === generation,
      );
      const conditions = [{ type: 'Ready', ...ready }];
      const body = { status: { observedGeneration: generation, conditions, latestReadyRevisionName: revision } };
      const path = `${pathOf(...service)}/status`;
      await gateway.namespace.client.request({
        method: 'PATCH',
        path,
        contentType: 'application/merge-patch+json',
        body,
      });
    };
    const { metadata } = await put('native', spec);
    await reaches('native', 'Ready=False KnativeNotInstalled');
    await gateway.namespace.apply(knativeServices);
    await report(1, { status: 'True' }, 'native-00001');
    expect(await reaches('native', 'Ready=True Ready')).toMatchObject({ latestReadyRevision: 'native-00001' });
    const scaling = Object.entries({ metric: 'rps', target: '150', 'min-scale': '1', 'max-scale': '4' });
    const annotations = Object.fromEntries(scaling.map(([key, value]) => [`autoscaling.knative.dev/${key}`, value]));
    expect(await read(...service)).toMatchObject({
      metadata: {
        labels: { 'networking.knative.dev/visibility': 'cluster-local' },
        ownerReferences: [{ kind: 'FunctionSpec', uid: metadata['uid'], controller: true }],
      },
      spec: { template: { metadata: { annotations } }, traffic: [{ latestRevision: true, percent: 100 }] },
    });

    await put('native', { ...spec, image: 'two', knative: { ingressClass: 'other' } });
    await report(2, { status: 'Unknown', reason: 'RevisionMissing' }, 'native-00001');
    expect(await reaches('native', 'Ready=Unknown Deploying')).toMatchObject({ state: 'active' });
    await report(2, { status: 'False', reason: 'RevisionFailed', message: 'no such image' }, 'native-00001');
    expect(await reaches('native', 'Ready=False RevisionFailed')).toMatchObject({ state: 'failed' });
  });
});

const knativeServices: ClusterObject = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'services.serving.knative.dev' },
  spec: {
    group: 'serving.knative.dev',
    scope: 'Namespaced',
    names: { kind: 'Service', plural: 'services' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};
