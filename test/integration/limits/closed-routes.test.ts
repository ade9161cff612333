// The counters of limits while a missing Secret closes their routes, as happens when a Helm hook creates it anew.

import { expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { opaqueSecret } from '#test/support/fixtures/envoy-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const hourly = { name: 'hourly', limitForPeriod: 1, limitRefreshPeriod: '1h', timeoutDuration: '0s' };
const limit = {
  name: 'limit',
  kind: 'RateLimiter',
  policies: [hourly],
  urls: [{ url: { prefix: '/' }, policyRef: 'hourly' }],
};
const fromSecret = { valueFrom: { secretKeyRef: { name: 'key', key: 'value' } } };
const key = { name: 'key', kind: 'RequestAdaptor', header: { set: { 'X-Key': fromSecret } } };
const secret = manifest(opaqueSecret('key', { value: 'sesame' }));

it('keeps a used-up limit while its route is closed, and frees its counters with the route', async () => {
  await using echo = await startEchoUpstream('echo');
  const proxy = (pool = {}) => ({
    name: 'proxy',
    kind: 'Proxy',
    pools: [{ servers: [{ url: `http://127.0.0.1:${echo.port}` }], ...pool }],
  });
  const ports = {
    filter: await reservePort(),
    pool: await reservePort(),
    global: await reservePort(),
    neighbour: await reservePort(),
  };
  const objects = manifest(
    server('filter', ports.filter, [route('/', 'filter')]),
    pipeline('filter', [limit, key, proxy()]),
    server('pool', ports.pool, [route('/', 'pool')]),
    pipeline('pool', [key, proxy({ rateLimiterPolicy: 'hourly' })], {
      resilience: [{ ...hourly, kind: 'RateLimiter' }],
    }),
    server('global', ports.global, [route('/', 'plain')], { globalFilter: 'limits' }),
    object('GlobalFilter', 'limits', { beforePipeline: { filters: [limit, key] } }),
    pipeline('plain', [proxy()]),
    // This pipeline is sound, but the GlobalFilter closes its only route.
    server('neighbour', ports.neighbour, [route('/', 'neighbour')], { globalFilter: 'keys' }),
    object('GlobalFilter', 'keys', { beforePipeline: { filters: [key] } }),
    pipeline('neighbour', [limit, proxy()]),
  );
  await using world = await startWorld({ manifests: { 'objects.yaml': objects, 'secret.yaml': secret }, graceMs: 0 });
  const expectAll = async (status: number): Promise<void> => {
    for (const [name, port] of Object.entries(ports))
      expect({ name, status: (await world.ask(port, get('/'))).status }).toEqual({ name, status });
  };
  await expectAll(200);
  await world.remove('secret.yaml');
  await expectAll(503);
  await world.write('secret.yaml', secret);
  await expectAll(429);
  await world.remove('secret.yaml');
  await world.write('objects.yaml', manifest(pipeline('plain', [proxy()])));
  expect(await world.metrics()).toContain('easegress_proxy_table_fill_ratio{table="counters"} 0');
});
