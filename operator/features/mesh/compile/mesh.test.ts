import { describe, expect, it } from 'vitest';
import { anonymousCaller, workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { Views } from '#operator/fleet/publish/views/views.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';

const mesh = (spec: Record<string, unknown>, namespace = 'shop', name = 'mesh'): RawObject =>
  rawObject('ServiceMesh', name, spec, { namespace });

function slice(service: string, ...ips: string[]): RawObject {
  const spec = { addressType: 'IPv4', ports: [{ port: 8080 }], endpoints: ips.map((ip) => ({ addresses: [ip] })) };
  return {
    ...rawObject('EndpointSlice', service, spec, { namespace: 'shop' }),
    labels: { 'kubernetes.io/service-name': service },
  };
}

function route(rule: object, parent: object = {}): RawObject {
  const parentRefs = [{ group: '', kind: 'Service', name: 'stock', ...parent }];
  return rawObject('HTTPRoute', 'split', { parentRefs, rules: [rule] }, { namespace: 'shop' });
}

const service = (name: string): RawObject =>
  rawObject('Service', name, { ports: [{ port: 80 }] }, { namespace: 'shop' });
const unit = ({ upserts }: CompileDelta, name: string) => upserts.find((made) => made.unit.name === name)?.unit.content;
const found = ({ diagnostics }: CompileDelta): string[] =>
  [...diagnostics.values()].flat().map(({ code, path }) => `${code} ${path}`);

const canary = (name: string, trafficRules: object) => ({
  name,
  selector: { matchServices: ['stock'], matchInstanceLabels: { version: name } },
  trafficRules,
});

const pair = { services: [{ name: 'orders' }, { name: 'stock' }] };

describe('units of the mesh', () => {
  it('share no name with the units of a namespace called mesh', () => {
    const own = { namespace: 'mesh' };
    const paths = [{ pathPrefix: '/', backendPool: { service: { name: 'shop', port: 'stock/main' } } }];
    const names = (...objects: RawObject[]): string[] => compile(objects).upserts.map((made) => made.unit.name);
    const foreign = names(
      rawObject('Service', 'shop', { ports: [{ name: 'stock', port: 80 }] }, own),
      rawObject('HTTPServer', 'web', { port: 8080, rules: [{ paths }] }, own),
    );
    // A longer name could collide with that of a pool that uses a registry.
    expect(foreign.filter((name) => name.startsWith('endpoints/'))).toEqual(['endpoints/mesh/shop/stock%2Fmain']);
    expect(names(mesh(pair)).filter((name) => /^(?:endpoints|upstream|pipeline)[/]mesh[/]/.test(name))).toEqual([]);
  });

  it('call the sidecars of a Service with mutual TLS, and expect the identity of the service', () => {
    const services = [{ name: 'orders' }, { name: 'stock', serviceAccounts: ['store'] }];
    const made = compile([mesh({ services }), slice('stock', '10.0.0.1')]);
    expect(found(made)).toEqual([]);
    expect(unit(made, 'endpoints/ServiceMesh/shop/stock/main')).toMatchObject({
      addresses: [{ ip: '10.0.0.1', port: 13_001 }],
    });
    expect(unit(made, 'upstream/ServiceMesh/shop/stock/outgoing/proxy/pools[0]')).toMatchObject({
      endpointScheme: 'https',
      tls: { mesh: true, subjectAltNames: [workloadId('shop', 'store')] },
    });
    expect(unit(made, 'listener/mesh/shop/stock/incoming')).toMatchObject({ meshTls: 'strict' });
  });

  it.each([
    ['strict', false],
    ['permissive', true],
  ])('admit their tenant in mode %s, but not a tenant of the same name in another namespace', (mode, anonymous) => {
    const made = compile([
      mesh({ ...pair, mtls: { mode } }),
      mesh({ services: [{ name: 'spy', calls: ['shop/*'] }] }, 'bank'),
    ]);
    const { paths } = unitKinds.rule.content.parse(unit(made, 'rule/mesh/shop/stock/incoming'));
    const callers = paths.flatMap((path) => path.callers ?? ['anyone']);
    expect(callers.filter((id) => id.includes('/ns/'))).toEqual([
      workloadId('shop', 'orders'),
      workloadId('shop', 'stock'),
    ]);
    expect([callers.includes(anonymousCaller), callers.includes('anyone')]).toEqual([anonymous, false]);
    expect(unit(made, 'owner/mesh/bank/spy/outgoing')).toMatchObject({ rules: [] });
  });

  it('let no other namespace add a service to a sidecar', () => {
    const intruder = {
      services: [
        { name: 'stock', tenant: 'global' },
        { name: 'bait', allow: [{ from: ['shop/*'] }] },
      ],
    };
    const made = compile([mesh(pair), mesh(intruder, 'bank')]);
    expect(unit(made, 'owner/mesh/shop/orders/outgoing')).toMatchObject({ rules: ['rule/mesh/shop/stock/local'] });
  });

  it('draw each share from the remaining requests, and only for the selected service', () => {
    const made = compile([mesh({ ...pair, canaries: [canary('a', { percent: 50 }), canary('b', { percent: 12.5 })] })]);
    const shares = [{}, { filter: { permil: 500 } }, { filter: { permil: 250 } }];
    expect(unit(made, 'pipeline/ServiceMesh/shop/stock/outgoing')).toMatchObject({
      filters: [{ spec: { serviceCanaries: shares } }, {}],
    });
    expect(unit(made, 'pipeline/ServiceMesh/shop/orders/outgoing')).toMatchObject({ filters: [{ kind: 'Proxy' }] });
  });

  it("change only in the views of a service's callers", () => {
    const services = (policy: string) => [
      { name: 'orders', calls: ['stock'] },
      { name: 'stock', calls: [], loadBalance: { policy } },
      { name: 'audit', calls: ['orders'] },
    ];
    const compiler = createCompiler();
    const views = new Views();
    const put = (object: RawObject) =>
      views.update(compiler.update([{ type: 'upsert', object }])).flatMap(({ audiences }) => audiences);
    put(mesh({ services: services('random') }));
    for (const name of ['orders', 'stock', 'audit']) views.of([`mesh/shop/${name}`]);
    expect(put(mesh({ services: services('leastRequest') }))).toEqual(['mesh/shop/orders']);
    expect(put(slice('stock', '10.0.0.1'))).toEqual(['mesh/shop/orders']);
  });

  it('are valid, and the same after any edits as after a fresh compile', () => {
    const split = route({
      backendRefs: [
        { name: 'stock', port: 80 },
        { name: 'stock-v2', port: 80 },
      ],
    });
    const edits = [
      mesh({ ...pair, canaries: [canary('a', { headers: { 'X-User': { exact: 'a' } } })] }),
      split,
      mesh(
        { services: [{ name: 'stock', tenant: 'global' }], canaries: [canary('b', { percent: 1 })] },
        'shop',
        'first',
      ),
      service('stock-v2'),
      mesh({ services: [{ name: 'spy', calls: ['shop/stock'] }] }, 'bank'),
      slice('stock-v2', '10.0.0.2'),
      mesh({ services: [] }, 'shop', 'first'),
      mesh({ services: [{ name: 'Invalid' }] }),
      mesh(pair),
    ];
    const compiler = createCompiler();
    const current = new Map<string, RawObject>();
    for (const object of edits) {
      compiler.update([{ type: 'upsert', object }]);
      const fresh = createCompiler();
      fresh.update([...current.set(keyOf(object), object).values()].map((each) => ({ type: 'upsert', object: each })));
      expect([compiler.units(), compiler.diagnostics()]).toEqual([fresh.units(), fresh.diagnostics()]);
      for (const { unit: made } of compiler.units().values()) {
        expect(unitKinds[made.kind].content.safeParse(made.content).error).toBeUndefined();
        expect(unitReferences(made).filter((name) => !compiler.units().has(name))).toEqual([]);
      }
    }
    compiler.update([...current.keys()].map((key) => ({ type: 'delete', key })));
    expect([...compiler.units().keys()]).toEqual([]);
  });
});

describe('compiling a ServiceMesh', () => {
  const limited = [{ from: ['*'], methods: ['GET'] }];
  it.each<[string, Record<string, unknown>]>([
    ['InvalidField spec.services[0].name', { services: [{ name: 'Order Service' }] }],
    ['InvalidField spec.services[1].name', { services: [{ name: 'a' }, { name: 'a' }] }],
    [
      'InvalidField spec.services[0].loadBalance.policy',
      { services: [{ name: 'a', loadBalance: { policy: 'ipHash' } }] },
    ],
    [
      'InvalidField spec.services[0].loadBalance.headerHashKey',
      { services: [{ name: 'a', loadBalance: { policy: 'headerHash' } }] },
    ],
    [
      'InvalidField spec.services[0].resilience.rateLimiter.urls[0]',
      { services: [{ name: 'a', resilience: { rateLimiter: { urls: [{ url: { prefix: '/' } }] } } }] },
    ],
    [
      'InvalidField spec.services[0].allow[0]',
      { mtls: { mode: 'disable' }, services: [{ name: 'a', allow: limited }] },
    ],
    [
      'SuspiciousValue spec.services[0].allow[0]',
      { mtls: { mode: 'permissive' }, services: [{ name: 'a', allow: limited }] },
    ],
    ['SuspiciousValue spec.services[0].allow', { services: [{ name: 'a', tenant: 'global', allow: limited }] }],
    [
      'UnknownProtectingField spec.services[0].allow[0].method',
      { services: [{ name: 'a', allow: [{ from: ['*'], method: ['GET'] }] }] },
    ],
    [
      'UnknownProtectingField spec.services[0].allow[0].path',
      { services: [{ name: 'a', allow: [{ from: ['*'], path: '/public' }] }] },
    ],
    [
      'MeshServiceUnknown spec.services[0].calls[0]',
      {
        services: [
          { name: 'a', calls: ['b'] },
          { name: 'b', tenant: 'other' },
        ],
      },
    ],
    ['MeshServiceUnknown spec.services[0].allow[0].from[0]', { services: [{ name: 'a', allow: [{ from: ['b'] }] }] }],
    [
      'InvalidField spec.services[0].resilience.rateLimiter.policies[0].scope',
      {
        services: [
          {
            name: 'a',
            resilience: {
              rateLimiter: {
                policies: [{ name: 'p', scope: 'fleet', limitRefreshPeriod: '1s' }],
                urls: [{ url: { prefix: '/' }, policyRef: 'p' }],
              },
            },
          },
        ],
      },
    ],
    ['MeshServiceUnknown spec.canaries[0].selector.matchServices[0]', { canaries: [canary('a', {})] }],
    ['InvalidField spec.canaries[0].trafficRules.percent', { ...pair, canaries: [canary('a', { percent: 0.01 })] }],
  ])('reports %s', (finding, spec) => {
    expect(found(compile([mesh(spec)]))).toEqual([finding]);
  });

  it('leaves out canaries beyond the limit of the namespace', () => {
    const canaries = (prefix: string) => Array.from({ length: 32 }, (_, index) => canary(`${prefix}${index}`, {}));
    const more = [mesh({ canaries: canaries('b') }, 'shop', 'b'), mesh({ canaries: canaries('c') }, 'shop', 'c')];
    const made = compile([mesh({ ...pair, canaries: canaries('a') }), ...more]);
    expect(found(made).filter((one) => one.startsWith('InvalidField spec.canaries['))).toHaveLength(64);
  });

  it('leaves a service to the older object', () => {
    const older = { ...mesh({ services: [{ name: 'stock' }] }, 'shop', 'z'), createdAt: '2020-01-01T00:00:00Z' };
    const newer = { ...mesh(pair), createdAt: '2021-01-01T00:00:00Z' };
    expect(found(compile([newer, older]))).toEqual(['MeshNameTaken spec.services[1].name']);
  });
});

describe('routing in the mesh', () => {
  const factsOf = (...objects: RawObject[]) => compile([mesh(pair), ...objects]).facts?.get('HTTPRoute/shop/split');
  const toStock = { backendRefs: [{ name: 'stock', port: 80 }] };

  it('calls a Service that is not in the mesh as a part of the parent', () => {
    const objects = [
      mesh(pair),
      route({ backendRefs: [{ name: 'v2', port: 80 }] }),
      service('v2'),
      slice('v2', '10.0.0.2'),
    ];
    const made = compile(objects);
    expect(unit(made, 'upstream/ServiceMesh/shop/stock/outgoing/v2/proxy/pools[0]')).toMatchObject({
      endpoints: 'endpoints/ServiceMesh/shop/stock/v2/main',
      tls: { subjectAltNames: [workloadId('shop', 'stock')] },
    });
    expect(unit(made, 'endpoints/ServiceMesh/shop/stock/v2/main')).toMatchObject({ addresses: [{ ip: '10.0.0.2' }] });
  });

  it('leaves the parents of other meshes alone', () => {
    expect(factsOf(route(toStock, { name: 'other' }))).toBeUndefined();
  });

  it.each([
    ['BackendNotFound', { name: 'nosuch', port: 80 }],
    ['RefNotPermitted', { name: 'stock', namespace: 'bank', port: 80 }],
    ['InvalidKind', { group: 'easegress.megaease.com', kind: 'Pipeline', name: 'secrets' }],
  ])('reports a backend with %s', (reason, ref) => {
    expect(factsOf(route({ backendRefs: [ref] }))).toMatchObject({ unresolved: { reason } });
  });

  it('refuses a port that the Service lacks', () => {
    const parents = [{ refused: { reason: 'NoMatchingParent' } }];
    expect(factsOf(route(toStock, { port: 81 }), service('stock'))).toMatchObject({ parents });
  });

  it('lets no route of another namespace redirect a service', () => {
    const made = compile([mesh(pair), { ...route(toStock, { namespace: 'shop' }), namespace: 'bank' }]);
    expect(found(made)).toEqual(['RouteNotAttached spec.parentRefs[0]']);
    expect(unit(made, 'rule/mesh/shop/stock/local')).toMatchObject({
      paths: [{ pipeline: 'pipeline/ServiceMesh/shop/stock/outgoing' }],
    });
  });

  it('closes a service whose routes are too large to send', () => {
    const matches = Array.from({ length: 64 }, (_, index) => ({ path: { value: `/${'a'.repeat(900)}${index}` } }));
    const made = compile([
      mesh(pair),
      route({ matches, backendRefs: Array.from({ length: 16 }, () => ({ name: 'stock', port: 80 })) }),
    ]);
    expect(found(made)).toEqual(['InvalidField spec.services[1]']);
    expect(unit(made, 'rule/mesh/shop/stock/local')).toMatchObject({ paths: [{ pipeline: null }] });
  });
});
