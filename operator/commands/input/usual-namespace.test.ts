import { expect, it } from 'vitest';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { compileCommand } from '../compile.ts';
import { validate } from '../validate.ts';

const site = ingress('shop', { ingressClassName: 'easegress', rules: [hostRule('shop.test', { '/': 'shop' })] });
const [shop] = service('shop', 3000);
const chart = manifest(
  { ...shop, metadata: { name: 'shop', namespace: 'apps' } },
  { ...site, metadata: { name: 'shop' } },
);

it.each([
  [['-n', 'apps'], 0],
  [['-n', 'apps,shared'], 0],
  [['-n', 'apps,default'], 1],
  [['-n', 'other'], 1],
  [[], 1],
])('validate %j of a chart whose Ingress has no namespace exits with %i', async (flags, exitCode) => {
  const { code, out } = await runCommand(validate, ['-f', '-', ...flags], chart);
  expect({ code, hint: out.includes('one of that name exists in apps') }).toEqual({
    code: exitCode,
    hint: exitCode === 1,
  });
});

it('has no hint if no namespace has the object', async () => {
  const { code, out } = await runCommand(validate, ['-f', '-'], manifest(site));
  expect({ code, hint: out.includes('one of that name') }).toEqual({ code: 1, hint: false });
});

it("places items of lists and objects in Easegress's own form, and keeps a stated namespace", async () => {
  const filters = [{ name: 'mock', kind: 'Mock', rules: [{ match: { pathPrefix: '/' }, code: 200 }] }];
  const pipeline = (metadata: object) => ({ kind: 'Pipeline', metadata, spec: { filters } });
  const paths = ['own', 'item'].map((backend) => ({ path: `/${backend}`, backend }));
  const text = manifest(
    { kind: 'HTTPServer', name: 'web', port: 8080, rules: [{ paths }] },
    { kind: 'Pipeline', name: 'own', filters },
    { kind: 'List', items: [pipeline({ name: 'item' }), pipeline({ name: 'own', namespace: 'default' })] },
  );
  const { code, out } = await runCommand(compileCommand, ['-f', '-', '-n', 'apps'], text);
  expect({ code, out }).toEqual({ code: 0, out: expect.stringMatching(/pipeline\/apps\/item[^]*pipeline\/apps\/own/) });
});
