// Sidecar injection with a real API server, and with the webhook configuration and flags that the chart renders. No
// kubelet runs: the test starts each sidecar with the arguments and the token that its Pod would have.

import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sidecarTokenAudience } from '#proxy/common/contract/mesh-identity.ts';
import { watchedLog } from '#test/support/logged-errors.ts';
import { startSidecar, type Sidecar } from '#proxy/features/mesh/sidecar/main.ts';
import { readSidecarSettings } from '#proxy/features/mesh/sidecar/settings.ts';
import { meshRules } from '#operator/features/mesh/rbac.ts';
import { annotationPrefix, meshServiceLabel, sidecarLabel } from '#operator/features/mesh/resources/pod.ts';
import { installCrds, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { at, render } from '#test/support/kubernetes/chart.ts';
import { ClusterFleet, release } from '#test/support/kubernetes/cluster-fleet.ts';
import { accessRules } from '#test/support/extensions.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { grantRoles } from '#test/support/kubernetes/granted-roles.ts';
import { isFullRun, reportMeasurement } from '#test/support/full-run.ts';
import { callPort } from '#test/support/gateway/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { startTcpBalancer } from '#test/support/servers/tcp-balancer.ts';
import { until } from '#test/support/until.ts';

interface Container {
  readonly name: string;
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

interface Pod {
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
  readonly spec: { readonly initContainers?: readonly Container[]; readonly containers: readonly object[] };
}

const configurations = '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations';
const run = new AsyncDisposableStack();
const operators: Member[] = [];
let fleet: ClusterFleet;
let configuration = '';

function pod(name: string, service: string | null, spec: object = {}): object {
  const containers = [{ name: 'app', image: 'none.test/app', ports: [{ containerPort: 8080 }] }];
  const labels = service === null ? {} : { [meshServiceLabel]: service };
  return { metadata: { name, labels }, spec: { serviceAccountName: service ?? 'stock', containers, ...spec } };
}

async function create(body: object, query = {}, namespace = fleet.namespace.name): Promise<Pod> {
  const path = `/api/v1/namespaces/${namespace}/pods`;
  return (await fleet.namespace.client.request({ method: 'POST', path, query, body })) as Pod;
}

const tryOut = (body: object, namespace?: string): Promise<Pod> => create(body, { dryRun: 'All' }, namespace);

const leasePath = (): string =>
  `/apis/coordination.k8s.io/v1/namespaces/${fleet.namespace.name}/leases/${release}-leader`;

async function ofLease(field: string): Promise<string> {
  return String(at(await fleet.namespace.client.request({ path: leasePath() }), `spec.${field}`));
}

const leader = (): Promise<string> => ofLease('holderIdentity');

async function sidecarOf({ metadata: { name, labels }, spec }: Pod, incoming = '127.0.0.1:0'): Promise<Sidecar> {
  const [container] = spec.initContainers ?? [];
  const token = join(fleet.dir, `${name}.token`);
  const account = labels[meshServiceLabel] ?? '';
  await writeFile(token, await fleet.tokens.token({ account, pod: name, audience: sidecarTokenAudience }));
  const operator = fleet.ports.map((port) => `127.0.0.1:${port}`).join();
  const places = { name, operator, incoming, 'token-file': token, 'state-dir': join(fleet.dir, name) };
  const flags = [
    ...(container?.args.slice(1) ?? []),
    ...Object.entries(places).map(([flag, value]) => `--${flag}=${value}`),
    ...['outgoing', 'admin'].map((flag) => `--${flag}=127.0.0.1:0`),
    '--access-log=off',
  ];
  const env = Object.fromEntries((container?.env ?? []).map((variable) => [variable.name, variable.value]));
  const settings = { ...readSidecarSettings(flags, env), inPod: true };
  const sidecar = run.use(await startSidecar(settings, watchedLog()));
  await expect.poll(() => sidecar.notReady(), { timeout: 30_000 }).toBeNull();
  return sidecar;
}

beforeAll(async () => {
  const { kubeconfig } = run.use(await startApiServer()).access;
  await installCrds(kubeconfig);
  fleet = run.use(await ClusterFleet.create(kubeconfig, 2));
  const { namespace, tokens } = fleet;
  await grantRoles({ rules: [...accessRules, ...meshRules], release, own: namespace, watched: null });
  const chart = await render({ mesh: { enabled: true } }, { namespace: namespace.name });
  fleet.flags.push(...chart.workload('operator').args.filter((arg) => arg.startsWith('--mesh')));

  // Stands in for the Service of the webhook.
  const balancer = run.use(await startTcpBalancer(['webhook']));
  const [rendered] = chart.all('MutatingWebhookConfiguration');
  const clientConfig = { url: `https://127.0.0.1:${balancer.ports['webhook']}/` };
  const body = { ...rendered, webhooks: [{ ...(at(rendered, 'webhooks.0') as object), clientConfig }] };
  await namespace.client.request({ method: 'POST', path: configurations, body });
  configuration = `${configurations}/${rendered?.metadata.name}`;
  for (const n of [1, 2]) {
    const webhook = await reservePort();
    fleet.flags.push(`--webhook-listen=127.0.0.1:${webhook}`);
    const member = await fleet.startOperator(n);
    operators.push(member);
    await balancer.add({ ports: { webhook }, adminPort: member.adminPort });
  }
  for (const account of ['orders', 'stock']) await tokens.account(account);
  await namespace.put('ServiceMesh', 'shop', { services: [{ name: 'orders' }, { name: 'stock' }] });
  await until('Pods get sidecars', async () => (await tryOut(pod('a', 'orders'))).spec.initContainers !== undefined);
}, 240_000);

afterAll(() => run.disposeAsync());

it('adds one native sidecar before other init containers, and leaves the application as it is', async () => {
  const initContainers = [{ name: 'migrate', image: 'none.test/migrate' }];
  const own = { initContainers, automountServiceAccountToken: false };
  const [plain, { spec, metadata }] = [await tryOut(pod('a', null, own)), await tryOut(pod('a', 'orders', own))];
  expect(spec.containers).toEqual(plain.spec.containers);
  expect(metadata.labels[sidecarLabel]).toBe('injected');
  expect(spec).toMatchObject({
    initContainers: [
      {
        name: 'easegress-sidecar',
        restartPolicy: 'Always',
        ports: [13_001, 13_002, 13_009, 13_000].map((containerPort) => ({ containerPort })),
        startupProbe: { httpGet: { path: '/readyz', port: 13_000 } },
      },
      { name: 'migrate' },
    ],
    volumes: [
      { projected: { sources: [{ serviceAccountToken: { audience: sidecarTokenAudience } }] } },
      { emptyDir: { medium: 'Memory' } },
    ],
  });
});

it('changes nothing in a Pod that it has seen before, and stores nothing in a dry run', async () => {
  const first = await tryOut(pod('twice', 'orders'));
  expect(await fleet.tokens.podUid('twice')).toBeNull();
  const second = await create({ ...first, metadata: { ...first.metadata, uid: undefined, managedFields: undefined } });
  expect([second.spec, second.metadata.labels]).toEqual([first.spec, first.metadata.labels]);
});

it('leaves Pods without the label, in kube-system or with hostNetwork alone', async () => {
  const path = '/api/v1/namespaces/kube-system/serviceaccounts';
  await fleet.namespace.client.request({ method: 'POST', path, body: { metadata: { name: 'orders' } } });
  const pods = [
    await tryOut(pod('a', null)),
    await tryOut(pod('a', 'orders'), 'kube-system'),
    await tryOut(pod('a', 'orders', { hostNetwork: true })),
  ];
  expect(pods.map(({ spec }) => spec.initContainers)).toEqual([undefined, undefined, undefined]);
});

it('adds a sidecar that fits into the resources of the Pod', async ({ skip }) => {
  const minor = Number(at(await fleet.namespace.client.request({ path: '/version' }), 'minor'));
  skip(minor < 34, 'before Kubernetes 1.34, the API server drops `spec.resources` of a Pod');
  const budget = { cpu: '500m', memory: '256Mi' };
  const containers = [{ name: 'app', image: 'a', ports: [{ containerPort: 8080 }], resources: { requests: budget } }];
  for (const resources of [{ limits: budget }, { requests: budget }, { limits: { memory: '1Gi' } }]) {
    const { spec } = await tryOut(pod('a', 'orders', { resources, containers }));
    expect(spec).toMatchObject({ resources, initContainers: [{ name: 'easegress-sidecar' }] });
  }
});

it('denies a Pod without a port, and names the annotation', async () => {
  await expect(tryOut(pod('a', 'orders', { containers: [{ name: 'app', image: 'a' }] }))).rejects.toMatchObject({
    status: 400,
    message: expect.stringContaining('easegress.megaease.com/mesh-port'),
  });
});

it('works with a quota, a LimitRange and the Pod Security Standard `restricted`', async () => {
  const post = (path: string, body: object) => fleet.namespace.client.request({ method: 'POST', path, body });
  const own = '/api/v1/namespaces/limited';
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await post('/api/v1/namespaces', { metadata: { name: 'limited', labels } });
  await post(`${own}/serviceaccounts`, { metadata: { name: 'orders' } });
  const hard = { 'limits.cpu': '10' };
  const quota = (await post(`${own}/resourcequotas`, { metadata: { name: 'cpu' }, spec: { hard } })) as object;
  const counted = { ...quota, status: { hard, used: { 'limits.cpu': '0' } } };
  await fleet.namespace.client.request({ method: 'PUT', path: `${own}/resourcequotas/cpu/status`, body: counted });
  const app = {
    name: 'app',
    image: 'none.test/app',
    ports: [{ containerPort: 8080 }],
    resources: { limits: { cpu: '1', memory: '1Gi' } },
    securityContext: {
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    },
  };
  const burstable = { ...app, resources: { ...app.resources, requests: { cpu: '100m' } } };
  const outcome = (configured: Record<string, string> = {}, container: typeof app = burstable): Promise<unknown> => {
    const annotations = Object.fromEntries(
      Object.entries(configured).map(([name, text]) => [annotationPrefix + name, text]),
    );
    const metadata = { name: 'a', labels: { [meshServiceLabel]: 'orders' }, annotations };
    const body = { ...pod('a', 'orders', { containers: [container] }), metadata };
    return tryOut(body, 'limited').then((made) => at(made, 'status.qosClass'), String);
  };
  await expect.poll(() => outcome()).toContain('must specify limits.cpu for: easegress-sidecar');
  expect(await outcome({ 'cpu-limit': '1' })).toBe('Burstable');
  expect(await outcome({}, app)).toBe('Guaranteed');
  const equal = { 'cpu-request': '500m', 'cpu-limit': '500m', 'memory-request': '256Mi', 'memory-limit': '256Mi' };
  expect(await outcome(equal, app)).toBe('Guaranteed');
  const limits = [{ type: 'Container', default: { cpu: '500m' } }];
  await post(`${own}/limitranges`, { metadata: { name: 'defaults' }, spec: { limits } });
  await expect.poll(() => outcome()).toBe('Burstable');
});

it('injects and signs after the leader is killed, and the sidecars call each other', async () => {
  const { namespace } = fleet;
  const former = await leader();
  const killed = operators.find((_member, index) => former.endsWith(`:${fleet.ports[index]}`));
  if (killed === undefined) throw new Error(`the leader is ${former}`);
  await fleet.fleet.stop(killed, 'SIGKILL');
  const killedAt = Date.now();
  if (!isFullRun) {
    const shorter = { contentType: 'application/merge-patch+json', body: { spec: { leaseDurationSeconds: 1 } } };
    await namespace.client.request({ method: 'PATCH', path: leasePath(), ...shorter });
  }
  const containerPort = await reservePort();
  const containers = [{ name: 'app', image: 'none.test/app', ports: [{ containerPort }] }];
  const orders = await create(pod('orders-a', 'orders'));
  const stock = await create(pod('stock-a', 'stock', { containers }));

  const application = createServer((_request, response) => response.end('stock-a'));
  await once(application.listen(containerPort, '127.0.0.1'), 'listening');
  run.defer(() => application.close().closeAllConnections());
  await sidecarOf(stock, '10.77.254.9:13001');
  const caller = await sidecarOf(orders);
  await namespace.apply({
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: 'stock-1', labels: { 'kubernetes.io/service-name': 'stock' } },
    addressType: 'IPv4',
    endpoints: [{ addresses: ['10.77.254.9'], targetRef: { kind: 'Pod', name: 'stock-a' } }],
    ports: [{ port: containerPort }],
  });
  const call = () => callPort(caller.portOf('outgoing') ?? 0, '/', { headers: { host: 'stock' } });
  await expect.poll(call, { timeout: 30_000 }).toMatchObject({ status: 200, body: 'stock-a' });

  await until('the other replica leads', async () => {
    expect((await tryOut(pod('a', 'orders'))).spec.initContainers).toHaveLength(1);
    return (await leader()) !== former;
  });
  reportMeasurement('takeover in ms', Date.parse(await ofLease('acquireTime')) - killedAt, 17_000);
}, 120_000);

it('creates a Pod without a sidecar while the operators hang, and injects again afterwards', async () => {
  for (const { child } of operators) child.kill('SIGSTOP');
  try {
    expect((await tryOut(pod('a', 'orders'))).spec.initContainers).toBeUndefined();
  } finally {
    for (const { child } of operators) child.kill('SIGCONT');
  }
  await until('Pods get sidecars', async () => (await tryOut(pod('a', 'orders'))).spec.initContainers !== undefined);
});

it('creates a Pod without a sidecar while no operator runs, unless the policy is Fail', async () => {
  for (const operator of operators) await fleet.fleet.stop(operator, 'SIGKILL');
  const { spec, metadata } = await create(pod('alone', 'orders'));
  expect([spec.initContainers, metadata.labels[sidecarLabel]]).toEqual([undefined, undefined]);

  const body = [{ op: 'replace', path: '/webhooks/0/failurePolicy', value: 'Fail' }];
  const contentType = 'application/json-patch+json';
  await fleet.namespace.client.request({ method: 'PATCH', path: configuration, contentType, body });
  const outcome = () => tryOut(pod('a', 'orders')).then(() => 'created', String);
  await expect.poll(outcome, { timeout: 20_000 }).toContain('failed calling webhook');
  expect((await tryOut(pod('a', null))).metadata.name).toBe('a');
}, 60_000);
