import { expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { objectsFromYaml, rawObject } from '#test/support/fixtures/objects.ts';
import { createCompiler } from '#test/support/extensions.ts';

const secret = objectsFromYaml(`
kind: Secret
metadata: { name: keys, namespace: other }
stringData: { key: canary }
`);
const secretKeyRef = { namespace: 'other', name: 'keys', key: 'key' };
const otlp = { protocol: 'grpc', endpoint: 'otlp.test:4317', headers: { 'x-key': { valueFrom: { secretKeyRef } } } };
const server = rawObject('HTTPServer', 'web', { port: 8080, tracing: { exporter: { otlp } } });
const from = [{ group: 'easegress.megaease.com', kind: 'HTTPServer', namespace: 'default' }];
const grant = rawObject('ReferenceGrant', 'g', { from, to: [{ group: '', kind: 'Secret' }] }, { namespace: 'other' });

function compiled(...objects: RawObject[]) {
  const compiler = createCompiler({ portMode: 'files' });
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  const owner = compiler.units().get('owner/HTTPServer/default/web')?.unit.content;
  const codes = (compiler.diagnostics().get('HTTPServer/default/web') ?? []).map(({ code }) => code);
  return { isSent: JSON.stringify(owner).includes('canary'), isUnusable: codes.includes('ExporterUnusable') };
}

it('sends a Secret of another namespace to a collector only with a grant', () => {
  expect(compiled(server, ...secret)).toEqual({ isSent: false, isUnusable: true });
  expect(compiled(server, ...secret, grant)).toEqual({ isSent: true, isUnusable: false });
});
