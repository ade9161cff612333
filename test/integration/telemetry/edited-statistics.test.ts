import { expect, it } from 'vitest';
import { nameOf } from '#operator/admin/traffic/names.ts';
import { readStats } from '#operator/admin/traffic/read-stats.ts';
import { get } from '#test/support/clients/answers.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

it('keeps the statistics of a route that gets another backend, and moves down among the rules and paths', async () => {
  const port = await reservePort();
  const site = (...rules: object[]) =>
    manifest(server('web', port, [], { rules }), mock('old', 'old'), mock('new', 'new'));
  await using world = await startWorld({
    manifests: { 'web.yaml': site({ host: 'shop.test', paths: [route('/cart', 'old')] }) },
  });
  for (let count = 0; count < 3; count++) await world.ask(port, get('/cart', 'shop.test'));
  await world.write(
    'web.yaml',
    site(
      { host: 'blog.test', paths: [route('/cart', 'old')] },
      { host: 'shop.test', paths: [route('/pay', 'old'), route('/cart', 'new')] },
    ),
  );
  expect((await world.ask(port, get('/cart', 'shop.test'))).body).toBe('new');
  const { rows } = await readStats(world.control.askFleet, { kinds: ['route'] });
  const counts = rows.map((row) => ({
    route: nameOf(world.control.compiler.units(), row),
    requests: row.totals.requests,
  }));
  expect(counts).toEqual([{ route: 'shop.test/cart*', requests: 4 }]);
});
