// The contract of the drivers at full size, with a real Consul. This version does not say when ACLs hide a service, so
// missing permissions are only tested with the stand-in.

import { expect, test } from 'vitest';
import { startConsul } from '#test/support/registries/consul-server.ts';
import { registryContract } from '#test/support/registries/contract.ts';
import { follow } from '#test/support/registries/followed.ts';
import { consulCases } from '#test/support/registries/http-cases.ts';

registryContract('Consul', { start: () => startConsul(), isFullSize: true }, consulCases);

test('keeps the instances when Consul restarts without its data, until they register again (D2, D4)', async () => {
  await using first = await startConsul();
  await first.put('orders', { id: 'a', address: '192.0.2.1', port: 1 });
  await using seen = await follow(first, ['orders']);
  await seen.has('orders', ['192.0.2.1:1']);
  await first[Symbol.asyncDispose]();
  await using second = await startConsul(first.ports[0]);
  await seen.is('stale', 'InstancesMissing');
  await second.put('orders', { id: 'a', address: '192.0.2.2', port: 1 });
  await seen.has('orders', ['192.0.2.2:1']);
  expect(seen.history).toHaveLength(2);
});
