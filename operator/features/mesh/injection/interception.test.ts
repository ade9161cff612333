// Pods of a labelled namespace, from the webhook's patch to what the sidecar and the operator read of them.

import type { V1Pod } from '@kubernetes/client-node';
import type { Json } from '#operator/kubernetes/json.ts';
import { expect, it } from 'vitest';
import { readSidecarSettings } from '#proxy/features/mesh/sidecar/settings.ts';
import { meshVerifier } from '../identity/mesh-verifier.ts';
import { annotationPrefix, meshLabel, meshServiceLabel } from '../resources/pod.ts';
import { sidecarPodKind } from '../resources/sidecar-pod.ts';
import { inject } from './inject.ts';
import { sidecarOptionsSchema } from './options.ts';

type Pod = Json<V1Pod>;

const options = sidecarOptionsSchema.parse({
  operator: 'operator.test:9443',
  image: 'easegress:1',
  intercept: true,
  networks: ['10.1.0.0/16', '10.96.0.0/12'],
  resources: { requests: { cpu: '50m', memory: '64Mi' }, limits: { memory: '512Mi' } },
  guaranteedResources: { cpu: '500m', memory: '256Mi' },
});
const app = {
  name: 'app',
  ports: [{ name: 'web', containerPort: 8080 }],
  readinessProbe: { httpGet: { path: '/$(HOME)', port: 'web' }, timeoutSeconds: 3 },
  livenessProbe: { exec: { command: ['true'] } },
  lifecycle: { preStop: { httpGet: { path: '/quit', port: 8080 } } },
};
const podOf = (metadata: object = {}, spec: object = {}): Pod => ({
  metadata,
  spec: { containers: [app], initContainers: [{ name: 'migrate' }], ...spec },
});

function review(pod: Pod, ca = 'CA') {
  const kind = { group: '', version: 'v1', kind: 'Pod' };
  const request = {
    uid: ca,
    kind,
    subResource: '',
    operation: 'CREATE' as const,
    name: '',
    namespace: 'shop',
    object: { ...pod },
  };
  return inject(request, { options, className: 'easegress', ca });
}

function patched(pod: Pod, ca?: string): Pod {
  const copy = structuredClone(pod);
  for (const { op, path, value } of review(pod, ca).patch ?? []) {
    const steps = path.split('/').slice(1);
    const last = steps.pop()?.replaceAll('~1', '/') ?? '';
    const parent = steps.reduce<object>((inner, step) => Reflect.get(inner, step), copy);
    if (op === 'add' && Array.isArray(parent)) parent.splice(last === '-' ? parent.length : Number(last), 0, value);
    else Reflect.set(parent, last, value);
  }
  return copy;
}

function settingsOf({ spec }: Pod, index: number) {
  const { args = [], env = [] } = spec?.initContainers?.[index] ?? {};
  const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
  return readSidecarSettings(args.slice(1), { ...variables, KUBERNETES_SERVICE_HOST: '10.96.0.1' });
}

it('sets up the rules and the sidecar before all other containers', () => {
  const pod = patched(podOf({ annotations: { [`${annotationPrefix}skip-incoming-ports`]: '25, 9100' } }));
  expect(pod.spec?.initContainers?.map(({ name }) => name)).toEqual(['easegress-init', 'easegress-sidecar', 'migrate']);
  expect(settingsOf(pod, 0)).toMatchObject({ intercept: 'setup', skipIncomingPorts: [25, 9100] });
  expect(sidecarPodKind.project({ ...pod, status: { podIPs: [{ ip: '10.1.0.1' }] } })).toEqual({
    className: 'easegress',
    account: 'default',
    addresses: ['10.1.0.1'],
    ports: [{ name: 'web', port: 8080 }],
    skippedPorts: [25, 9100],
  });
  expect(review(pod).patch).toEqual([]);
});

it('forwards probes and hooks, and keeps them when the sidecar is replaced', () => {
  const pod = patched(patched(podOf()), 'another CA');
  const { readinessProbe, livenessProbe, lifecycle } = pod.spec?.containers[0] ?? {};
  expect(settingsOf(pod, 1).probes).toEqual({
    [readinessProbe?.httpGet?.path ?? '']: { type: 'httpGet', port: 8080, path: '/$(HOME)', timeoutSeconds: 3 },
    [lifecycle?.preStop?.httpGet?.path ?? '']: { type: 'httpGet', port: 8080, path: '/quit', timeoutSeconds: 0 },
  });
  expect(readinessProbe?.timeoutSeconds).toBe(8);
  expect(lifecycle?.preStop).not.toHaveProperty('timeoutSeconds');
  expect(livenessProbe).toEqual(app.livenessProbe);
  expect(JSON.stringify(pod)).not.toContain('$(HOME)');
});

it('passes networks and the choice of the client address to the init container', () => {
  const annotations = {
    [`${annotationPrefix}skip-outgoing-networks`]: '10.1.9.0/24, fd00:20::1',
    [`${annotationPrefix}client-address`]: 'pod',
  };
  expect(settingsOf(patched(podOf()), 0)).toMatchObject({ networks: options.networks, clientAddress: 'caller' });
  expect(settingsOf(patched(podOf({ annotations })), 0)).toMatchObject({
    skipOutgoingNetworks: ['10.1.9.0/24', 'fd00:20::1'],
    clientAddress: 'pod',
  });
});

it.each([
  ['httpGet', { port: 8080, protocol: 'HTTP2' }],
  ['grpc', { port: 8080, mode: 'TLS', service: 'stock' }],
])('forwards all fields of the probe %s %j', (type, action) => {
  const pod = patched(podOf({}, { containers: [{ name: 'app', livenessProbe: { [type]: action } }] }));
  expect(Object.values(settingsOf(pod, 1).probes)).toEqual([{ type, ...action, timeoutSeconds: 1 }]);
});

it.each([{ method: 'HEAD' }, { protocol: 'HTTP3' }])('leaves a probe with the unknown %j to the kubelet', (unknown) => {
  const containers = [{ name: 'app', livenessProbe: { httpGet: { port: 8080, ...unknown } } }];
  expect(patched(podOf({}, { containers })).spec?.containers).toEqual(containers);
  expect(review(podOf({}, { containers })).warnings).toEqual([
    expect.stringContaining('livenessProbe in container app'),
  ]);
});

const fixed = (cpu: string, memory: string) => ({ requests: { cpu, memory }, limits: { cpu, memory } });

it.each([
  ['equal amounts', fixed('1', '1Gi'), {}, fixed('500m', '256Mi')],
  ['only limits', { limits: { cpu: '1', memory: '1Gi' } }, {}, fixed('500m', '256Mi')],
  [
    'other spellings',
    { ...fixed('1', '1Gi'), requests: { cpu: '1000m', memory: '1024Mi' } },
    {},
    fixed('500m', '256Mi'),
  ],
  ['one annotation of a pair', fixed('1', '1Gi'), { 'cpu-limit': '2', 'memory-request': '1Gi' }, fixed('2', '1Gi')],
  ['a lower request', { ...fixed('1', '1Gi'), requests: { cpu: '100m' } }, {}, options.resources],
  ['no limit on CPU', { limits: { memory: '1Gi' } }, {}, options.resources],
])('keeps the QoS class of a Pod with %s', (_, resources, configured, expected) => {
  const annotations = Object.fromEntries(
    Object.entries(configured).map(([name, value]) => [annotationPrefix + name, value]),
  );
  const pod = patched(podOf({ annotations }, { containers: [{ name: 'app', resources }], initContainers: [] }));
  expect(pod.spec?.initContainers?.map((container) => container.resources)).toEqual([expected, expected]);
});

it('leaves a Pod alone that opts out, and does not intercept one with a service label', () => {
  expect(review(podOf({ labels: { [meshLabel]: 'disabled' } }, { hostNetwork: true }))).toEqual({
    errors: [],
    warnings: [],
  });
  const pod = patched(podOf({ labels: { [meshServiceLabel]: 'orders' } }));
  expect([pod.spec?.containers, sidecarPodKind.project({ ...pod }).explicit]).toEqual([
    [app],
    { port: 8080, isUsed: false },
  ]);
});

it.each([
  [{}, { hostNetwork: true }, 'opt out with the label'],
  [{}, { securityContext: { runAsUser: 13_001 } }, 'choose another user'],
  [{}, { containers: [{ name: 'app', ports: [{ containerPort: 13_003 }] }] }, 'move the application'],
  [{ labels: { [meshLabel]: 'false' } }, {}, 'expected `enabled` or `disabled`'],
  [{ annotations: { [`${annotationPrefix}skip-outgoing-ports`]: '70000' } }, {}, 'ports such as'],
  [{ annotations: { [`${annotationPrefix}skip-outgoing-networks`]: '10.0.0.0/33' } }, {}, 'networks such as'],
  [{ annotations: { [`${annotationPrefix}client-address`]: 'own' } }, {}, '`caller` or `pod`'],
])('refuses a Pod with %j and %j', (metadata, spec, remedy) => {
  expect(review(podOf(metadata, spec)).errors).toMatchObject([{ message: expect.stringContaining(remedy) }]);
});

it('refuses to write rules outside a Pod', () => {
  expect(() => readSidecarSettings(['--service=a', '--intercept=setup'], {})).toThrow('only runs in a Pod');
});

it('lets a sidecar act only as its own Pod', async () => {
  const pod = { namespace: 'shop', name: 'a', uid: '1' };
  const sidecars = {
    verify: () => Promise.resolve({ name: 'a', audiences: [], validForMs: null, serviceAccount: 'web', pod }),
  };
  const verifier = meshVerifier({ others: sidecars, sidecars, accountsOf: () => ['web'] });
  expect(await verifier.verify('token', { address: '', service: 'shop/pod:a' })).toMatchObject({
    audiences: ['mesh/shop/pod:a'],
  });
  expect(await verifier.verify('token', { address: '', service: 'shop/pod:b' })).toBeNull();
});
