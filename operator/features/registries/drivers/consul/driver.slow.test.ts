// Against a stand-in. test/interop/registries/consul.test.ts runs the same contract against a real Consul.

import { expect, test } from 'vitest';
import { startFakeConsul } from '#test/support/servers/registries/consul.ts';
import { registryContract } from '#test/support/servers/registries/contract.ts';
import { direct } from '#test/support/servers/registries/direct.ts';
import { follow, type FollowOptions } from '#test/support/servers/registries/followed.ts';
import { consulCases } from '#test/support/servers/registries/http-cases.ts';
import { startJsonServer } from '#test/support/servers/registries/json-server.ts';

registryContract('Consul', { start: startFakeConsul }, consulCases);

const one = { id: 'a', address: '192.0.2.1', port: 1 };
const shared: FollowOptions = { spec: ({ consul }) => ({ consul: { ...consul, maxWatches: 0 } }) };

test('keeps the instances that are missing after the index has gone backwards', async () => {
  await using server = await startFakeConsul();
  await server.put('orders', one);
  await using seen = await follow(server, ['orders']);
  await seen.has('orders', ['192.0.2.1:1']);
  server.restart();
  await seen.is('stale', 'InstancesMissing');
  expect(seen.history).toHaveLength(1);
});

test('polls each service if the list of services is not offered', async () => {
  await using server = await startFakeConsul();
  server.hasInternalApi = false;
  await using seen = await follow(server, ['orders', 'a//b'], shared);
  await seen.has('orders', []);
  await server.put('orders', one);
  await seen.has('orders', ['192.0.2.1:1']);
});

test('does not treat a service as empty if ACLs hide it and it has no query of its own', async () => {
  await using server = await startFakeConsul();
  await server.put('orders', one);
  await using seen = await follow(server, ['orders', 'a//b'], shared);
  await seen.has('orders', ['192.0.2.1:1']);
  await using _ = await server.protect?.('orders');
  await server.put('other', one);
  await seen.is('stale', 'Unauthorized');
  await seen.has('orders', ['192.0.2.1:1']);
});

test('sends datacenter, namespace and partition', async () => {
  await using server = await startFakeConsul();
  using own = await direct(server, { consul: { datacenter: 'east', namespace: 'shop', partition: 'p 1' } });
  await own.driver.read(own.transport, 'orders');
  expect(Object.fromEntries(server.calls[0]?.query ?? [])).toEqual({ dc: 'east', ns: 'shop', partition: 'p 1' });
});

test('sends user and password to a proxy in front of Consul', async () => {
  await using server = await startFakeConsul();
  using own = await direct(server, {}, { username: 'me', password: 'secret' });
  await own.driver.read(own.transport, 'orders');
  expect(server.calls[0]?.headers.authorization).toBe(`Basic ${btoa('me:secret')}`);
});

test.each([
  [500, 'No cluster leader', 'Unreachable', 'has no leader'],
  [500, 'No path to datacenter', 'BadResponse', '`consul.datacenter`'],
  [503, '<html>Service Unavailable</html>', 'Unreachable', 'down or starting'],
  [400, 'Client sent an HTTP request to an HTTPS server.', 'TLSFailed', 'use `https://`'],
  [301, '', 'BadResponse', 'redirects are not followed'],
  [404, '', 'BadResponse', 'the path in `endpoints`'],
])('says what %i %s means', async (status, body, reason, words) => {
  await using server = await startJsonServer(() => ({ status, body }));
  using own = await direct({ spec: () => ({ type: 'consul', endpoints: [`127.0.0.1:${server.port}`] }) });
  const message = expect.stringContaining(words) as unknown;
  await expect(own.driver.read(own.transport, 'orders')).rejects.toMatchObject({ reason, message });
});

test('uses the default port of a service that has several', async () => {
  const Ports = [
    { Name: 'admin', Port: 9090, Default: false },
    { Name: 'http', Port: 8080, Default: true },
  ];
  const Services = [{ ID: 'a', Service: 'a//b', Port: 0, Ports }];
  const body = JSON.stringify([{ Node: 'n', Address: '192.0.2.1', Services }]);
  await using server = await startJsonServer(() => ({ status: 200, body }));
  using own = await direct({ spec: () => ({ type: 'consul', endpoints: [`127.0.0.1:${server.port}`] }) });
  expect(await own.driver.read(own.transport, 'a//b')).toMatchObject([{ address: '192.0.2.1', port: 8080 }]);
});
