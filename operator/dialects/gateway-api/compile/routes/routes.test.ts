import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';

type Fields = Readonly<Record<string, unknown>>;

const listeners = [{ name: 'http', port: 8080, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } }];
const base = [
  rawObject('Gateway', 'edge', { gatewayClassName: 'easegress', listeners }),
  ...['default', 'other'].map((namespace) => rawObject('Service', 's', { ports: [{ port: 80 }] }, { namespace })),
];

function route(name: string, paths: readonly Fields[], more: Fields = {}, namespace = 'default'): RawObject {
  const rules = paths.map((path) => ({ matches: [{ path }], backendRefs: [{ name: 's', port: 80 }] }));
  const spec = { parentRefs: [{ name: 'edge', namespace: 'default' }], hostnames: ['a.io'], rules, ...more };
  return rawObject('HTTPRoute', name, spec, { namespace });
}

function ingress(name: string, annotations: Readonly<Record<string, string>> = {}, namespace = 'default'): RawObject {
  const paths = [{ path: '/a', pathType: 'Prefix', backend: { service: { name: 's', port: { number: 80 } } } }];
  return rawObject('Ingress', name, { rules: [{ host: 'a.io', http: { paths } }] }, { annotations, namespace });
}

function outcome(objects: readonly RawObject[], tenancy: 'strict' | 'trusted' = 'trusted') {
  const delta = compile([...base, ...objects], { portMode: 'files', tenancy });
  const units = delta.upserts.map(({ unit }) => unit);
  return {
    delta,
    units,
    problems: (key: string) =>
      (delta.diagnostics.get(key) ?? [])
        .filter(({ path }) => !path.includes('backend'))
        .map(({ code, path }) => `${code} ${path}`),
    paths: (name: string) =>
      units.flatMap((unit) => (unit.kind === 'rule' && unit.origins[0]?.name === name ? unit.content.paths : [])),
  };
}

const a = { value: '/a' };

describe('a route', () => {
  it.each([
    { type: 'RegularExpression', value: '/(?=a)' },
    { type: 'RegularExpression', value: 'a)|(b' },
    { value: 'no-slash' },
    { value: '/a/../b' },
  ])('keeps its other rules if it has the invalid path $value', (invalid) => {
    const { problems, paths, delta } = outcome([route('r', [invalid, a]), route('all', [invalid])]);
    expect(problems('HTTPRoute/default/r')).toEqual(['InvalidField spec.rules[0].matches[0].path.value']);
    expect(paths('r').map(({ pathPrefix }) => pathPrefix)).toEqual(['/a']);
    expect(delta.facts?.get('HTTPRoute/default/r')).toMatchObject({ dropped: { reason: 'UnsupportedValue' } });
    expect(delta.facts?.get('HTTPRoute/default/all')).toMatchObject({ refused: { reason: 'UnsupportedValue' } });
  });

  it('gets a finding for a match that an older route or Ingress has, and so does a newer Ingress', () => {
    const conflict = ['PathConflict spec.rules[0].matches[0]'];
    const routes = outcome([route('a', [a]), route('b', [{ value: '/a/' }]), ingress('c')]);
    expect(routes.problems('HTTPRoute/default/a')).toEqual([]);
    expect(routes.problems('HTTPRoute/default/b')).toEqual(conflict);
    expect(routes.problems('Ingress/default/c')).toEqual(['PathConflict spec.rules[0].http.paths[0]']);
    const mixed = outcome([ingress('a'), route('b', [a])]);
    expect(mixed.problems('Ingress/default/a')).toEqual([]);
    expect(mixed.problems('HTTPRoute/default/b')).toEqual(conflict);
  });

  it('answers 503 on a host that an Ingress protects as a whole', () => {
    const guarded = ingress('a', { 'nginx.ingress.kubernetes.io/auth-tls-secret': 'default/ca' });
    const { problems, paths } = outcome([guarded, route('r', [{ value: '/b' }])]);
    expect(problems('HTTPRoute/default/r')).toEqual(['ForeignProtection spec.hostnames[0]']);
    expect(paths('r').map(({ pipeline }) => pipeline)).toEqual([null]);
  });

  it('gets a finding if a new path has a query', () => {
    const requestRedirect = { path: { type: 'ReplaceFullPath', replaceFullPath: '/login?next=a' } };
    const { problems } = outcome([
      route('r', [], { rules: [{ filters: [{ type: 'RequestRedirect', requestRedirect }] }] }),
    ]);
    expect(problems('HTTPRoute/default/r')).toEqual(['SuspiciousValue spec.rules[0].filters[0].requestRedirect.path']);
  });

  it('answers 503 if it has too many paths', () => {
    const matches = Array.from({ length: 128 }, (_, i) => ({ path: { value: `/${i}` } }));
    const rule = { matches, backendRefs: Array.from({ length: 64 }, () => ({ name: 's', port: 80 })) };
    const { problems, paths } = outcome([route('r', [], { hostnames: [], rules: [rule, rule, rule] })]);
    expect(problems('HTTPRoute/default/r')).toEqual(['InvalidField spec.rules']);
    expect(new Set(paths('r').map(({ pipeline }) => pipeline))).toEqual(new Set([null]));
  });

  it('is compiled alone when it changes, however many routes share its host', () => {
    const steps: string[] = [];
    const compiler = createCompiler({ portMode: 'files', trace: (step) => steps.push(step) });
    const routes = Array.from({ length: 20 }, (_, i) => route(`r${i}`, [{ value: `/${i}` }]));
    compiler.update([...base, ...routes].map((object) => ({ type: 'upsert', object })));
    steps.length = 0;
    const { upserts } = compiler.update([{ type: 'upsert', object: route('r7', [a]) }]);
    expect(steps.filter((step) => step.startsWith('gateway-route '))).toEqual(['gateway-route HTTPRoute/default/r7']);
    expect(new Set(upserts.map(({ unit }) => unit.origins[0]?.name))).toEqual(new Set(['r7']));
  });
});

describe('a route on the host of an Ingress with an address list', () => {
  const guarded = ingress('a', { 'nginx.ingress.kubernetes.io/whitelist-source-range': '10.0.0.0/8' });
  const warnings = (...others: RawObject[]): string[] => {
    const { problems } = outcome([guarded, ...others]);
    const all = [...problems('HTTPRoute/default/r'), ...problems('Ingress/default/a')];
    return all.filter((problem) => problem.startsWith('ProtectionBypassed'));
  };
  const onBoth = ['ProtectionBypassed spec.rules[0].matches[0]', 'ProtectionBypassed spec.rules'];
  const backendRefs = [{ name: 's', port: 80 }];
  const below = [{ path: { value: '/a/b' } }];

  it.each([
    { value: '/a/b' },
    { type: 'Exact', value: '/a' },
    { type: 'RegularExpression', value: '/a/[0-9]+' },
    { type: 'RegularExpression', value: '.*' },
  ])('warns on both objects if it takes $type $value', (path) => {
    expect(warnings(route('r', [path]))).toEqual(onBoth);
  });

  it('warns if it has the same path with a condition', () => {
    const rules = [{ matches: [{ path: a, method: 'POST' }], backendRefs }];
    expect(warnings(route('r', [], { rules }))).toEqual(onBoth);
  });

  it('warns if it has the hostname from its listener', () => {
    const named = [{ ...listeners[0], hostname: 'a.io' }];
    const gateway = rawObject('Gateway', 'named', { gatewayClassName: 'easegress', listeners: named });
    const hostless = route('r', [{ value: '/a/b' }], { hostnames: [], parentRefs: [{ name: 'named' }] });
    expect(warnings(gateway, hostless)).toEqual(onBoth);
  });

  it.each([a, { value: '/' }, { value: '/ab' }, { type: 'RegularExpression', value: '/b/.*' }])(
    'does not warn for $type $value, which takes nothing from it',
    (path) => {
      expect(warnings(route('r', [path]))).toEqual([]);
    },
  );

  it('does not warn for a rule with a Pipeline or without a backend', () => {
    const extensionRef = { group: 'easegress.megaease.com', kind: 'Pipeline', name: 'login' };
    const rules = [
      { matches: below, filters: [{ type: 'ExtensionRef', extensionRef }], backendRefs },
      { matches: below, backendRefs: [extensionRef] },
      { matches: below, filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https' } }] },
    ];
    expect(warnings(route('r', [], { rules }))).toEqual([]);
  });
});

describe('with strict tenancy', () => {
  it('a host belongs to the namespace of its first route', () => {
    const others = [route('b', [{ value: '/b' }], {}, 'other'), ingress('c', {}, 'other')];
    const { problems, paths, units } = outcome([route('a', [a]), ...others], 'strict');
    expect(problems('HTTPRoute/other/b')).toEqual(['HostNotGranted spec.hostnames[0]']);
    expect(problems('Ingress/other/c')).toEqual(['HostNotGranted spec.rules[0].host']);
    expect(paths('b')).toEqual([]);
    expect(units.filter(({ kind }) => kind === 'owner')).toMatchObject([{ content: { keepsHosts: true } }]);
  });

  it('a route of another controller claims nothing', () => {
    const foreign = route('a', [a], { parentRefs: [{ name: 'foreign' }] });
    expect(outcome([foreign, ingress('c', {}, 'other')], 'strict').problems('Ingress/other/c')).toEqual([]);
  });

  it('a route for any host is not served', () => {
    const { problems, paths } = outcome([route('a', [a], { hostnames: [] })], 'strict');
    expect(problems('HTTPRoute/default/a')).toEqual(['HostNotGranted spec.hostnames']);
    expect(paths('a')).toEqual([]);
  });
});
