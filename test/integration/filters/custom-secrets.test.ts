// Secrets in the `spec` of a Custom filter.

import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { filterSources } from '#operator/resources/references.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { reservePort } from '#test/support/ports.ts';

const canary = 'zq7-xk42-vw9';
const reference = { valueFrom: { secretKeyRef: { name: 'hook', key: 'value' } } };
const secret = (value: string, namespace = 'default') =>
  manifest({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'hook', namespace }, stringData: { value } });
const module = `export default {
  spec: {
    url: { type: 'string', secret: true, default: '' },
    text: { type: 'string', default: '' },
    map: { type: 'object', secret: true, default: {} },
  },
  create(spec) {
    const fail = () => { throw new Error('cannot use ' + spec.url); };
    if (spec.text === 'fail') fail();
    return { handle(ctx) {
      if (ctx.request.target === '/handle') fail();
      if (ctx.request.target === '/hook') ctx.onResponse(fail);
      return ctx.respond({ body: JSON.stringify(spec) });
    } };
  },
};`;
const own = (spec: object) => ({ name: 'own', kind: 'Custom', module: 'own.js', spec });
const port = await reservePort();

function start(spec: object, stored = secret(`${canary}\n`), code = module): Promise<World> {
  const web = manifest(server('web', port, [route('/', 'own')]), pipeline('own', [own(spec)]));
  return startWorld({ manifests: { 'web.yaml': web, 'own.js': code, 'lib.js': module, 'secret.yaml': stored } });
}

const specIn = async (world: World): Promise<unknown> => JSON.parse((await world.get(port, '/')).body);

it('gives a Secret only to the secret text field, follows its changes, and closes without it', async () => {
  await using world = await start({ url: reference, map: reference });
  expect(await specIn(world)).toEqual({ url: canary, text: '', map: reference });
  await world.write('secret.yaml', secret('two\nlines'));
  expect(await specIn(world)).toMatchObject({ url: 'two\nlines' });
  await world.remove('secret.yaml');
  expect((await world.get(port, '/')).status).toBe(503);
});

it('passes a `valueFrom` without a target to a module that declares no secret field', async () => {
  const plain = module.replaceAll('secret: true, ', '');
  await using world = await start({ map: reference }, secret(canary, 'other'), plain);
  expect(await specIn(world)).toMatchObject({ map: reference });
  expect(world.findings('Pipeline own')).toEqual([]);
});

it('passes a `valueFrom` without a target to a module that only mentions a secret', async () => {
  const plain = `// Looks up a secret.\n${module.replaceAll('secret: true, ', '')}`;
  await using world = await start({ map: reference }, secret(canary, 'other'), plain);
  expect(await specIn(world)).toMatchObject({ map: reference });
});

it('fails the requests while the Secret of a computed declaration is missing, whatever `jumpIf` says', async () => {
  allowLoggedError(/`spec.url` cannot be read/);
  const computed = module.replaceAll('secret: true', 'secret: Date.now() > 0');
  const filters = [own({ url: reference }), { name: 'open', kind: 'Mock', rules: [{ code: 200 }] }];
  const flow = [{ filter: 'own', jumpIf: { responded: 'open' } }, { filter: 'open' }];
  await using world = await start({ url: reference }, secret(canary), computed);
  expect(await specIn(world)).toMatchObject({ url: canary });
  expect(world.findings('Pipeline own')).toEqual([]);

  await world.write('web.yaml', manifest(server('web', port, [route('/', 'own')]), pipeline('own', filters, { flow })));
  expect((await world.get(port, '/')).status).toBe(200);
  await world.remove('secret.yaml');
  expect((await world.get(port, '/')).status).toBe(500);
  expect(world.findings('Pipeline own')).toEqual([
    'SuspiciousValue spec.filters[0].spec.url.valueFrom.secretKeyRef.name',
  ]);
  await world.write('secret.yaml', secret(canary));
  expect((await world.get(port, '/')).status).toBe(200);
});

it('gives a Secret to a field that an imported file declares', async () => {
  await using world = await start({ url: reference }, secret(canary), `export { default } from './lib.js';`);
  expect(await specIn(world)).toMatchObject({ url: canary });
});

it.each([
  ['a field that is not secret', { text: reference }, canary, 'secret: true'],
  ['a misspelt reference', { url: { valueFrom: { secretRef: { name: 'hook' } } } }, canary, 'secretKeyRef'],
  ['an empty Secret', { url: reference }, '\n', 'is empty'],
  ['a module that fails with its Secret', { url: reference, text: 'fail' }, canary, 'cannot use <redacted>'],
])('refuses %s', async (_title, spec, value, message) => {
  await using world = await start(spec, secret(value));
  await world.until('the pipeline is rejected', () =>
    world.condition('Pipeline own', 'Programmed').message.includes(message),
  );
  expect((await world.get(port, '/')).status).toBe(503);
  expect(inspect([world.logs, world.printed], { depth: null })).not.toContain(canary);
});

it('needs a grant for a Secret of another namespace', async () => {
  const url = { valueFrom: { secretKeyRef: { ...reference.valueFrom.secretKeyRef, namespace: 'other' } } };
  await using world = await start({ url }, secret(canary, 'other'));
  expect(world.findings('Pipeline own').join()).toContain('spec.url.valueFrom.secretKeyRef.namespace');
  expect((await world.get(port, '/')).status).toBe(503);
});

it('keeps the Secret out of the errors of requests', async () => {
  allowLoggedError(/cannot use <redacted>/);
  await using world = await start({ url: reference });
  for (const path of ['/handle', '/hook']) {
    expect((await world.get(port, path)).status).toBe(500);
    const logged = inspect([await world.logged(path), world.logs], { depth: null });
    expect(logged).toContain('cannot use <redacted>');
    expect(logged).not.toContain(canary);
  }
});

it('treats a file in `spec` as a Secret, and not as code to bundle', () => {
  const uses = filterSources('Filter', own({ url: { valueFrom: { file: 'hook.url' } } }));
  expect(uses.map(({ code, holder }) => ({ code, holder }))).toEqual([
    { code: 'filter', holder: 'ConfigMap' },
    { holder: 'Secret' },
  ]);
});
