import { expect, it } from 'vitest';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { knativeIngress, privateRule, split } from '#test/support/fixtures/knative-manifests.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { functionsOfFiles } from './options.ts';
import { readDocument, createCompiler } from '#test/support/extensions.ts';

const host = 'f.default.svc.cluster.local';
const route = (splits: readonly object[], metadata = {}) =>
  knativeIngress('f', { rules: [privateRule(host, { splits })] }, metadata);

/** The filter's spec as a proxy gets it, after the documents have arrived one by one. */
function specFor(...documents: readonly object[]): unknown {
  const functions = { ...functionsOfFiles, namespaces: ['default'], runtimes: ['knative' as const] };
  const compiler = createCompiler({ portMode: 'files', functions });
  const others = [...service('a', 1), ...documents].flatMap((document) => readDocument(document, '').objects);
  for (const object of [rawObject('FunctionSpec', 'f', { runtime: 'knative', image: 'f' }), ...others]) {
    compiler.update([{ type: 'upsert', object }]);
  }
  const unit = compiler.units().get('pipeline/FunctionSpec/default/f')?.unit;
  return unit?.kind === 'pipeline' ? unit.content.filters[0]?.spec : undefined;
}

it('calls the revisions of Knative directly', () => {
  const knative = { host, splits: [{ name: 'a', percent: 100 }] };
  expect(specFor(route([split('a')]))).toMatchObject({ revisions: [{ name: 'f', knative }] });
});

it.each([
  ['has another class', route([split('a')], { annotations: {} })],
  ['names a missing Service', route([split('a', 50), split('none', 50)])],
  ['names a missing port', route([split('a', 100, { servicePort: 1 })])],
  ['has an invalid header', route([split('a', 100, { appendHeaders: { 'a b': 'c' } })])],
])("calls Knative's host if its Ingress %s", (_, ingress) => {
  expect(specFor(ingress)).toMatchObject({ revisions: [{ knative: { host, splits: [] } }] });
});
