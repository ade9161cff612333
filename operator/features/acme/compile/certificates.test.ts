import { expect, it } from 'vitest';
import { digest } from '#operator/compile/engine/emit.ts';
import { noMetadata } from '#operator/resources/object.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';

const host = 'shop.example.com';
const { certificate, key } = testAuthority('acme').server(host);
const issued = {
  ...noMetadata,
  kind: 'Secret',
  namespace: '',
  name: `acme-${digest(['AutoCertManager/system/ca', host, ''])}`,
  spec: { type: 'kubernetes.io/tls', stringData: { 'tls.crt': certificate, 'tls.key': key } },
};

function compiled({ own = '', shared = '' }) {
  const objects = objectsFromYaml(`
{ kind: AutoCertManager, metadata: { name: ca, namespace: system }, email: a@example.com, ${shared} }
---
{ kind: AutoCertManager, metadata: { name: ca, namespace: team }, email: a@example.com, ${own} }
---
{ kind: HTTPServer, metadata: { name: web, namespace: team }, port: 443, https: true, autoCert: true, rules: [{ host: ${host} }] }`);
  const compiler = createCompiler({ portMode: 'files', operatorNamespace: 'system' });
  const { diagnostics } = compiler.update([...objects, issued].map((object) => ({ type: 'upsert', object })));
  const served = [...compiler.units().values()].flatMap(({ unit }) =>
    unit.kind === 'certificate' ? unit.content.names : [],
  );
  return { served, messages: diagnostics.get('HTTPServer/team/web')?.map(({ message }) => message) };
}

it("serves the shared manager's certificate until the namespace's own manager has one", () => {
  expect(compiled({}).served).toEqual([host]);
});

it('serves no certificate of the shared manager for a host that it refuses', () => {
  expect(compiled({ shared: 'domains: [{ name: other.example.com }]' }).served).toEqual([]);
});

it('warns the object that its manager cannot order', () => {
  const { messages } = compiled({ own: 'ca: { valueFrom: { secretKeyRef: { name: gone, key: ca } } }' });
  expect(messages).toContain('AutoCertManager team/ca has errors, so nothing is ordered or renewed; correct them');
});

it('does not recompile an object for a new certificate', () => {
  const steps: string[] = [];
  const compiler = createCompiler({ portMode: 'files', trace: (step) => steps.push(step) });
  const objects = objectsFromYaml(`
{ kind: AutoCertManager, metadata: { name: ca, namespace: system }, email: a@example.com }
---
{ kind: HTTPServer, metadata: { name: web, namespace: system }, port: 443, https: true, autoCert: true, rules: [{ host: ${host} }] }`);
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  steps.length = 0;
  expect(compiler.update([{ type: 'upsert', object: issued }]).upserts).toHaveLength(1);
  expect(steps.map((step) => step.split(' ')[0])).toEqual(['auto-cert-unit']);
});
