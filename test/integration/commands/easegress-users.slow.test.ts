// Easegress objects refer to their users and custom data by names of their own. They work unchanged once the data
// exists.

import { describe, expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const answer = { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'in' }] };

function guarded(port: number, basicAuth: object): string {
  const filter = { name: 'auth', kind: 'Validator', basicAuth };
  return manifest(server('web', port, [route('/', 'guarded')]), pipeline('guarded', [filter, answer]));
}

/** Statuses of a request without a password and of one with `ada:sesame`. */
async function statuses(world: World, port: number): Promise<number[]> {
  const { status: without } = await world.get(port, '/');
  const Authorization = `Basic ${Buffer.from('ada:sesame').toString('base64')}`;
  const response = await fetch(`http://127.0.0.1:${port}/`, { headers: { Authorization } });
  return [without, response.status];
}

describe('Easegress users', () => {
  it('are read from the file that `userFile` names, and changes to it take effect', async () => {
    const port = await reservePort();
    const web = guarded(port, { mode: 'FILE', userFile: 'users.htpasswd' });
    await using world = await startWorld({ manifests: { 'web.yaml': web }, via: 'in-process' });
    expect(await statuses(world, port)).toEqual([503, 503]);
    expect(world.findings('Pipeline guarded').join()).toContain('spec.filters[0].basicAuth.userFile');
    await world.write('users.htpasswd', 'ada:{SHA}CEo1Ae3vaEXy8eQZjsOiuBz1xrw=\n');
    expect(await statuses(world, port)).toEqual([401, 200]);
    await world.write('users.htpasswd', 'bob:{SHA}CEo1Ae3vaEXy8eQZjsOiuBz1xrw=\n');
    expect(await statuses(world, port)).toEqual([401, 401]);
  });

  it('are read from the Secret custom-data with `mode: ETCD`', async () => {
    const port = await reservePort();
    const credentials = '1: {key: ada, password: sesame}\n2: {key: 2, username: bob, password: x}\n';
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'custom-data' }, stringData: { credentials } };
    const web = guarded(port, { mode: 'ETCD', etcdPrefix: 'credentials/' });
    const manifests = { 'web.yaml': web, 'data.yaml': manifest(secret) };
    await using world = await startWorld({ manifests, via: 'in-process' });
    expect(await statuses(world, port)).toEqual([401, 200]);
  });
});

describe('malformed filter data', () => {
  it('is reported with its line, and does not keep a removed user', async () => {
    const port = await reservePort();
    const manifests = { 'web.yaml': guarded(port, { userFile: 'users' }), users: '# staff\nada:abnqrLigH.z/s\n' };
    await using world = await startWorld({ manifests, via: 'in-process' });
    const findings = (): string => JSON.stringify([...world.control.statuses.all.values()]);
    expect(findings()).toContain('has a DES hash on line 2');
    await world.write('users', 'bob:x\n\ncanary\n');
    expect(findings()).toContain('on line 3 that is skipped');
    expect(findings()).not.toContain('canary');
    expect(await statuses(world, port)).toEqual([401, 401]);
  });

  const filters = {
    Secret: { kind: 'Validator', basicAuth: { mode: 'ETCD', etcdPrefix: 'all/' } },
    ConfigMap: {
      kind: 'HeaderLookup',
      headerKey: 'A',
      etcdPrefix: 'all/',
      headerSetters: [{ etcdKey: 'b', headerKey: 'B' }],
    },
  };

  it.each([
    ['Secret', 'a: {password: x}\ncanary: x', 'has an entry on line 2 that is not a map'],
    ['ConfigMap', 'a: {}\nb: canary: x', 'cannot be read: invalid YAML (line 2)'],
    ['ConfigMap', '- name: a\n- b: canary', 'has an entry without `name` on line 2'],
    ['ConfigMap', 'a: {}\ncanary: {b: "\\n"}', 'has an entry on line 2 whose `b` has line breaks'],
  ] as const)('admits nobody if it is in a %s with %j', async (kind, all, message) => {
    const port = await reservePort();
    const data = {
      apiVersion: 'v1',
      kind,
      metadata: { name: 'custom-data' },
      [kind === 'Secret' ? 'stringData' : 'data']: { all },
    };
    const web = manifest(
      server('web', port, [route('/', 'p')]),
      pipeline('p', [{ name: 'f', ...filters[kind] }, answer]),
      data,
    );
    await using world = await startWorld({ manifests: { 'web.yaml': web }, via: 'in-process' });
    const reported = [...world.control.statuses.all.values()];
    const found = reported
      .flatMap(({ diagnostics }) => diagnostics)
      .find(({ code }) => ['ValueInvalid', 'InvalidField'].includes(code));
    expect(found?.message).toContain(`key "all" of ${kind} default/custom-data ${message}`);
    expect(JSON.stringify(reported)).not.toContain('canary');
    expect(await statuses(world, port)).toEqual([503, 503]);
  });
});
