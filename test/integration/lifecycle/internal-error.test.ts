// A bug in the operator that one object triggers, seen through a real operator and proxy.

import { expect, it } from 'vitest';
import { extensions } from '#operator/startup/extensions.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { reservePort } from '#test/support/ports.ts';

const responding = (name: string, code: number, labels = {}) =>
  manifest({
    ...pipeline(name, [{ name: 'mock', kind: 'Mock', rules: [{ match: { pathPrefix: '/' }, code }] }]),
    metadata: { name, labels },
  });

it('keeps the previous version of the object, reports it, and updates the others', async () => {
  allowLoggedError('a bug');
  const port = await reservePort();
  await using world = await startWorld({
    manifests: {
      'server.yaml': manifest(server('web', port, [route('/a', 'a'), route('/b', 'b')])),
      'a.yaml': responding('a', 200),
      'b.yaml': responding('b', 200),
    },
    threads: 0,
    graceMs: 0,
    extensions: [
      ...extensions,
      {
        compile: {
          claims({ labels }) {
            if (labels['broken'] !== undefined) throw new TypeError('a bug');
          },
        },
      },
    ],
  });
  const codes = async () => [(await world.get(port, '/a')).status, (await world.get(port, '/b')).status];
  const metrics = async () => (await fetch(`http://127.0.0.1:${world.operatorAdminPort}/metrics`)).text();

  await world.write('a.yaml', responding('a', 201, { broken: 'yes' }));
  await world.write('b.yaml', responding('b', 202));
  expect(await codes()).toEqual([200, 202]);
  expect(world.condition('Pipeline a', 'Programmed')).toMatchObject({ status: 'False', reason: 'InternalError' });
  expect(await metrics()).toContain('easegress_operator_internal_error_objects 1');
  const logged = world.logs.find(({ level }) => level === 'error')?.fields;
  expect(logged).toMatchObject({
    object: 'Pipeline/default/a',
    stack: expect.arrayContaining([expect.stringContaining('claims')]),
  });

  await world.write('a.yaml', responding('a', 201));
  expect(await codes()).toEqual([201, 202]);
  expect(await metrics()).toContain('easegress_operator_internal_error_objects 0');
});
