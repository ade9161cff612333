// Against a stand-in. test/interop/registries/nacos.test.ts runs the same contract against a real Nacos 3.

import { expect, test } from 'vitest';
import { registryContract } from '#test/support/servers/registries/contract.ts';
import { direct } from '#test/support/servers/registries/direct.ts';
import { follow, soon } from '#test/support/servers/registries/followed.ts';
import { announcesEveryField } from '#test/support/servers/registries/http-cases.ts';
import { startFakeNacos } from '#test/support/servers/registries/nacos.ts';

const withGrpc = () => startFakeNacos({ api: 'v3', grpc: true });
registryContract('Nacos 3 with gRPC', { start: withGrpc }, announcesEveryField);
registryContract('Nacos 2 over HTTP', { start: () => startFakeNacos({ api: 'v1', grpc: false }) }, announcesEveryField);

const at = (port: number) => ({ id: `i${port}`, address: '192.0.2.1', port });
const rarely = { spec: () => ({ syncInterval: '1h' }) };

test('gets changes by push, answers them, and unsubscribes', async () => {
  await using server = await withGrpc();
  const count = (type: string): number => server.received.filter((each) => each === type).length;
  await using seen = await follow(server, ['orders', 'DEFAULT_GROUP@@orders', 'other'], rarely);
  await expect.poll(() => count('SubscribeServiceRequest'), soon).toBe(3);
  seen.watcher.want(new Set(['orders']));
  await expect.poll(() => count('SubscribeServiceRequest'), soon).toBe(4);
  await server.put('orders', at(1));
  await seen.has('orders', ['192.0.2.1:1']);
  await expect.poll(() => count('NotifySubscriberResponse'), soon).toBe(1);
});

test("follows changes after the server's clock has gone back", async () => {
  await using server = await withGrpc();
  await server.put('orders', at(1));
  await using seen = await follow(server, ['orders'], rarely);
  await expect.poll(() => server.received, soon).toContain('SubscribeServiceRequest');
  server.clockMs -= 3_600_000;
  await server.put('orders', at(2));
  await seen.has('orders', ['192.0.2.1:1', '192.0.2.1:2']);
});

test('uses enabled instances with a weight in the given clusters, also over version 3 of the HTTP API', async () => {
  await using server = await startFakeNacos({ api: 'v3', grpc: false });
  const metadata = { secure: 'true', version: 'v2', 'preserved.register.source': 'SPRING_CLOUD' };
  const hosts = [{ weight: 0.5, metadata }, { weight: 0 }, { enabled: false }, { clusterName: 'far' }];
  for (const [i, host] of hosts.entries()) server.register('G@@orders', `i${i}`, { ip: '::1', port: i + 1, ...host });
  using own = await direct(server, { nacos: { group: 'G', clusters: ['DEFAULT'] } });
  expect(await own.driver.read(own.transport, 'orders')).toMatchObject([
    { port: 1, scheme: 'https', weight: 0.5, tags: ['secure=true', 'version=v2', 'cluster=DEFAULT'] },
  ]);
});

test('neither replaces nor removes an instance that an application has registered at the same address', async () => {
  await using server = await withGrpc();
  server.register('orders', '192.0.2.1:1', { ip: '192.0.2.1', port: 1 });
  const before = server.hosts('orders');
  using own = await direct(server);
  await own.driver.announcer.put(own.transport, 'owner', { ...at(1), service: 'orders' });
  await own.driver.announcer.remove(own.transport, 'owner', { ...at(1), service: 'orders' });
  expect(server.hosts('orders')).toEqual(before);
});

test('renews its announcements with each listing, because Nacos drops them after three minutes', async () => {
  await using server = await withGrpc();
  using own = await direct(server);
  await own.driver.announcer.put(own.transport, 'owner', { ...at(1), service: 'orders' });
  for (let round = 0; round < 3; round++) await own.driver.announcer.list(own.transport, 'owner');
  expect(server.calls.filter(({ body }) => body.includes('heartBeat=true'))).toHaveLength(3);
});

test('refuses to announce in another group, where it would not find the entry again', async () => {
  await using server = await withGrpc();
  using own = await direct(server);
  const put = own.driver.announcer.put(own.transport, 'owner', { ...at(1), service: 'G@@orders' });
  await expect(put).rejects.toThrow('set `nacos.group`');
});
