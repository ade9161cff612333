// The mesh in `easegress top` and in the console, with real sidecars.

import { expect, it } from 'vitest';
import { topCommand } from '#operator/commands/top/top.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { startMesh } from '#test/support/gateway/mesh.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';

it('counts sidecars and instances, and names the service that has none', async () => {
  const services = [{ name: 'orders' }, { name: 'stock' }];
  await using mesh = await startMesh(manifest(object('ServiceMesh', 'shop', { services })), [
    '--debug-port=0',
    '--console',
  ]);
  await mesh.instance('orders');
  await mesh.instance('orders');
  const top = async (...argv: string[]) =>
    runCommand(topCommand, ['--debug', String(mesh.operator.debugPort), ...argv]);
  const { out, code } = await top();
  expect(out).toMatch(
    /^MESH +2 services, 2 sidecars\nMESH +service default\/stock: no instance is ready \(0 sidecars/m,
  );
  expect([code, out.includes('MISSING')]).toEqual([0, false]);

  const client = await ConsoleClient.open(mesh.operator.consoleLink ?? '');
  expect(await client.get('/api/overview')).toMatchObject({ hasMesh: true, hasBrokers: false });
  expect((await client.get('/api/mesh')).rows).toMatchObject([
    { name: 'default/stock', instances: 0, sidecars: 0 },
    { name: 'default/orders', instances: 2, sidecars: 2, versions: [expect.stringMatching(/^\d+\./)], fault: '' },
  ]);
});
