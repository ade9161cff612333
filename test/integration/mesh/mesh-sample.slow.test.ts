import { expect, it } from 'vitest';
import { startSampleInstances, startSampleOperator } from '#hack/dev/sample-mesh.ts';

it('the mesh sample responds as its comment says', { timeout: 60_000 }, async () => {
  await using mesh = await startSampleOperator();
  const orders = await startSampleInstances(mesh);
  const turns = [await orders.call('stock'), await orders.call('stock')];
  expect(turns.map(({ instance }) => instance).toSorted()).toEqual(['stock-a', 'stock-b']);
  expect((await orders.call('stock', '/flaky')).status).toBe(200);
  const coloured = await orders.call('stock', '/', { headers: { 'x-user': 'tester' } });
  expect(coloured.body).toBe('stock-v2 got GET /, coloured beta\n');
  expect((await orders.call('rates', '/public/eur')).status).toBe(200);
  expect((await orders.call('rates', '/private')).status).toBe(403);
  expect(await orders.metrics()).toContain('destination_service="stock",canary="beta",response_code="200"} 1\n');
});
