import { expect, it } from 'vitest';
import type { AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { readMesh } from './mesh.ts';
import { createCompiler } from '#test/support/extensions.ts';

it('adds up the sidecars of the replicas, puts faults first, and says that a replica is missing', async () => {
  const compiler = createCompiler();
  const objects = objectsFromYaml(
    manifest(object('ServiceMesh', 'shop', { services: [{ name: 'a' }, { name: 'b' }] })),
  );
  compiler.update(objects.map((one) => ({ type: 'upsert', object: one })));
  const replica = (counts: object) => ({
    proxy: 'operator',
    session: '',
    replica: '',
    build: '',
    protocol: '',
    value: [{ service: 'default/b', connected: 2, quarantined: 0, rejecting: 0, ...counts }],
  });
  const askFleet: AskFleet = () =>
    Promise.resolve({
      answers: [replica({ quarantined: 1, builds: ['2'] }), replica({ rejecting: 2, builds: ['1', '2'] })],
      missing: [{ who: 'a replica', reason: 'it did not answer', proxy: null }],
    });
  const fault = '1 of 4 sidecars did not acknowledge a change; 2 of 4 sidecars rejected a part of the configuration';
  expect(await readMesh(askFleet, compiler.units())).toMatchObject({
    services: [
      { name: 'default/b', versions: ['1', '2'], fault },
      { name: 'default/a', sidecars: 0, fault: '' },
    ],
    isPartial: true,
  });
});
