// Which Pods are instances of a mesh service, and which routes of the gateway lead to it.

import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { meshServiceLabel, sidecarLabel } from '../resources/pod.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { readDocument, compile, createCompiler } from '#test/support/extensions.ts';

const beta = { name: 'beta', selector: { matchServices: ['stock'], matchInstanceLabels: { version: 'v2' } } };
const mesh = rawObject('ServiceMesh', 'shop', { services: [{ name: 'stock' }], canaries: [beta] });
const endpoints = ['a', 'b'].map((name, n) => ({ addresses: [`10.0.0.${n + 1}`], targetRef: { kind: 'Pod', name } }));
const slice = rawObject(
  'EndpointSlice',
  'stock-1',
  { addressType: 'IPv4', endpoints, ports: [{ port: 8080 }] },
  { labels: { 'kubernetes.io/service-name': 'stock' } },
);
const injected = { [meshServiceLabel]: 'stock', [sidecarLabel]: 'injected' };
const pod = (name: string, labels: Record<string, string>): RawObject => rawObject('Pod', name, {}, { labels });

function members({ upserts }: CompileDelta, pool: string): string[] {
  const { content } =
    upserts.find(({ unit }) => unit.name === `endpoints/ServiceMesh/default/stock/${pool}`)?.unit ?? {};
  return JSON.stringify(content).match(/10\.0\.0\.\d/g) ?? [];
}

function findings({ diagnostics }: CompileDelta, key: string): string[] {
  return (diagnostics.get(key) ?? []).map(({ code, message }) => `${code}: ${message}`);
}

describe('a Pod behind the Service', () => {
  it('moves to a canary with its labels, which only changes endpoints', () => {
    const compiler = createCompiler();
    const objects = [mesh, slice, pod('a', injected), pod('b', injected)];
    const first = compiler.update(objects.map((object) => ({ type: 'upsert', object })));
    expect(members(first, 'main')).toEqual(['10.0.0.1', '10.0.0.2']);
    const next = compiler.update([{ type: 'upsert', object: pod('b', { ...injected, version: 'v2' }) }]);
    expect([members(next, 'main'), members(next, 'canary/beta')]).toEqual([['10.0.0.1'], ['10.0.0.2']]);
    expect(next.upserts.map(({ unit }) => unit.kind)).toEqual(['endpoints', 'endpoints']);
  });

  it.each<[string, RawObject[], string]>([
    ['did not ask for a sidecar', [], 'add the label'],
    ['started while the operator was away', [pod('b', { [meshServiceLabel]: 'stock' })], 'replace it'],
    ['has the sidecar of another service', [pod('b', { ...injected, [meshServiceLabel]: 'rates' })], 'add the label'],
  ])('gets no calls if it %s', (_what, more, remedy) => {
    const result = compile([mesh, slice, pod('a', injected), ...more]);
    expect(members(result, 'main')).toEqual(['10.0.0.1']);
    expect(findings(result, 'ServiceMesh/default/shop')).toEqual([
      expect.stringMatching(`^SidecarMissing: Pod default/b has no sidecar of stock.*${remedy}`),
    ]);
  });
});

it.each(['Pod', 'Job'])('ignores an ordinary %s in a folder', (kind) => {
  const { objects, findings: found } = readDocument({ apiVersion: 'v1', kind, metadata: { generateName: 'a-' } }, '-');
  expect([objects, found.map(({ code }) => code)]).toEqual([[], ['ForeignKind']]);
});

describe('a route to a service of the mesh', () => {
  it.each<[string, object, string, string]>([
    ['another namespace', { meshService: 'stock' }, 'other', 'MeshBackendNotServed: no ServiceMesh in namespace other'],
    ['a name with a namespace', { meshService: 'stock/default' }, 'default', 'MeshBackendNotServed'],
    ['a second backend', { meshService: 'stock', backend: 'b' }, 'default', 'both `meshService` and `backend`'],
  ])('is refused with %s', (_what, path, namespace, text) => {
    const server = rawObject('HTTPServer', 'web', { port: 8080, rules: [{ paths: [path] }] }, { namespace });
    const result = compile([mesh, server]);
    expect(findings(result, `HTTPServer/${namespace}/web`)).toEqual([expect.stringContaining(text)]);
    const rule = result.upserts.find(({ unit }) => unit.kind === 'rule' && !unit.name.startsWith('rule/mesh/'));
    expect(rule?.unit.content).toMatchObject({ paths: [{ pipeline: null }] });
  });

  it.each([
    ['easegress.ingress.kubernetes.io/proxy-timeout', '5s', 'PoolSettingIgnored'],
    ['nginx.ingress.kubernetes.io/enable-cors', 'true', 'MeshBackendNotServed'],
  ])('reports the annotation %s of an Ingress', (name, value, code) => {
    const backend = { service: { name: 'stock', port: { number: 80 } } };
    const rules = [{ host: 'a.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
    const annotations = { 'easegress.ingress.kubernetes.io/mesh': 'true', [name]: value };
    const result = compile([
      mesh,
      rawObject('Ingress', 'web', { ingressClassName: 'easegress', rules }, { annotations }),
    ]);
    expect(findings(result, 'Ingress/default/web')).toContainEqual(expect.stringContaining(code));
  });
});
