// Isolated: the bounds of histograms are a setting of the whole thread.

import { expect, it } from 'vitest';
import { readProxySettings } from '#proxy/settings.ts';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

it("counts the gateway's own responses by status, and durations in the bounds that were set", async () => {
  const port = await reservePort();
  await using origin = await startEchoUpstream('origin');
  const web = manifest(
    server('web', port, [route('/shop', 'shop'), route('/late', 'late')]),
    proxying('shop', origin.port),
    pipeline('late', [{ name: 'late', kind: 'Mock', rules: [{ match: {}, code: 409 }] }]),
  );
  await using world = await startWorld({
    manifests: { 'web.yaml': web },
    threads: 2,
    flags: { 'duration-buckets': '600,0.000001' },
  });
  for (const path of ['/shop', '/late', '/late', '/unknown']) await world.get(port, path);
  const shown = async (name: string) => (await world.metrics()).filter((line) => line.startsWith(name)).toSorted();
  await expect
    .poll(() => shown('easegress_gateway_responses_total'))
    .toEqual([
      'easegress_gateway_responses_total{route_namespace="",route_kind="",route_name="",status="404"} 1',
      'easegress_gateway_responses_total{route_namespace="default",route_kind="HTTPServer",route_name="web",status="409"} 2',
    ]);
  for (const [family, count] of Object.entries({ http: 4, backend: 1 })) {
    const buckets = () => shown(`easegress_${family}_request_duration_seconds_bucket`);
    await expect
      .poll(async () => (await buckets()).map((line) => line.slice(line.indexOf('le="'))))
      .toEqual([`le="+Inf"} ${count}`, 'le="0.000001"} 0', expect.stringContaining('le="2.5"'), `le="600"} ${count}`]);
  }
});

it.each(['fast', '0,1', '1,2,3,4,5,6,7,8,9,10,11'])('refuses the bounds %s', (bounds) => {
  expect(() => readProxySettings([`--duration-buckets=${bounds}`], {})).toThrow(/up to 10 positive numbers of seconds/);
});
