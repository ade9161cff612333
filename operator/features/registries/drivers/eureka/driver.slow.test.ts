// Against a stand-in. test/interop/registries/eureka.test.ts runs the same contract against a real Eureka.

import { expect, test } from 'vitest';
import { maxResponseBytes } from '#operator/features/registries/discovery/transport.ts';
import { registryContract } from '#test/support/servers/registries/contract.ts';
import { startFakeEureka } from '#test/support/servers/registries/eureka.ts';
import { follow, soon } from '#test/support/servers/registries/followed.ts';
import { eurekaCases } from '#test/support/servers/registries/http-cases.ts';
import { startJsonServer } from '#test/support/servers/registries/json-server.ts';
import type { RegistryServer } from '#test/support/servers/registries/registry-server.ts';

registryContract('Eureka', { start: startFakeEureka }, eurekaCases);

const at = (port: number) => ({ id: `i${port}`, address: '192.0.2.1', port });

test('fetches the full list only at the start and when the hash differs', async () => {
  await using server = await startFakeEureka();
  const fullLists = (): number => server.calls.filter(({ path }) => path === '/eureka/apps/').length;
  await server.put('orders', at(1));
  await using seen = await follow(server, ['orders']);
  await seen.is('live');
  await server.put('orders', at(2));
  await server.put('other', { ...at(3), routable: false });
  await server.remove('orders', 'i1');
  await seen.has('orders', ['192.0.2.1:2']);
  expect(fullLists()).toBe(1);
  await server.breakHistory();
  await expect.poll(fullLists, soon).toBe(2);
});

test('polls each service if the full list is too large', async () => {
  const instance = { instanceId: 'a', ipAddr: '192.0.2.1', status: 'UP', port: { $: 1, '@enabled': 'true' } };
  await using server = await startJsonServer(({ path }) => ({
    body: path === '/eureka/apps/' ? ' '.repeat(maxResponseBytes + 1) : { application: { name: 'ORDERS', instance } },
  }));
  const spec: RegistryServer['spec'] = (route) => ({
    type: 'eureka',
    endpoints: [`127.0.0.1:${route.portOf(server.port)}`],
    syncInterval: '50ms',
  });
  await using seen = await follow({ ports: [server.port], spec }, ['orders']);
  await seen.has('orders', ['192.0.2.1:1']);
  instance.port.$ = 2;
  await seen.has('orders', ['192.0.2.1:2']);
  expect(server.calls.filter(({ path }) => path === '/eureka/apps/')).toHaveLength(1);
});

test('keeps the instances if Eureka restarts between two polls and lists only itself', async () => {
  await using server = await startFakeEureka();
  await server.put('orders', at(1));
  await using seen = await follow(server, ['orders']);
  await seen.is('live');
  server.restart('eureka');
  await seen.is('stale', 'InstancesMissing');
  expect(seen.history).toEqual([['orders', ['192.0.2.1:1']]]);
});

test('counts instances whose lease has expired, as in self-preservation, and still uses them', async () => {
  await using server = await startFakeEureka();
  for (const [port, minutes] of [
    [1, 2],
    [2, 10],
  ] as const) {
    const leaseInfo = { durationInSecs: 90, lastRenewalTimestamp: Date.now() - minutes * 60_000 };
    await server.register('orders', { instanceId: port, ipAddr: '192.0.2.1', port, leaseInfo });
  }
  await using seen = await follow(server, ['orders']);
  await seen.is('live');
  expect(seen.watcher.counts()).toMatchObject({ instances: 2, expired: 1 });
});

test('follows an old server without a list of changes, down to its last instance', async () => {
  await using server = await startFakeEureka();
  server.isOld = true;
  await server.register('orders', { instanceId: 'a', ipAddr: '192.0.2.1', port: '1' });
  await using seen = await follow(server, ['orders']);
  await seen.has('orders', ['192.0.2.1:1']);
  await server.remove('orders', 'a');
  await seen.has('orders', []);
});
