import { describe, expect, it } from 'vitest';
import { explain } from '#proxy/runtime/explain/explain.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { Tenancy } from './options.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';

const group = { HTTPServer: 'easegress.megaease.com', Ingress: 'networking.k8s.io' } as const;
type Kind = keyof typeof group;

/** Sets the namespace and age of an object: `day` 1 is the oldest. */
function at(namespace: string, day: number): Partial<RawObject> {
  return { namespace, createdAt: `2026-01-${String(day).padStart(2, '0')}T00:00:00Z` };
}

/** An empty string stands for a rule without a host. */
function ingress(namespace: string, day: number, ...hosts: readonly string[]): RawObject {
  const backend = { service: { name: 's', port: { number: 80 } } };
  const paths = [{ path: '/', pathType: 'Prefix', backend }];
  const rules = hosts.map((host) => ({ ...(host === '' ? {} : { host }), http: { paths } }));
  return rawObject('Ingress', `i${day}`, { rules }, at(namespace, day));
}

function server(namespace: string, day: number, ...rules: readonly (string | object)[]): RawObject {
  const paths = [{ pathPrefix: '/', backend: 'p' }];
  const configured = rules.map((rule) => ({ ...(typeof rule === 'string' ? { host: rule } : rule), paths }));
  return rawObject('HTTPServer', `h${day}`, { port: 8080, rules: configured }, at(namespace, day));
}

/** A grant `from` a kind in a namespace `to` a kind, or to one object of that kind. */
function grant(
  namespace: string,
  [from, of]: readonly [Kind, string],
  [to, name]: readonly [Kind, string?],
): RawObject {
  const spec = {
    from: [{ group: group[from], kind: from, namespace: of }],
    to: [{ group: group[to], kind: to, ...(name === undefined ? {} : { name }) }],
  };
  return rawObject('ReferenceGrant', `${from}-${of}`, spec, { namespace });
}

const tenants = ['ops', 'a', 'b', 'c'];
const shared = tenants.flatMap((namespace) => [
  rawObject('Service', 's', { ports: [{ port: 80 }] }, { namespace }),
  rawObject(
    'Pipeline',
    'p',
    { filters: [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200 }] }] },
    { namespace },
  ),
]);

function world(objects: readonly RawObject[], tenancy: Tenancy = 'strict') {
  const compiler = createCompiler({ portMode: 'files', tenancy, ingress: { ...ingressOfFiles, alwaysOpen: true } });
  const update = (...changed: readonly RawObject[]) =>
    void compiler.update(changed.map((object) => ({ type: 'upsert', object })));
  update(...shared, ...objects);
  return {
    compiler,
    update,
    remove: (...keys: readonly string[]) => void compiler.update(keys.map((key) => ({ type: 'delete', key }))),
    /** The namespace whose pipeline serves a request, or the status if none does. */
    serves: (host: string, target = '/'): string | number | null => {
      const units = new Map([...compiler.units()].map(([name, { unit }]) => [name, unit]));
      const question = { method: 'GET', authority: `${host}:8080`, target, scheme: 'http', headers: [], ip: '1.1.1.1' };
      const { pipeline, status } = explain(units, 'listener/default/*:8080', { ...question, scheme: 'http' });
      return /^pipeline\/(?:Ingress\/|HTTPRoute\/)?([^/]+)\//.exec(pipeline?.name ?? '')?.[1] ?? status;
    },
    lost: (key: string) =>
      (compiler.diagnostics().get(key) ?? []).flatMap(({ code, path }) => (code === 'HostNotGranted' ? [path] : [])),
    codes: (key: string) => (compiler.diagnostics().get(key) ?? []).map(({ code }) => code),
  };
}

describe('with `tenancy: strict` a host', () => {
  it.each<readonly [string, RawObject, RawObject, string]>([
    ['an Ingress, from an HTTPServer', ingress('a', 1, 'x.test'), server('b', 2, 'x.test', 'y.test'), 'rules[0].host'],
    ['an HTTPServer, from an Ingress', server('a', 1, 'x.test'), ingress('b', 2, 'x.test', 'y.test'), 'rules[0].host'],
    ['an Ingress, from another', ingress('a', 1, 'x.test'), ingress('b', 2, 'y.test', 'x.test'), 'rules[1].host'],
    ['an HTTPServer, from another', server('a', 1, 'x.test'), server('b', 2, 'y.test', 'x.test'), 'rules[1].host'],
  ])('is kept by the older object: %s', (_title, older, younger, path) => {
    const { serves, lost, codes, compiler } = world([younger, older]);
    const key = `${younger.kind}/b/${younger.name}`;
    expect([serves('x.test'), serves('x.test', '/b'), serves('y.test')]).toEqual(['a', 'a', 'b']);
    expect([lost(key), codes(key)]).toEqual([[`spec.${path}`], ['HostNotGranted']]);
    expect(codes(`${older.kind}/a/${older.name}`)).toEqual([]);
    const [reported] = compiler.diagnostics().get(key) ?? [];
    expect(reported?.message).toContain('x.test belongs to namespace a');
    expect(reported?.message).toContain(
      `ReferenceGrant there from ${younger.kind} in b to ${older.kind} ${older.name}`,
    );
  });

  it('has the same holder on all ports', () => {
    const other = server('b', 2, 'x.test');
    const { lost, compiler } = world([ingress('a', 1, 'x.test'), { ...other, spec: { ...other.spec, port: 9000 } }]);
    expect(lost('HTTPServer/b/h2')).toEqual(['spec.rules[0].host']);
    expect(compiler.units().get('owner/HTTPServer/b/h2')?.unit.content).toMatchObject({ rules: [] });
  });

  it('goes to the next claimant when its object is deleted or an Ingress leaves our class', () => {
    const first = ingress('a', 1, 'x.test');
    const { serves, remove, update } = world([first, server('b', 2, 'x.test'), ingress('c', 3, 'x.test')]);
    expect(serves('x.test')).toBe('a');
    update({ ...first, spec: { ...first.spec, ingressClassName: 'nginx' } });
    expect(serves('x.test')).toBe('b');
    remove('HTTPServer/b/h2');
    expect(serves('x.test')).toBe('c');
  });

  it('is shared among objects of one namespace as it is without tenancy', () => {
    const { serves, codes } = world([ingress('a', 1, 'x.test'), server('a', 2, 'x.test')]);
    expect([serves('x.test'), codes('HTTPServer/a/h2')]).toEqual(['a', []]);
  });

  it('is shared with another namespace while its holder grants that', () => {
    const path = ingress('b', 2, 'x.test');
    const [rule] = path.spec['rules'] as { http: { paths: object[] } }[];
    const paths = rule?.http.paths.map((each) => ({ ...each, path: '/b' }));
    const guest = { ...path, spec: { rules: [{ host: 'x.test', http: { paths } }] } };
    const { serves, update, remove, codes } = world([ingress('a', 1, 'x.test'), guest]);
    expect(serves('x.test', '/b')).toBe('a');
    update(grant('a', ['Ingress', 'b'], ['Ingress', 'i9']), grant('a', ['HTTPServer', 'b'], ['Ingress']));
    expect(serves('x.test', '/b')).toBe('a');
    update(grant('a', ['Ingress', 'b'], ['Ingress', 'i1']));
    expect([serves('x.test', '/b'), serves('x.test'), codes('Ingress/b/i2')]).toEqual(['b', 'a', []]);
    remove('ReferenceGrant/a/Ingress-b');
    expect(serves('x.test', '/b')).toBe('a');
  });
});

describe('with `tenancy: strict` a wildcard', () => {
  it('covers all names below it, and a grant lets other namespaces hold some of them exclusively', () => {
    const { serves, lost, update } = world([
      server('ops', 1, '*.apps.test'),
      ingress('a', 2, 'x.apps.test', 'x.other.test'),
      ingress('b', 3, 'x.apps.test', '*.y.apps.test'),
    ]);
    expect([serves('x.apps.test'), serves('z.y.apps.test'), serves('x.other.test')]).toEqual(['ops', 'ops', 'a']);
    expect(lost('Ingress/b/i3')).toEqual(['spec.rules[0].host', 'spec.rules[1].host']);
    update(...['a', 'b'].map((tenant) => grant('ops', ['Ingress', tenant], ['HTTPServer', 'h1'])));
    expect([serves('x.apps.test'), serves('z.y.apps.test'), serves('z.apps.test')]).toEqual(['a', 'b', 'ops']);
    expect([lost('Ingress/a/i2'), lost('Ingress/b/i3')]).toEqual([[], ['spec.rules[0].host']]);
  });

  it.each(['*.test', '*.x.test', '*x.test'])('is refused if it covers names of other namespaces: %s', (wildcard) => {
    const { serves, lost } = world([ingress('a', 1, 'a.x.test'), server('b', 2, wildcard, 'b.test')]);
    expect([serves('a.x.test'), serves('c.x.test'), serves('b.test')]).toEqual(['a', 404, 'b']);
    expect(lost('HTTPServer/b/h2')).toEqual(['spec.rules[0].host']);
  });

  it('does not block other namespaces if it was refused', () => {
    const { serves, lost } = world([
      ingress('a', 1, 'a.x.test'),
      ingress('b', 2, '*.x.test'),
      ingress('c', 3, 'c.x.test', '*.c.x.test'),
    ]);
    expect([serves('c.x.test'), serves('d.c.x.test'), lost('Ingress/c/i3')]).toEqual(['c', 'c', []]);
  });

  it('is not blocked by refused claims of other namespaces', () => {
    const { serves, lost } = world([
      server('ops', 1, '*.test'),
      ingress('b', 2, 'y.x.test', '*.x.test'),
      server('ops', 3, '*.x.test', 'y.x.test'),
    ]);
    expect([serves('y.x.test'), serves('z.x.test'), lost('HTTPServer/ops/h3')]).toEqual(['ops', 'ops', []]);
    expect(lost('Ingress/b/i2')).toHaveLength(2);
  });

  it('is not served at the end of a name, where it overlaps with every namespace', () => {
    const { serves, lost } = world([server('b', 1, 'www.*', 'b.test')]);
    expect([serves('www.a.test'), serves('b.test'), lost('HTTPServer/b/h1')]).toEqual([
      404,
      'b',
      ['spec.rules[0].host'],
    ]);
  });
});

describe('with `tenancy: strict` requests for unclaimed hosts', () => {
  it('go to the first catch-all rule, which blocks no named host', () => {
    const { serves, lost } = world([
      server('a', 1, {}),
      ingress('b', 2, '', 'x.test'),
      server('c', 3, { hostRegexp: '.*' }, 'y.test'),
    ]);
    expect(['other.test', 'x.test', 'y.test'].map((host) => serves(host))).toEqual(['a', 'b', 'c']);
    expect([lost('Ingress/b/i2'), lost('HTTPServer/c/h3')]).toEqual([
      ['spec.rules[0].host'],
      ['spec.rules[0].hostRegexp'],
    ]);
  });

  it('can be lost by an object without removing paths from its other hosts', () => {
    const { serves } = world([server('a', 1, {}), server('b', 2, 'x.test', {})]);
    const ofB = { host: 'x.test', paths: [{ path: '/only', backend: 'p' }] };
    const rest = { paths: [{ pathPrefix: '/', backend: 'p' }] };
    const narrow = rawObject('HTTPServer', 'h2', { port: 8080, rules: [ofB, rest] }, at('b', 2));
    const second = world([server('a', 1, {}), narrow]);
    expect([serves('x.test'), second.serves('x.test', '/only'), second.serves('x.test', '/more')]).toEqual([
      'b',
      'b',
      'b',
    ]);
    expect(second.serves('z.test')).toBe('a');
  });
});

describe('with `tenancy: strict` an ACME challenge', () => {
  const challenge = (namespace: string, host: string): RawObject => {
    const backend = { service: { name: 's', port: { number: 80 } } };
    const paths = [{ path: '/.well-known/acme-challenge/t', pathType: 'Exact', backend }];
    return rawObject('Ingress', 'solver', { rules: [{ host, http: { paths } }] }, at(namespace, 9));
  };
  const target = '/.well-known/acme-challenge/t';

  it('is answered only by the namespace that holds the host', () => {
    const objects = [ingress('a', 1, 'x.test'), server('b', 2, 'x.test'), grant('a', ['Ingress', 'b'], ['Ingress'])];
    const { serves, codes } = world([...objects, challenge('b', 'x.test'), challenge('a', 'x.test')]);
    expect([serves('x.test', target), codes('Ingress/b/solver')]).toEqual(['a', ['ChallengeNotAllowed']]);
    expect(world([server('a', 1, '*.test'), challenge('b', 'x.test')]).codes('Ingress/b/solver')).toEqual([
      'ChallengeNotAllowed',
    ]);
  });

  const listeners = [{ name: 'http', port: 8080, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } }];
  const gateway = rawObject('Gateway', 'edge', { gatewayClassName: 'easegress', listeners }, at('ops', 1));
  const route = (namespace: string, day: number, hostname: string, path: object): RawObject => {
    const rules = [{ matches: [{ path }], backendRefs: [{ name: 's', port: 80 }] }];
    const spec = { parentRefs: [{ name: 'edge', namespace: 'ops' }], hostnames: [hostname], rules };
    return rawObject('HTTPRoute', `r${day}`, spec, at(namespace, day));
  };

  it.each([
    ['an Ingress', ingress('a', 2, 'x.test')],
    ['an HTTPServer', server('a', 2, 'x.test')],
    ['the wildcard of an HTTPServer', server('a', 2, '*.test')],
    ['a wildcard route', route('a', 2, '*.test', { value: '/' })],
  ])('is answered by a route of the namespace that holds the host through %s', (_, holder) => {
    const exact = { type: 'Exact', value: target };
    const { serves, codes } = world([gateway, holder, route('b', 1, 'x.test', exact), route('a', 9, 'x.test', exact)]);
    expect([serves('x.test', target), serves('x.test')]).toEqual(['a', 'a']);
    expect([codes('HTTPRoute/a/r9'), codes('HTTPRoute/b/r1')]).toEqual([[], ['ChallengeNotAllowed']]);
  });

  it('can be answered by any namespace if the host is unclaimed', () => {
    expect(world([challenge('b', 'x.test')]).serves('x.test', target)).toBe('b');
  });
});

it('a preview of a new object reports the hosts that it would not get, and changes nothing', () => {
  const { compiler, serves } = world([ingress('a', 1, 'x.test', ''), server('a', 2, '*.y.test')]);
  const lost = (object: RawObject) =>
    compiler
      .lostHosts({ ...object, createdAt: '' })
      .map(({ path, message }) => `${path} ${message.slice(0, message.indexOf(' belong'))}`);
  expect(lost(server('b', 3, 'x.test', 'b.test', '*.test', 'z.y.test', {}))).toEqual([
    'spec.rules[0].host x.test',
    'spec.rules[2].host *.test',
    'spec.rules[3].host z.y.test',
    'spec.rules[4] requests for all other hosts',
  ]);
  expect(lost(ingress('b', 3, 'b.test', 'x.test'))).toEqual(['spec.rules[1].host x.test']);
  expect(lost(ingress('a', 3, 'x.test', 'z.y.test', '*.test'))).toEqual([]);
  expect(compiler.update([])).toMatchObject({ upserts: [], removes: [] });
  expect(serves('b.test')).toBe('a');
});

it('an Ingress that exceeds its limits closes no hosts of other namespaces', () => {
  const many = ingress('b', 2, 'x.test', ...Array.from({ length: 5001 }, (_, i) => `h${i}.b.test`));
  const { serves } = world([ingress('a', 1, '*.test'), many, ingress('c', 3, 'x.c')]);
  expect([serves('x.test'), serves('x.c')]).toEqual(['a', 'c']);
});

it('without `tenancy: strict` any namespace may claim any host', () => {
  const objects = [...shared, ingress('a', 1, 'x.test', '*.y.test'), server('b', 2, 'x.test', 'x.y.test', 'www.*')];
  const { serves, lost } = world(objects, 'trusted');
  expect([serves('x.test'), serves('x.y.test'), lost('HTTPServer/b/h2')]).toEqual(['b', 'b', []]);
  const units = (tenancy: object) => compile(objects, { portMode: 'files', ...tenancy }).upserts;
  expect(units({ tenancy: 'trusted' })).toEqual(units({}));
});
