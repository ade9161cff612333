// 1,000 HTTPRoutes with a host and a Service each, on one Gateway of the shared class: the operator's memory, and how
// long a change takes until the first new response. The row removes its objects, so that the rows of Ingresses do not
// read them.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gatewayApiRules } from '#operator/dialects/gateway-api/rbac.ts';
import { ingressController } from '#operator/dialects/ingress/resources/class.ts';
import { accepts } from '#test/bench/processes.ts';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { clusterPrograms } from '#test/support/kubernetes/api-server.ts';
import { release } from '#test/support/kubernetes/cluster-fleet.ts';
import { accessRules } from '#test/support/extensions.ts';
import { until } from '#test/support/gateway/fleet.ts';
import { grantRoles } from '#test/support/kubernetes/granted-roles.ts';
import { queueOf } from '#test/support/kubernetes/written-status.ts';
import { type Bench, Gateway, memoryOf, untilBody } from './gateway.ts';
import { atMost, quantile, type Figure } from '../figures.ts';
import { otherAddress, type World } from './world.ts';

const size = 1000;
const api = '/apis/gateway.networking.k8s.io/v1';

export async function routes(bench: Bench): Promise<Figure[]> {
  const { world } = bench;
  const namespace = `${world.prefix}-routes`;
  await installGatewayCrds(bench.kubeconfig);
  await using gateway = await Gateway.create(bench, 1, ['--gateway-api=true']);
  await grantRoles({
    rules: [...accessRules, ...gatewayApiRules],
    release,
    own: gateway.cluster.namespace,
    watched: null,
  });
  await createRoutes(world, namespace, gateway.port);
  try {
    return await measure(bench, gateway, namespace);
  } finally {
    for (const path of [
      `${api}/namespaces/${namespace}/httproutes`,
      `/api/v1/namespaces/${namespace}/services`,
      `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
    ]) {
      await world.client.request({ method: 'DELETE', path, silenceMs: 0 });
    }
  }
}

async function measure({ world, short }: Bench, gateway: Gateway, namespace: string): Promise<Figure[]> {
  const { operator } = await gateway.start();
  await until('the listener is open', () => accepts(gateway.port));
  await using connection = new KeptConnection(gateway.port);
  for (let i = 0; i < size; i++) await untilBody(connection, world.app(i).host, '200');
  // A new leader waits up to ten seconds, and then writes the first status of all routes. That keeps the API server busy.
  await sleep(15_000);
  await until('the status is written', async () => (await queueOf(operator)) === 0, 300);
  const delays: number[] = [];
  for (let n = 0; n < (short ? 60 : 200); n++) {
    const { name, host, address } = world.app(((n >> 1) * 7919) % size);
    const isBack = n % 2 === 1;
    await world.client.request({
      method: 'PATCH',
      path: `${api}/namespaces/${namespace}/httproutes/${name}`,
      contentType: 'application/json-patch+json',
      body: [{ op: 'replace', path: '/spec/rules/0/backendRefs/0/name', value: isBack ? name : 'other' }],
    });
    delays.push(await untilBody(connection, host, `200 ${isBack ? address : otherAddress}`));
    await sleep(30);
  }
  const title = `${size} HTTPRoutes`;
  return [
    atMost(`${title}: operator`, 200, memoryOf(operator).now, ' MiB'),
    atMost(`${title}: one changed, p50`, 30, quantile(delays, 0.5), ' ms'),
  ];
}

async function installGatewayCrds(kubeconfig: string): Promise<void> {
  const cwd = join(import.meta.dirname, '../../../hack/cluster/tools/gateway-api');
  const folder = execFileSync('go', ['list', '-m', '-f', '{{.Dir}}', 'sigs.k8s.io/gateway-api'], {
    cwd,
    encoding: 'utf8',
  });
  const kubectl = join(await clusterPrograms('kubectl'), 'kubectl');
  execFileSync(kubectl, [
    '--kubeconfig',
    kubeconfig,
    'apply',
    '--server-side',
    '-f',
    join(folder.trim(), 'config/crd/standard'),
  ]);
  execFileSync(kubectl, ['--kubeconfig', kubeconfig, 'wait', '--for=condition=Established', 'crd', '--all']);
}

async function createRoutes(world: World, namespace: string, port: number): Promise<void> {
  const create = (path: string, kind: string, name: string, spec: object): Promise<void> =>
    world.create(`${api}/${path}`, { apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name }, spec });
  await world.create('/api/v1/namespaces', { metadata: { name: namespace } });
  await create('gatewayclasses', 'GatewayClass', namespace, { controllerName: ingressController });
  await create(`namespaces/${namespace}/gateways`, 'Gateway', 'main', {
    gatewayClassName: namespace,
    listeners: [{ name: 'http', protocol: 'HTTP', port }],
  });
  await world.createBackend(namespace, 'other', [otherAddress]);
  await world.each(size, async (i) => {
    const { name, host, address } = world.app(i);
    await world.createBackend(namespace, name, [address]);
    await create(`namespaces/${namespace}/httproutes`, 'HTTPRoute', name, {
      parentRefs: [{ name: 'main' }],
      hostnames: [host],
      rules: [{ backendRefs: [{ name, port: 80 }] }],
    });
  });
}
