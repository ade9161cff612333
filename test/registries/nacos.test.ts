// There is no real Nacos server here: Nacos publishes none to a package registry. The real Java client talks to the
// stand-in instead, which shows that the stand-in and the driver speak the protocol as that client does.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { registryContract } from '#test/support/registries/contract.ts';
import { direct } from '#test/support/registries/direct.ts';
import { follow } from '#test/support/registries/followed.ts';
import { startFakeNacos } from '#test/support/registries/nacos.ts';

const start = () => startFakeNacos({ api: 'v3', grpc: true });

registryContract('a stand-in for Nacos', { start, manyServices: 2000 });

test('the real Java client and the driver see the instances of each other through the stand-in', async () => {
  const script = path.join(import.meta.dirname, '../../hack/test-servers/spring.sh');
  const classPath = execFileSync('bash', [script, 'nacos'], { encoding: 'utf8' }).trim();
  await using server = await start();
  using home = mkdtempDisposableSync(path.join(tmpdir(), 'nacos-'));
  const [port = 0, grpcPort = 0] = server.ports;
  const flags = [
    ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath, `-Duser.home=${home.path}`],
    [`-Dnacos.server.grpc.port.offset=${grpcPort - port}`],
    [path.join(import.meta.dirname, 'NacosClient.java'), `127.0.0.1:${port}`],
  ];
  const client = spawn('java', flags.flat());
  const exited = once(client, 'exit');
  let output = '';
  for (const stream of [client.stdout, client.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  try {
    await expect.poll(() => output, { timeout: 90_000 }).toContain('instances [192.0.2.1:8080]');
    await using seen = await follow(server, ['orders']);
    await seen.has('orders', ['192.0.2.1:8080']);
    using own = await direct(server);
    const tags = ['version=v1', 'cluster=DEFAULT'];
    expect(await own.driver.read(own.link, 'orders')).toMatchObject([{ weight: 2.5, tags }]);
    await own.driver.announcer.put(own.link, 'owner', { service: 'orders', id: 'a', address: '192.0.2.2', port: 80 });
    await expect.poll(() => output).toContain('instances [192.0.2.1:8080, 192.0.2.2:80]');
  } finally {
    client.kill('SIGKILL');
    await exited;
  }
});
