import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { sampleFile, samplePorts, startSampleRegistries } from '#hack/dev/sample-registries.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

it('the sample sends requests to servers from etcd and from Consul, even after both registries have stopped', async () => {
  await using first = await startEchoUpstream('echo-1');
  await using second = await startEchoUpstream('echo-2');
  const [port, etcd, consul] = [await reservePort(), await reservePort(), await reservePort()];
  await using registries = await startSampleRegistries({ etcd, consul, servers: [first.port, second.port] });
  const text = readFileSync(sampleFile, 'utf8')
    .replace('port: 8080', `port: ${port}`)
    .replace(`:${samplePorts.etcd}'`, `:${etcd}'`)
    .replace(`:${samplePorts.consul}'`, `:${consul}'`);
  await using world = await startWorld({ manifests: { 'orders.yaml': text }, threads: 0 });
  const servers = async (): Promise<unknown[]> => {
    const answers = [await world.get(port, '/orders'), await world.get(port, '/orders')];
    return answers.map(({ body }) => /echo-\d/.exec(body)?.[0] ?? body).toSorted();
  };
  await vi.waitFor(async () => expect(await servers()).toEqual(['echo-1', 'echo-2']), 30_000);
  await registries[Symbol.asyncDispose]();
  for (const name of ['etcd', 'consul']) {
    const key = `ServiceRegistry/default/${name}`;
    await world.until(`${name} is stale`, () => world.control.statuses.all.get(key)?.fields?.['state'] === 'stale');
  }
  expect(await servers()).toEqual(['echo-1', 'echo-2']);
}, 180_000);
