// Pools with a real etcd, from manifests to the servers that get the requests.

import { afterAll, expect, it, vi } from 'vitest';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEtcd } from '#test/support/servers/registries/etcd-server.ts';
import { serveLocally } from '#test/support/servers/spans.ts';
import { startWorld } from '#test/support/gateway/world.ts';

const origin = (name: string) =>
  serveLocally(({ url, headers }, response) => response.end(url === '/host' ? headers.host : name));
const [a, b, pod, moved, spare] = await Promise.all([
  origin('a'),
  origin('b'),
  origin('pod'),
  origin('moved'),
  origin('spare'),
]);
const etcd = await startEtcd();
const port = await reservePort();

const register = (name: string, id: string, fields: object): Promise<void> =>
  etcd.write(`/services/${name}/${id}`, JSON.stringify({ address: '127.0.0.1', ...fields }));

const pools = {
  fallback: { servers: [{ url: `http://127.0.0.1:${spare.port}` }] },
  both: { service: { name: 'orders', port: 'http' } },
  weighted: { serverTags: ['new'] },
  host: { healthCheck: { interval: '50ms', uri: '/' } },
};
const files = (podPort: number): string =>
  manifest(
    { kind: 'EtcdServiceRegistry', name: 'etcd', endpoints: [`127.0.0.1:${etcd.ports[0]}`], cacheTimeout: '10s' },
    server(
      'web',
      port,
      Object.keys(pools).map((name) => route(`/${name}`, name)),
    ),
    ...Object.entries(pools).map(([name, pool]) =>
      pipeline(name, [
        { name: 'proxy', kind: 'Proxy', pools: [{ serviceRegistry: 'etcd', serviceName: name, ...pool }] },
      ]),
    ),
    ...service('orders', podPort),
  );
const world = await startWorld({ manifests: { 'all.yaml': files(pod.port) }, threads: 0, stateful: true });

afterAll(async () => {
  for (const each of [world, etcd]) await each[Symbol.asyncDispose]();
  for (const each of [a, b, pod, moved, spare]) each[Symbol.dispose]();
});

async function answers(path: string, count: number): Promise<string> {
  const bodies: string[] = [];
  for (let n = 0; n < count; n++) bodies.push((await world.get(port, path)).body);
  return bodies.toSorted().join(' ');
}

const becomes = (path: string, wanted: string): Promise<void> =>
  vi.waitFor(async () => expect(await answers(path, wanted.split(' ').length)).toBe(wanted), 20_000);

const ready = () => world.control.statuses.all.get('ServiceRegistry/default/etcd')?.conditions.at(-1);

it('uses `servers` only while the registry lists no instance, and changes nothing but endpoints', async () => {
  const fixed = () => [...world.control.compiler.units().values()].filter(({ unit }) => unit.kind !== 'endpoints');
  const before = fixed();
  expect(await answers('/fallback', 2)).toBe('spare spare');
  await register('fallback', '1', { port: a.port });
  await register('fallback', '2', { port: 0 });
  await becomes('/fallback', 'a a a');
  await etcd.remove('fallback', '1');
  await becomes('/fallback', 'spare spare');
  expect(fixed()).toEqual(before);
  expect(ready()).toMatchObject({ type: 'Ready', status: 'True' });
  const printed = /^ServiceRegistry .*: live\. There is no instance of "both", "fallback",/;
  await world.until('it is printed', () => world.printed.some((line) => printed.test(line)));
});

it('selects instances by tag and follows their weights without a policy', async () => {
  await register('weighted', '1', { port: a.port, weight: 30, tags: ['new'] });
  await register('weighted', '2', { port: b.port, weight: 10, tags: ['new', 'small'] });
  await register('weighted', '3', { port: spare.port, weight: 50 });
  await becomes('/weighted', 'a a a a a a b b');
});

it('resolves the name of an instance, sends it as Host, and skips instances that fail their health check', async () => {
  await register('host', '1', { address: 'LocalHost', port: a.port });
  await register('host', '2', { port: await reservePort() });
  await becomes('/host', `localhost:${a.port} localhost:${a.port}`);
});

it('merges a registry with a Service, and counts a Pod that registers itself once', async () => {
  await register('both', '1', { port: pod.port });
  await register('both', '2', { port: a.port });
  await becomes('/both', 'a a a pod pod pod');
  await etcd.remove('both', '1');
  await register('both', '3', { port: b.port });
  await becomes('/both', 'a b pod');
});

it('keeps instances under an operator that has never reached the registry, while the Service changes', async () => {
  await etcd[Symbol.asyncDispose]();
  await world.until('the registry is stale', () => ready()?.reason === 'Unreachable');
  expect(await answers('/both', 3)).toBe('a b pod');
  await world.stopOperator();
  world.put('all.yaml', files(moved.port));
  await world.startOperator();
  await becomes('/both', 'a b moved');
  await world.stopProxy(0);
  await world.startProxy(0);
  await becomes('/both', 'a b moved');
  expect(await answers('/weighted', 4)).toBe('a a a b');
});
