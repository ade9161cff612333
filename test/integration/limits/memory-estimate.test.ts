import { expect, it } from 'vitest';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const limiter = (policy = {}) => ({
  name: 'limit',
  kind: 'RateLimiter',
  policies: [{ name: 'all', limitForPeriod: 10, limitRefreshPeriod: '1s', ...policy }],
  urls: [{ url: { prefix: '/' }, policyRef: 'all' }],
});
const auth = (more = {}) => ({ name: 'auth', kind: 'ForwardAuth', url: 'http://127.0.0.1:1/', ...more });

it("adds a table to the proxy's estimate of its memory only if a filter uses that table", async () => {
  await using origin = await startEchoUpstream('origin');
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${origin.port}` }] }] };
  const cache = { name: 'cache', kind: 'Cache', memoryCache: { expiration: '1m' } };
  const port = await reservePort();
  const objects = (...filters: Mapping[]) =>
    manifest(server('web', port, [route('/', 'web')]), pipeline('web', [...filters, proxy]));
  await using world = await startWorld({ manifests: { 'web.yaml': objects() }, flags: { 'cache-size': '64' } });
  const neededMiB = async () => {
    const line = (await world.metrics()).find((each) => each.startsWith('easegress_proxy_memory_needed_bytes '));
    return Number(line?.split(' ')[1]) / 2 ** 20;
  };
  const plainMiB = await neededMiB();
  const addedBy = async (filter: Mapping, act?: () => Promise<unknown>) => {
    await world.write('web.yaml', objects(filter));
    await act?.();
    return Math.round((await neededMiB()) - plainMiB);
  };
  expect({
    plainLimit: await addedBy(limiter()),
    uncachedVerdicts: await addedBy(auth()),
    cachedVerdicts: await addedBy(auth({ cache: { key: '$http_authorization', durations: { 200: '1m' } } })),
    verdictsRemoved: await addedBy(limiter()),
    limitPerClient: await addedBy(limiter({ limitBy: { clientAddress: true } })),
    alsoStoredResponse: await addedBy(cache, () => world.get(port, '/')),
  }).toEqual({
    plainLimit: 0,
    uncachedVerdicts: 0,
    cachedVerdicts: 18,
    verdictsRemoved: 0,
    limitPerClient: 16,
    alsoStoredResponse: 16 + 64 / 16,
  });
});
