// Runs the driver contract at full size against a real Consul. This version does not report when ACLs hide a service,
// so missing permissions are only tested with the stand-in.

import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { startConsul } from '#test/support/servers/registries/consul-server.ts';
import { registryContract } from '#test/support/servers/registries/contract.ts';
import { follow } from '#test/support/servers/registries/followed.ts';
import { consulCases } from '#test/support/servers/registries/http-cases.ts';

registryContract('Consul', { start: () => startConsul(), isFullSize: true }, consulCases);

test('keeps the instances when Consul restarts without its data, until they register again', async () => {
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

test('in a catalog above 64 MiB, a change transfers less data than rereading the followed services', async () => {
  await using server = await startConsul();
  const register = (Service: string, bytes: number, Status = 'passing') => {
    const Check = {
      CheckID: Service,
      Name: 'alive',
      ServiceID: Service,
      Status,
      Output: randomBytes(bytes / 2).toString('hex'),
    };
    return server.register({ Node: Service, Service: { Service, Port: 1 }, Check });
  };
  const names = Array.from({ length: 100 }, (_, n) => `followed-${n}`);
  for (let n = 0; n < 180; n++) await register(`other-${n}`, 400_000);
  for (const name of names) await register(name, 20_000);
  await server.put('a//b', { id: 'a', address: '192.0.2.1', port: 1 });
  await using seen = await follow(server, [...names, 'a//b'], { spec: () => ({ syncInterval: '1h' }) });
  await seen.is('live');
  await seen.has('a//b', ['192.0.2.1:1']);
  const atStart = seen.relay.received;
  await register('followed-98', 0, 'critical');
  await seen.has('followed-98', []);
  await server.put('followed-99', { id: 'b', address: '192.0.2.1', port: 2 });
  await seen.has('followed-99', ['192.0.2.1:2', '192.0.2.200:1']);
  expect(seen.relay.received - atStart).toBeLessThan(atStart / 10);
  expect(seen.warnings).toEqual([]);
});
