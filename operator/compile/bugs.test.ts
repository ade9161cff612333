import { describe, expect, it } from 'vitest';
import { gatewayWith, streamRoute, streamService } from '#test/support/fixtures/stream-manifests.ts';
import { createStatusTable, optionsOf } from '#test/support/extensions.ts';
import {
  attaching,
  edge,
  edgeGateway,
  edgeRoute,
  globalFilter,
  keyCheck,
  ourClass,
} from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { fc } from '#test/support/property.ts';
import { framesOf } from '#proxy/common/process/stacks.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { keyOf } from '#operator/resources/object.ts';
import { type CompileChange, type Compiler, createCompiler } from './compile.ts';
import type { Graph } from './engine/graph.ts';
import { knownObject } from './known-object.ts';
import type { CompileHooks } from './options.ts';

type Objects = Record<string, unknown>[];

const upserts = (objects: Objects) =>
  objectsFromYaml(manifest(...objects)).map((raw) => ({ type: 'upsert' as const, object: raw }));
const web = (name: string, meta = {}, path = '/') =>
  ingress(name, { rules: [hostRule(name, { [path]: 'app' })] }, meta);
const base = [...service('app', 1), edgeGateway(8080), edgeRoute('route'), web('web')];
const broken = { labels: { broken: 'yes' } };

function bug(): never {
  throw new TypeError('s3cret is not a function');
}

/** A compiler in which `place` throws as long as the object `key` has the label `broken`. */
function faulty(place: string, key: string) {
  const faults: { key: string; frames: string[] }[] = [];
  let graph: Graph;
  const hooks: CompileHooks = {
    start: (started) => void (graph = started as Graph),
    restrict: (parsed) => (place === 'parse' && parsed.value?.labels['broken'] ? bug() : parsed),
    claims: ({ labels }) => (place === 'claims' && labels['broken'] ? bug() : undefined),
  };
  const options = optionsOf();
  const compiler: Compiler = createCompiler({
    ...options,
    hooks: [...options.hooks, hooks],
    trace: (step) =>
      step.startsWith(`${place} `) && knownObject(graph, key)?.raw.labels['broken'] ? bug() : undefined,
    onBug: (error, about) => void faults.push({ key: about, frames: framesOf(error) }),
  });
  const statuses = createStatusTable(() => 0);
  const update = (objects: readonly CompileChange[]) =>
    void statuses.update({ objects, delta: compiler.update(objects) });
  const reasons = (about: string) => statuses.all.get(about)?.conditions.map(({ reason }) => reason);
  return { compiler, faults, update, reasons };
}

function unitsOf(objects: Objects) {
  const compiler = createCompiler(optionsOf());
  compiler.update(upserts(objects));
  return compiler.units();
}

const refused = ['InternalError', 'ResolvedRefs', 'InternalError'];

describe('an exception outside a pipeline', () => {
  const key = 'Ingress/default/web';
  const places = ['parse', 'claims', 'ingress-served', 'ingress-host-table', 'ingress'];

  it.each(places)('in %s holds back only the change that causes it', (place) => {
    const { compiler, faults, update, reasons } = faulty(place, key);
    update(upserts(base));
    update(upserts([web('web', broken, '/new')]));
    update(upserts(service('app', 3)));
    expect(compiler.units()).toEqual(unitsOf([...base, ...service('app', 3)]));
    expect(reasons(key)).toEqual(refused);
    expect(JSON.stringify(compiler.diagnostics().get(key))).not.toContain('s3cret');
    expect(faults).toMatchObject([{ key, frames: expect.arrayContaining([expect.stringMatching(/^bug /)]) }]);

    update(upserts([web('web', {}, '/new')]));
    expect(compiler.units()).toEqual(unitsOf([...base, ...service('app', 3), web('web', {}, '/new')]));
    expect(reasons(key)?.[0]).toBe('Accepted');
  });

  it('leaves the units of a full compile of the accepted versions, after any sequence of batches', async () => {
    const edit = fc.record({
      name: fc.constantFrom('web', 'a', 'b'),
      path: fc.constantFrom('/', '/x', null),
      bad: fc.boolean(),
    });
    const batches = fc.array(fc.uniqueArray(edit, { selector: ({ name }) => name }), { maxLength: 5 });
    const property = fc.property(fc.constantFrom('parse', 'claims', 'ingress'), batches, (place, all) => {
      const { compiler, update, reasons } = faulty(place, key);
      const accepted = new Map<string, Objects>();
      let isHeld = false;
      update(upserts(service('app', 1)));
      for (const batch of all) {
        const changes = batch.flatMap(({ name, path, bad }): CompileChange[] => {
          // Without a previous version, the object would be closed instead.
          const isBad = bad && name === 'web' && path !== null && accepted.get(name)?.length === 1;
          const version = path === null ? [] : [web(name, isBad ? broken : {}, path)];
          if (name === 'web') isHeld = isBad;
          if (!isBad) accepted.set(name, version);
          return path === null ? [{ type: 'delete', key: `Ingress/default/${name}` }] : upserts(version);
        });
        update(changes);
        expect(compiler.units()).toEqual(unitsOf([...service('app', 1), ...[...accepted.values()].flat()]));
        expect(reasons(key)?.[0] === 'InternalError').toBe(isHeld);
      }
    });
    await fc.assert(property, { numRuns: 25 });
  });

  it.each([
    ['gateway-route', edgeRoute('route', { timeouts: { request: '1s' } })],
    ['cover', globalFilter('guard', [edge])],
  ])('in %s is not reported as accepted, and no route loses a protection', (place, edited) => {
    const before = [...base, globalFilter('guard', [edge, ourClass])];
    const changes = upserts([{ ...edited, metadata: { ...(edited['metadata'] as object), ...broken } }]);
    const [about = ''] = changes.map((change) => keyOf(change.object));
    const { compiler, update, reasons } = faulty(place, about);
    update(upserts(before));
    update(changes);
    expect(reasons(about)).toEqual(refused);
    expect(compiler.units()).toEqual(unitsOf(before));
  });
});

describe('an exception for an object without a previous version', () => {
  const marked = (one: Record<string, unknown>) => ({
    ...one,
    metadata: { ...(one['metadata'] as object), ...broken },
  });
  const pathsOf = (compiler: Compiler, key: string) =>
    [...compiler.units().values()].flatMap(({ unit }) =>
      unit.kind === 'rule' && unit.origins.some((origin) => keyOf(origin) === key) ? unit.content.paths : [],
    );
  /** An invalid rule of an HTTPRoute has a pipeline that only responds with 500. */
  const isForwarded = (compiler: Compiler, key: string) =>
    pathsOf(compiler, key).map(({ pipeline }) =>
      JSON.stringify(compiler.units().get(pipeline ?? '') ?? '').includes('"Proxy"'),
    );

  /** A compiler that throws while it reads an object whose spec contains `trigger`, or in every `step` of the key. */
  function planted({ trigger = 'no trigger', step = 'no step' }) {
    const options = optionsOf();
    const faults: string[] = [];
    const restrict: CompileHooks['restrict'] = (parsed) => (JSON.stringify(parsed).includes(trigger) ? bug() : parsed);
    const compiler = createCompiler({
      ...options,
      hooks: [...options.hooks, { restrict }],
      trace: (each) => (each === step ? bug() : undefined),
      onBug: (_, key) => void faults.push(key),
    });
    return { compiler, faults };
  }

  const proxying = pipeline('api', [
    { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: 'http://10.0.0.1' }] }] },
  ]);
  const securityPolicy = {
    apiVersion: 'gateway.envoyproxy.io/v1alpha1',
    kind: 'SecurityPolicy.gateway.envoyproxy.io',
    metadata: { name: 'odd' },
    spec: { targetRefs: [{ kind: 'HTTPRoute', name: 'route' }], jwt: {} },
  };
  const oddServer = server('odd', 8081, [route('/trigger', 'api')]);
  const oddPath = { matches: [{ path: { value: '/trigger' } }] };

  describe.each(['at startup', 'in slices', 'later'])('%s', (when) => {
    it.each<[string, Objects, string, string]>([
      ['HTTPServer/default/odd', [proxying, oddServer], '/trigger', 'HTTPServer/default/odd'],
      [
        'Ingress/default/odd',
        [ingress('odd', { rules: [hostRule('odd', { '/a': 'trigger' })] })],
        'trigger',
        'Ingress/default/odd',
      ],
      ['Ingress/default/odd', [web('odd', {}, '/trigger')], '/trigger', 'Ingress/default/odd'],
      [
        'HTTPRoute/default/odd',
        [edgeRoute('odd', { timeouts: { request: '77s' } })],
        'timeouts":{',
        'HTTPRoute/default/odd',
      ],
      ['HTTPRoute/default/odd', [edgeRoute('odd', oddPath)], '/trigger', 'HTTPRoute/default/odd'],
      ['GlobalFilter/default/odd', [globalFilter('odd', [edge])], 'Validator', 'HTTPRoute/default/route'],
      [
        'SecurityPolicy.gateway.envoyproxy.io/default/odd',
        [securityPolicy],
        '"purposes":["login"]',
        'HTTPRoute/default/route',
      ],
    ])('closes the routes that need %s, and serves the others (%#)', (culprit, objects, trigger, closedRoute) => {
      const { compiler, faults } = planted({ trigger });
      const all = upserts([...objects, ...base]);
      if (when === 'later') compiler.update(upserts(base));
      if (when === 'in slices') {
        compiler.prepare(all);
        while (compiler.advance(20));
      }
      const { diagnostics } = compiler.update(all);
      expect(faults).toEqual([culprit]);
      expect(diagnostics.get(culprit)?.map(({ code }) => code)).toEqual(['InternalError']);
      expect(new Set(isForwarded(compiler, closedRoute))).toEqual(new Set([false]));
      expect(isForwarded(compiler, 'Ingress/default/web')).toEqual([true]);

      compiler.update([{ type: 'delete', key: culprit }]);
      expect(compiler.units()).toEqual(unitsOf([...objects.slice(0, -1), ...base]));
      expect(isForwarded(compiler, 'HTTPRoute/default/route')).toEqual([true, true]);
      expect(compiler.diagnostics().has(culprit)).toBe(false);
    });
  });

  it('keeps the hostname of a TLSRoute from a route with a wildcard', () => {
    const { compiler, faults } = planted({ trigger: 'trigger' });
    const listener = { name: 'tls', protocol: 'TLS', port: 9443, tls: { mode: 'Passthrough' } };
    const odd = streamRoute('TLSRoute', 'odd', 'tls', { to: { trigger: 1 }, hostnames: ['db.example.com'] });
    const others = streamRoute('TLSRoute', 'others', 'tls', { to: { app: 1 }, hostnames: ['*.example.com'] });
    compiler.update(upserts([gatewayWith([listener]), ...streamService('app', 1), odd, others]));
    const owners = [...compiler.units().values()].flatMap(({ unit }) => (unit.kind === 'owner' ? [unit] : []));
    const backendsOf = (name: string) =>
      owners
        .filter(({ origins }) => origins.some((origin) => origin.name === name))
        .map(({ content }) => content.stream?.backends.length);
    expect([faults, backendsOf('odd'), backendsOf('others')]).toEqual([['TLSRoute/default/odd'], [0], [1]]);
  });

  it('closes no host that belongs to another namespace', () => {
    const { compiler } = planted({ trigger: '/trigger' });
    const older = web('web', { creationTimestamp: '2020-01-01T00:00:00Z' });
    const intruder = web('web', { namespace: 'other', creationTimestamp: '2021-01-01T00:00:00Z' }, '/trigger');
    compiler.update(upserts([...service('app', 1), intruder, older]));
    expect(isForwarded(compiler, 'Ingress/default/web')).toEqual([true]);
    expect(pathsOf(compiler, 'Ingress/other/web')).toEqual([]);
  });

  it('closes an object on which its source has hit a bug', () => {
    const { compiler, faults } = planted({});
    const odd = upserts([web('odd')]).map((change) => ({
      ...change,
      object: { ...change.object, hitBug: true as const },
    }));
    compiler.update([...upserts(base), ...odd]);
    expect([faults, isForwarded(compiler, 'Ingress/default/odd')]).toEqual([['Ingress/default/odd'], [false]]);
  });

  it('leaves out a route whose closed form throws too', () => {
    const { compiler, faults } = planted({ step: 'ingress Ingress/default/odd' });
    compiler.update(upserts([web('odd'), ...base]));
    expect([faults, compiler.units()]).toEqual([['Ingress/default/odd'], unitsOf(base)]);
  });

  it('stops the initial compile rather than leave out a protection', () => {
    const { update } = faulty('parse', 'GlobalFilter/default/guard');
    expect(() => update(upserts([...base, marked(globalFilter('guard', [edge]))]))).toThrow(
      'GlobalFilter/default/guard',
    );
  });
});

describe('an exception in a pipeline', () => {
  /** Makes compile throw for each filter of the kind. */
  function breakFilter(kind: string): Disposable {
    const schema = filterSchemas.get(kind) as object;
    Object.assign(schema, { usesConsumers: bug });
    return { [Symbol.dispose]: () => void Reflect.deleteProperty(schema, 'usesConsumers') };
  }
  const pathsOf = (compiler: Compiler, key: string) =>
    [...compiler.units().values()].flatMap(({ unit }) =>
      unit.kind === 'rule' && unit.origins.some((origin) => keyOf(origin) === key) ? unit.content.paths : [],
    );
  const [ofIngress, ofRoute] = ['Ingress/default/web', 'HTTPRoute/default/route'];

  it.each<[string, Objects, string, string]>([
    ['Validator', [globalFilter('guard', [ourClass])], 'GlobalFilter/default/guard', ofIngress],
    ['Validator', [globalFilter('guard', [edge])], 'GlobalFilter/default/guard', ofRoute],
    [
      'Validator',
      [object('Filter', 'check', keyCheck), web('web', attaching('Filter/check'))],
      'Filter/default/check',
      ofIngress,
    ],
    ['Proxy', [], ofIngress, ofIngress],
    [
      'Proxy',
      [web('web', { annotations: { 'nginx.ingress.kubernetes.io/proxy-read-timeout': '5' } })],
      ofIngress,
      ofIngress,
    ],
    ['Proxy', [], ofRoute, ofRoute],
  ])('with a %s closes the routes, even in the initial compile (%#)', (kind, objects, culprit, route) => {
    using _bug = breakFilter(kind);
    const { compiler, faults, update } = faulty('', '');
    update(upserts([...base, ...objects]));
    expect(faults.map(({ key }) => key)).toContain(culprit);
    const paths = pathsOf(compiler, route);
    expect(paths).not.toEqual([]);
    // As for every invalid rule, an HTTPRoute has a pipeline that only responds with 500.
    const pipelines = paths.flatMap(({ pipeline }) =>
      pipeline === null ? [] : compiler.units().get(pipeline)?.unit.content,
    );
    expect(JSON.stringify(pipelines)).toMatch(culprit === ofRoute ? /^(?!.*"Proxy").*\b500\b/ : /^\[\]$/);
    const findings = [...compiler.diagnostics().values()].flat();
    const reported = findings.filter(({ code }) => code === 'InternalError');
    expect(reported.map((one) => keyOf(one.object))).toContain(culprit);
  });

  it('is thrown to a caller without a handler', () => {
    using _bug = breakFilter('Proxy');
    expect(() => unitsOf(base)).toThrow('s3cret');
  });
});
