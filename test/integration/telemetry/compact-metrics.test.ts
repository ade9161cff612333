import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { manifest, mock, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

/** The request metrics of a route with a server and a pipeline of its own, before and after a slow request. */
async function seriesOfRoute(flags: Record<string, string>): Promise<string[][]> {
  const [port, inner] = [await reservePort(), await reservePort()];
  const objects = manifest(
    server('shop', port, [route('/', 'shop')]),
    proxying('shop', inner),
    server('origin', inner, [route('/slow', 'slow'), route('/', 'quick')]),
    mock('quick', 'ok'),
    pipeline('slow', [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, delay: '150ms' }] }]),
  );
  await using world = await startWorld({ manifests: { 'web.yaml': objects }, flags });
  const pages: string[][] = [];
  for (const target of ['/', '/slow']) {
    await world.ask(port, get(target));
    pages.push(
      (await world.metrics()).filter((line) =>
        /^easegress_(owner|route|backend|pipeline|upstream)_.*[/"]shop/.test(line),
      ),
    );
  }
  return pages;
}

it('shows at most 17 of the 94 series of a route, among them all that the dashboards and alerts ask for', async () => {
  expect((await seriesOfRoute({}))[1]).toHaveLength(94);
  const [quick = [], slow = []] = await seriesOfRoute({ 'compact-metrics': 'true' });
  expect(slow).toHaveLength(17);
  // On a busy machine, the first request may have been slow too.
  const isSlow = (line: string): boolean => line.includes('le="0.1"} 0');
  if (!quick.some(isSlow)) expect(quick).toHaveLength(5);
  const folder = join(import.meta.dirname, '../../../config/monitoring');
  const queries = readdirSync(folder).map((file) => readFileSync(join(folder, file), 'utf8'));
  const asked = new Set(
    queries.join().match(/easegress_(owner|route|backend|pipeline|upstream)_(request|sent|received)\w*/g),
  );
  expect(new Set(slow.map((line) => line.split('{')[0]))).toEqual(asked);
  expect(slow.filter((line) => line.includes('le="2.5"} 2'))).toHaveLength(3);
});

it('shows the series of the usual failures before the first failure, so that Prometheus sees it', async () => {
  const [healthy = []] = await seriesOfRoute({});
  expect(healthy).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^easegress_route_requests_total.*code_class="5xx"} 0$/),
      expect.stringMatching(/^easegress_backend_requests_total.*status="503"} 0$/),
      expect.stringMatching(/^easegress_upstream_failures_total.*reason="ConnectFailed"} 0$/),
    ]),
  );
});
