import { expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

const limiter = (name: string, limitForPeriod: number) => ({
  name,
  kind: 'RateLimiter',
  policies: [{ name: 'p', limitForPeriod, limitRefreshPeriod: '1h', timeoutDuration: '0s' }],
  defaultPolicyRef: 'p',
  urls: [{ url: { prefix: '/' } }],
});
const hello = { name: 'hello', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'hello' }] };

it('shows filter event counts across all threads and across pipeline changes', async () => {
  const port = await reservePort();
  const web = (...filters: Parameters<typeof pipeline>[1]) =>
    manifest(server('web', port, [route('/', 'a')]), pipeline('a', [...filters, hello]));
  await using world = await startWorld({ threads: 2, manifests: { 'web.yaml': web(limiter('few', 2)) } });
  const shown = async () => (await world.metrics()).filter((line) => line.startsWith('easegress_filter_events_total'));
  const answers = async (requests: number) =>
    (await Promise.all(Array.from({ length: requests }, () => world.get(port, '/'))))
      .map(({ status }) => status)
      .toSorted((a, b) => a - b);
  expect(await shown()).toEqual([]);
  expect(await answers(10)).toEqual([200, 200, ...Array<number>(8).fill(429)]);
  const labels = 'pipeline="default/a",filter="few",kind="RateLimiter",event="refused"';
  expect(await shown()).toEqual([`easegress_filter_events_total{${labels}} 8`]);

  await world.write('web.yaml', web(limiter('few', 1), limiter('more', 5)));
  expect(await answers(2)).toEqual([200, 429]);
  expect(await shown()).toEqual([`easegress_filter_events_total{${labels}} 9`]);
});
