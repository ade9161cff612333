import { expect, it } from 'vitest';
import { edgesOf } from '#operator/admin/traffic/graph.ts';
import { readStats } from '#operator/admin/traffic/read-stats.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { manifest, mock, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

it('merges the stats of two proxies, from the listener to the server', async () => {
  const [port, closed] = [await reservePort(2), await reservePort()];
  await using origin = await startEchoUpstream('origin');
  const web = manifest(
    server('web', port, [route('/shop', 'shop'), route('/down', 'down'), route('/idle', 'idle')]),
    proxying('shop', origin.port),
    proxying('down', closed),
    mock('idle', 'idle'),
  );
  await using world = await startWorld({ manifests: { 'web.yaml': web }, proxies: 2 });
  for (const each of [port, port, port + portStep]) await world.get(each, '/shop');
  await world.get(port, '/down');
  await world.get(port + portStep, '/unknown');
  const { askFleet } = world.control;

  const all = await readStats(askFleet, { history: true });
  expect(all).toMatchObject({ proxies: 2, missing: [], isCut: false, isPartial: false });
  const ofKind = (kind: string) => all.rows.filter((row) => row.kind === kind);
  expect(ofKind('listener')).toMatchObject([{ codes: { 200: 3, 404: 1, 503: 1 }, totals: { requests: 5, errors: 2 } }]);
  expect(ofKind('route')).toMatchObject([
    { part: '0', totals: { requests: 3 }, failingForSeconds: null },
    { part: '1', totals: { requests: 1 }, failingForSeconds: expect.any(Number) as number },
  ]);
  expect(ofKind('filter').map(({ id, codes }) => [id, codes])).toEqual([
    ['pipeline/default/shop#proxy', { ok: 3 }],
    ['pipeline/default/down#proxy', { serverError: 1 }],
  ]);
  const [shop] = ofKind('route');
  expect(shop?.totals.bytesOut).toBeGreaterThan(0);
  expect(shop?.latency?.p50).toBeGreaterThan(0);
  expect(ofKind('pool')[0]?.totals.bytesOut).toBe(shop?.totals.bytesOut);

  const worst = await readStats(askFleet, { sort: 'failures', limit: 1 });
  const edges = edgesOf(worst.rows.filter(({ kind }) => kind !== 'owner' && kind !== 'filter'));
  expect(edges.map(({ to }) => to).toSorted()).toEqual([
    'pipeline/default/down',
    expect.stringMatching(/^rule\/.*#1$/),
    expect.stringMatching(/^upstream\/default\/down\/proxy\/[^#]+$/),
    expect.stringMatching(new RegExp(`#127.0.0.1:${closed}$`)),
  ]);

  const idle = await readStats(askFleet, { names: ['pipeline/default/idle', 'pipeline/default/absent'] });
  expect(idle.rows).toMatchObject([{ id: 'pipeline/default/idle', latency: null, totals: { requests: 0 } }]);
});

it('counts a refused connection for its server, although another server takes the request', async () => {
  const [port, closed] = [await reservePort(), await reservePort()];
  await using origin = await startEchoUpstream('origin');
  const servers = [closed, origin.port].map((one) => ({ url: `http://127.0.0.1:${one}` }));
  const web = manifest(
    server('web', port, [route('/', 'shop')]),
    pipeline('shop', [{ name: 'proxy', kind: 'Proxy', pools: [{ servers }] }]),
  );
  await using world = await startWorld({ manifests: { 'web.yaml': web } });
  for (let i = 0; i < 4; i++) await world.get(port, '/');

  const { rows } = await readStats(world.control.askFleet, { kinds: ['route', 'endpoint'] });
  const codesOf = (part: string) => rows.find((row) => row.part === part)?.codes;
  expect(codesOf('0')).toEqual({ 200: 4 });
  expect(codesOf(`127.0.0.1:${origin.port}`)).toEqual({ 200: 4 });
  expect(codesOf(`127.0.0.1:${closed}`)).toEqual({ 0: expect.any(Number) as number });
});
