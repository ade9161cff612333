import { expect, it } from 'vitest';
import { functionsOfFiles } from '#operator/features/functions/compile/options.ts';
import { knativeClassFor } from '../options.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { createCompiler, readDocument } from '#test/support/extensions.ts';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { knativeIngress, privateRule, publicRule, split } from '#test/support/fixtures/knative-manifests.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';

/** Kubernetes writes the slice of a Service that has a selector. */
function service(key: string, address: string, { selects = true, port = 8012, clusterIP = 'None' } = {}) {
  const [namespace, name] = key.split('/');
  const writer = selects ? 'endpointslice-controller.k8s.io' : 'endpointslicemirroring-controller.k8s.io';
  const labels = { 'kubernetes.io/service-name': name, 'endpointslice.kubernetes.io/managed-by': writer };
  const spec = { selector: selects ? { app: name } : {}, clusterIPs: [clusterIP], ports: [{ name: 'http', port: 80 }] };
  const slice = { addressType: 'IPv4', endpoints: [{ addresses: [address] }], ports: [{ name: 'http', port }] };
  return [
    { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace }, spec },
    { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata: { name, namespace, labels }, ...slice },
  ];
}

const activator = '10.0.0.1';
const others = [
  service('knative-serving/activator-service', activator),
  service('default/a-private', '10.0.0.2'),
  service('other/b-private', '10.0.0.3'),
  service('other/activator-service', '10.0.0.4'),
  service('default/detour', '10.0.0.3', { selects: false, clusterIP: '10.96.0.5' }),
].flat();

/** The addresses that the pool of the Service `a` may connect to, and the pipelines as text. */
function compiled(routes: readonly object[], address: string, port = 8012, more: readonly RawObject[] = []) {
  const functions = { ...functionsOfFiles, namespaces: ['default'], runtimes: ['knative' as const] };
  const compiler = createCompiler({
    portMode: 'files',
    tenancy: 'strict',
    functions,
    knativeClass: knativeClassFor('easegress'),
  });
  const documents = [...routes, ...service('default/a', address, { selects: false, port }), ...others];
  for (const object of [...more, ...documents.flatMap((document) => readDocument(document, '').objects)]) {
    compiler.update([{ type: 'upsert', object }]);
  }
  const units = new Map(Array.from(compiler.units(), ([name, { unit }]) => [name, unit]));
  const all = [...units.values()];
  const endpoints = all.flatMap(({ kind, content }) =>
    kind === 'upstream' ? (units.get(content.endpoints ?? '') ?? []) : [],
  );
  return {
    allowed: endpoints
      .flatMap((unit) => (unit.kind === 'endpoints' ? unit.content.addresses : []))
      .flatMap(({ ip, outside }) => (outside ? [] : ip)),
    pipelines: JSON.stringify(all.filter(({ kind }) => kind === 'pipeline')),
  };
}

const route = (more = {}) =>
  knativeIngress('web', { rules: [publicRule('a.test', { splits: [split('a', 100, more)] })] });

it.each([
  ['a Pod of its namespace', '10.0.0.2', 8012, true],
  ['an activator', activator, 8012, true],
  ['another port of an activator', activator, 9090, false],
  ['a Pod of another namespace', '10.0.0.3', 8012, false],
  ['an activator of another namespace', '10.0.0.4', 8012, false],
  ['a Service of its namespace that has written endpoints', '10.96.0.5', 80, false],
  ['an unknown address', '10.0.0.9', 8012, false],
])('with `tenancy: strict`, decides whether a revision may lead to %s', (_, address, port, isAllowed) => {
  expect(compiled([route()], address, port).allowed).toEqual(isAllowed ? [address] : []);
});

it.each([{}, { 'Knative-Serving-Namespace': 'other', 'Knative-Serving-Revision': ' ' }])(
  'tells the activator the namespace of the Ingress, whatever it states: %o',
  (appendHeaders) => {
    const { pipelines } = compiled([route({ appendHeaders })], activator);
    expect(pipelines).toContain('"knative-serving-namespace":"default"');
    expect(pipelines).toContain('"knative-serving-revision":"a"');
  },
);

it('gives activators to the revisions of a function', () => {
  const own = knativeIngress('f', { rules: [privateRule('f.default.svc.cluster.local', 'a')] });
  const spec = rawObject('FunctionSpec', 'f', { runtime: 'knative', image: 'f' });
  const { allowed, pipelines } = compiled([own], activator, 8012, [spec]);
  expect(allowed).toEqual([activator, activator]);
  expect(pipelines.match(/"knative-serving-namespace":"default"/g)).toHaveLength(2);
});

it('gives no activators to an ordinary Ingress, whose clients could choose the namespace', () => {
  const plain = ingress('plain', { rules: [hostRule('b.test', { '/': 'a' })] });
  expect(compiled([plain], activator).allowed).toEqual([]);
});
