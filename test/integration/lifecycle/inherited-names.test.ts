// Names that every JavaScript object inherits are ordinary names for users and clients.

import { once } from 'node:events';
import { connect } from 'node:http2';
import { expect, it } from 'vitest';
import { createCompiler } from '#test/support/extensions.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

it('serves a filter and a header of HTTP/2 that are named `constructor`', async () => {
  const port = await reservePort();
  const rules = [{ match: {}, code: 200, headers: { constructor: 'a' } }];
  const objects = [
    server('web', port, [route('/', 'a')]),
    pipeline('a', [{ name: 'constructor', kind: 'Mock', rules }]),
  ];
  await using _world = await startWorld({ manifests: { 'web.yaml': manifest(...objects) }, graceMs: 0 });
  const session = connect(`http://127.0.0.1:${port}`);
  const [head] = await once(session.request({ ':path': '/' }), 'response');
  session.destroy();
  expect([head[':status'], head['constructor']]).toEqual([200, 'a']);
});

it('compiles a route for a service of the mesh that is named `constructor`', () => {
  const parentRefs = [{ group: '', kind: 'Service', name: 'constructor', port: 81 }];
  const objects = [
    object('ServiceMesh', 'shop', { services: [{ name: 'constructor' }] }),
    ...service('constructor', 1),
    { apiVersion: 'gateway.networking.k8s.io/v1', kind: 'HTTPRoute', metadata: { name: 'a' }, spec: { parentRefs } },
  ];
  const changes = objectsFromYaml(manifest(...objects)).map((raw) => ({ type: 'upsert' as const, object: raw }));
  const { upserts } = createCompiler({ portMode: 'files', mesh: true }).update(changes);
  expect(upserts.map(({ unit }) => unit.name)).toContainEqual(expect.stringContaining('mesh/default/constructor'));
});
