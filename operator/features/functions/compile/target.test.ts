import { expect, it } from 'vitest';
import { functionLabel } from '../resources/revision.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { createCompiler } from '#test/support/extensions.ts';

const service = (namespace: string) =>
  rawObject('Service', 'hooks', { selector: { a: 'b' }, ports: [{ name: 'http', port: 80 }] }, { namespace });

function strict(async: object) {
  const spec = { runtime: 'inline', source: { inline: 'export default () => new Response()' }, async };
  const objects = [rawObject('FunctionSpec', 'a', spec, { namespace: 'shop' }), service('shop'), service('bank')];
  const compiler = createCompiler({ portMode: 'files', tenancy: 'strict' });
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  return {
    pipeline: compiler.units().get('pipeline/FunctionSpec/shop/a')?.unit.content,
    findings: (compiler.diagnostics().get('FunctionSpec/shop/a') ?? []).map(({ code, path }) => `${code} ${path}`),
  };
}

it('lets a tenant deliver results inside the cluster only to its own Services', () => {
  const { pipeline, findings } = strict({
    enabled: true,
    callbackUrls: ['http://hooks.shop.svc/', 'https://example.com/'],
    onFailure: { url: 'http://10.0.0.1/' },
  });
  expect([pipeline, findings]).toMatchObject([{ filters: [{ inside: ['hooks.shop.svc'] }] }, []]);
});

it.each([
  [{ callbackUrls: ['http://hooks.bank.svc/'] }, 'callbackUrls[0]'],
  [{ onSuccess: { url: 'http://hooks.bank.svc/' } }, 'onSuccess.url'],
])('refuses a receiver of another tenant: %j', (fields, path) => {
  const { pipeline, findings } = strict({ enabled: true, ...fields });
  expect(pipeline).toBeUndefined();
  expect(findings).toContain(`CrossNamespaceReference spec.async.${path}`);
});

it('lets proxies queue calls while all workers of an inline function are busy', () => {
  const data = { runtime: 'inline', source: { inline: 'export default () => new Response()' } };
  const revision = rawObject(
    'ControllerRevision',
    'a-00001',
    { revision: 1, data },
    { labels: { [functionLabel]: 'a' } },
  );
  const objects = [rawObject('FunctionSpec', 'a', { ...data, concurrency: 2, scale: { max: 3 } }), revision];
  const compiler = createCompiler({ portMode: 'files' });
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  expect(compiler.units().get('pipeline/FunctionSpec/default/a')?.unit.content).toMatchObject({
    filters: [{ spec: { revisions: [{ concurrency: 6 }] } }],
  });
});
