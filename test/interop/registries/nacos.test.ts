// Runs the driver contract at full size against a real Nacos 3. It cannot be made to expire a token early, so token
// expiry and the HTTP API of Nacos 2 are only tested with the stand-in.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { reservePort } from '#test/support/ports.ts';
import { registryContract } from '#test/support/servers/registries/contract.ts';
import { direct } from '#test/support/servers/registries/direct.ts';
import { follow } from '#test/support/servers/registries/followed.ts';
import { announcesEveryField } from '#test/support/servers/registries/http-cases.ts';
import { startNacos } from '#test/support/servers/registries/nacos-server.ts';
import type { RegistryServer } from '#test/support/servers/registries/registry-server.ts';

const refusesName = (name: string): boolean => /[^!-~]/.test(name);

registryContract('Nacos', { start: startNacos, refusesName, isFullSize: true }, (server) => {
  announcesEveryField(server);

  test.each(['gRPC', 'HTTP'])('follows changes over %s alongside a name that Nacos refuses', async (way) => {
    const closed = way === 'HTTP' && { grpcPort: await reservePort() };
    await using seen = await follow(server(), [way, 'a b'], {
      spec: ({ nacos }) => ({ nacos: { ...nacos, ...closed } }),
    });
    await seen.is('stale', 'BadResponse');
    await server().put(way, { id: 'a', address: '192.0.2.1', port: 1 });
    await seen.has(way, ['192.0.2.1:1']);
    expect(seen.watcher.state.message).toContain('service "a b": Nacos refuses the name');
  });

  test("the real Java client and the driver see each other's instances", { timeout: 900_000 }, () =>
    meetJavaClient(server()),
  );
});

async function meetJavaClient(server: RegistryServer): Promise<void> {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/spring.sh');
  const classPath = execFileSync('bash', [script, 'nacos'], { encoding: 'utf8' }).trim();
  using home = mkdtempDisposableSync(path.join(tmpdir(), 'nacos-'));
  const flags = [
    ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath, `-Duser.home=${home.path}`],
    [path.join(import.meta.dirname, 'NacosClient.java'), `127.0.0.1:${server.ports[0]}`],
  ];
  const client = spawn('java', flags.flat());
  const exited = once(client, 'exit');
  let output = '';
  for (const stream of [client.stdout, client.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  try {
    await expect.poll(() => output, { timeout: 180_000 }).toContain('instances [192.0.2.1:8080]');
    await using seen = await follow(server, ['orders']);
    await seen.has('orders', ['192.0.2.1:8080']);
    using own = await direct(server);
    const tags = ['version=v1', 'cluster=DEFAULT'];
    expect(await own.driver.read(own.transport, 'orders')).toMatchObject([{ weight: 2.5, tags }]);
    await own.driver.announcer.put(own.transport, 'owner', {
      service: 'orders',
      id: 'a',
      address: '192.0.2.2',
      port: 80,
    });
    await expect.poll(() => output).toContain('instances [192.0.2.1:8080, 192.0.2.2:80]');
  } finally {
    client.kill('SIGKILL');
    await exited;
  }
}
