// A ServiceRegistry in a cluster, with an operator that has the permissions that `registries.enabled` gives it.

import { expect, it } from 'vitest';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { accessRules, registryRules } from '#test/support/extensions.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startEtcd } from '#test/support/servers/registries/etcd-server.ts';
import { conditionOf } from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

const rights = [...accessRules.filter(({ scope, feature }) => scope === 'watched' && !feature), ...registryRules].map(
  ({ group, resources, verbs }) => ({ apiGroups: [group], resources, verbs }),
);

it('feeds a pool with credentials from a Secret, and reports its state on the object', async () => {
  const host = `10.77.${process.env['VITEST_POOL_ID'] ?? '0'}.200`;
  await using origin = await startRawOrigin((client) => client.onRequest(() => client.send(answer('in'))), { host });
  await using etcd = await startEtcd();
  await etcd.put('orders', { id: '1', address: host, port: origin.port });
  await using protection = await etcd.protect?.('orders');
  await using gateway = await Gateway.create({ limited: true, flags: ['--registries=true'] });
  const { namespace, fleet } = gateway;
  const login = (stringData: unknown) =>
    namespace.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'etcd' }, stringData });
  const from = (key: string) => ({ valueFrom: { secretKeyRef: { name: 'etcd', key } } });
  const auth = { username: from('username'), password: from('password') };
  await namespace.put('ServiceRegistry', 'etcd', { type: 'etcd', endpoints: [`127.0.0.1:${etcd.ports[0]}`], auth });
  const pools = [{ serviceRegistry: 'etcd', serviceName: 'orders' }];
  await namespace.put('Pipeline', 'hello', { filters: [{ name: 'proxy', kind: 'Proxy', pools }] });
  await login(protection?.wrong);
  await gateway.listen();
  await namespace.grant(rights);
  await fleet.startOperator();
  await fleet.startProxy(1);
  const registry = () => namespace.get('ServiceRegistry', 'etcd');
  const becomes = (reason: string) =>
    until(`it is ${reason}`, async () => conditionOf(await registry(), 'Ready')?.reason === reason);
  await becomes('Unauthorized');
  await gateway.answers('503 ');
  await login(protection?.right);
  await gateway.answers('200 in');
  await becomes('Live');
  expect(await registry()).toMatchObject({ status: { state: 'live', services: 1 } });
  await namespace.remove('Secret', 'etcd');
  await becomes('Refused');
  await gateway.answers('200 in');
});
