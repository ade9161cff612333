// Tests how compile handles Knative Ingresses that are invalid or compete with others. test/kubernetes/apiserver/knative.test.ts
// covers the behaviour of valid ones.

import { describe, expect, it } from 'vitest';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { joinedPaths, knativeBounds, type KnativePath } from '../routes.ts';
import { hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import {
  gatewayAlias,
  knativeIngress,
  privateRule,
  publicRule,
  split,
} from '#test/support/fixtures/knative-manifests.ts';
import { routed } from '#test/support/harness/routed.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { Tenancy } from '#operator/compile/tenancy/options.ts';
import { readDocument, createCompiler } from '#test/support/extensions.ts';

const privateHost = 'edge-private.gateway.svc.cluster.local';
const listeners = { public: 'listener/default/*:8080', private: 'listener/default/127.0.0.1:8081' };
const services = [...service('a', 1), ...service('b', 2), ...service('a', 3, { namespace: 'other' })];
const older = { creationTimestamp: '2026-01-01T00:00:00Z' };
const newer = { creationTimestamp: '2026-01-02T00:00:00Z' };

function compiled(documents: readonly object[], tenancy: Tenancy = 'trusted') {
  const compiler = createCompiler({
    portMode: 'files',
    tenancy,
    ingress: { ...ingressOfFiles, private: 8081, privateHost },
  });
  const objects = [...services, ...documents].flatMap((document) => readDocument(document, '').objects);
  const { upserts } = compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  for (const { unit } of upserts) unitKinds[unit.kind].content.parse(unit.content);
  return {
    units: compiler.units(),
    route: (host: string, target = '/', on: keyof typeof listeners = 'public') =>
      routed(compiler.units(), listeners[on], { host, target }).replace('pipeline/KnativeIngress/', ''),
    findings: (key = 'default/web') =>
      (compiler.diagnostics().get(`KnativeIngress/${key}`) ?? []).map(
        ({ code, path, message }) => `${code} ${path}: ${message}`,
      ),
  };
}

const web = (...rules: readonly object[]) => knativeIngress('web', { rules });

describe('an invalid path of a Knative Ingress', () => {
  const at = String.raw`spec\.rules\[0\]\.http\.paths\[0\]\.splits`;
  it.each([
    ['shares that are not 100', { splits: [split('a', 60), split('b', 30)] }, `^InvalidField ${at}: .*90 %`],
    ['a negative share', { splits: [split('a', 100), split('b', -1)] }, String.raw`\[1\]\.percent: -1 is out of range`],
    ['no split', {}, `^InvalidField ${at}: .* 0 %`],
    ['another namespace', { splits: [split('a', 100, { serviceNamespace: 'other' })] }, '"other" is another namespace'],
    ['a missing Service', { splits: [split('gone')] }, String.raw`^ServiceNotFound ${at}\[0\]: Service default/gone`],
    ['a missing port', { splits: [split('a', 100, { servicePort: 99 })] }, '^ServicePortNotFound'],
    ['a line break', { appendHeaders: { 'X-A': 'a\nb' }, splits: [split('a')] }, '"x-a" in `appendHeaders` is invalid'],
    ['a URL as host', { rewriteHost: 'http://a', splits: [split('a')] }, '`rewriteHost` is invalid'],
  ])('answers 503 and affects no other path: %s', (_, path, finding) => {
    const { route, findings } = compiled([web(publicRule('a.test', { path: '/bad', ...path }, 'b'))]);
    expect([route('a.test', '/bad'), route('a.test', '/good')]).toEqual(['503', 'default/web/b/80']);
    expect(findings()).toEqual([expect.stringMatching(finding)]);
  });
});

describe('a Knative Ingress', () => {
  it('needs no Service for a split of 0 %, and no percent for a single split', () => {
    const rules = [
      publicRule('a.test', { splits: [split('gone', 0), split('a')] }),
      publicRule('b.test', { splits: [split('b', 0)] }),
    ];
    const { route, findings } = compiled([web(...rules)]);
    expect([route('a.test'), route('b.test'), findings()]).toEqual(['default/web/a/80', 'default/web/b/80', []]);
  });

  it('is not public with a misspelt visibility', () => {
    const { route, findings } = compiled([web({ ...publicRule('a.test', 'a'), visibility: 'clusterLocal' })]);
    expect([route('a.test'), route('a.test', '/', 'private')]).toEqual(['404', 'default/web/a/80']);
    expect(findings()).toEqual([expect.stringContaining('use ExternalIP or ClusterLocal')]);
  });

  it('does not match all hosts if a rule has no valid host', () => {
    const { route, findings } = compiled([web(publicRule([], 'a'), publicRule('a.test:80', 'a'))]);
    expect([route('a.test'), findings().length]).toEqual(['404', 2]);
  });

  it('keeps its hosts and answers 503 beyond a limit', () => {
    const paths = Array.from({ length: knativeBounds.splits + 1 }, () => 'a');
    const { route, findings } = compiled([web(publicRule('a.test', ...paths))]);
    expect([route('a.test'), findings()]).toEqual([
      '503',
      [expect.stringContaining('2049 splits, and the limit is 2048')],
    ]);
  });

  it('does not collide with an Ingress of the same name, which has precedence for a host', () => {
    const plain = ingress('web', { rules: [hostRule('a.test', { '/': 'b' })] }, newer);
    const { route, findings } = compiled([
      plain,
      knativeIngress('web', { rules: [publicRule(['a.test', 'b.test'], 'a')] }, older),
    ]);
    expect([route('a.test'), route('b.test')]).toEqual(['pipeline/Ingress/default/web/b/http', 'default/web/a/80']);
    expect(findings()).toEqual([expect.stringMatching(/^DomainConflict .* Ingress default\/web also has a\.test/)]);
  });

  it('keeps its host against a newer Ingress of another namespace with `tenancy: strict`, and loses it to an older one', () => {
    const both = (ours: object, theirs: object) => [
      knativeIngress('web', { rules: [publicRule('a.test', 'a')] }, { ...ours }),
      ingress('web', { rules: [hostRule('a.test', { '/': 'a' })] }, { ...theirs, namespace: 'other' }),
    ];
    expect(compiled(both(older, newer), 'strict').route('a.test')).toContain('default/web/a/80/');
    expect(compiled(both(newer, older), 'strict').findings()).toEqual([
      expect.stringMatching(/^HostNotGranted .* from Ingress in/),
    ]);
  });

  it('serves a certificate only for hosts that it has, and none from another namespace without a grant', () => {
    const secret = tlsSecret('tls', testAuthority('knative').server('*.a.test'));
    const spec = { tls: [{ hosts: ['*.a.test'], secretName: 'tls', secretNamespace: 'default' }] };
    const { units, findings } = compiled([
      secret,
      knativeIngress('first', { ...spec, rules: [publicRule('x.a.test', 'a')] }, { ...older, namespace: 'other' }),
      knativeIngress('web', { ...spec, rules: [publicRule(['x.a.test', 'y.a.test'], 'a')] }, newer),
    ]);
    const certificates = [...units.values()].flatMap(({ unit }) =>
      unit.kind === 'certificate' ? [unit.content.names] : [],
    );
    expect(certificates).toEqual([['y.a.test']]);
    expect(findings('other/first')).toEqual([expect.stringMatching(/^CrossNamespaceReference/)]);
  });
});

describe('a path that leads to the private gateway', () => {
  const alias = gatewayAlias('alias', privateHost);
  const mapping = (rewriteHost: string) => publicRule('a.test', { rewriteHost, splits: [split('alias')] });

  it('does not publish a private host of another namespace', () => {
    const theirs = knativeIngress('secret', { rules: [privateRule('secret.other', 'a')] }, { namespace: 'other' });
    const { route, findings } = compiled([alias, theirs, web(mapping('secret.other'))]);
    expect([route('a.test'), findings()]).toEqual(['503', [expect.stringMatching(/^RewriteHostNotServed/)]]);
  });

  it.each(['', 'a.test'])('does not loop with `rewriteHost: %j`', (host) => {
    const { route, findings } = compiled([alias, web(mapping(host))]);
    expect([route('a.test'), findings()]).toEqual(['503', [expect.stringContaining('set `rewriteHost`')]]);
  });

  it('has the paths of the target that its prefix and headers can reach', () => {
    const backend = { at: [], service: 'a', port: 80, percent: 100, host: '', headers: {} };
    const via = { ...backend, service: 'alias', host: 'inner', headers: { tag: 'v1' } };
    const path = (prefix: string, conditions = {}): KnativePath => ({ prefix, conditions, backends: [backend] });
    const inner = [path('/b'), path('/a/b', { x: '1' }), path('', { tag: 'v2' }), path('', { tag: 'v1' })];
    const backends = [{ ...backend, host: 'inner', headers: { tag: 'v1' } }];
    expect(joinedPaths(path('/a'), via, inner)).toEqual([
      { prefix: '/a/b', conditions: { x: '1' }, backends },
      { prefix: '/a', conditions: {}, backends },
    ]);
  });
});
