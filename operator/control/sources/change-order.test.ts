import { expect, it } from 'vitest';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import { ChangeOrder } from './change-order.ts';

type Spec = RawObject['spec'];

/** Each call of `put`, `hold` and `remove` is one batch. */
function orderOf(...initial: RawObject[]) {
  const clock = new FakeClock();
  const served = new Map<string, RawObject>();
  const order: ChangeOrder = new ChangeOrder({ kinds, classNamespace: 'system', clock }, () => order.release());
  const submit: (...args: Parameters<ChangeOrder['submit']>) => void = (...args) => {
    order.submit(...args);
    order.release();
  };
  const put = (one: RawObject) => submit(keyOf(one), one, () => served.set(keyOf(one), one));
  const hold = (one: RawObject) => submit(keyOf(one), one, null);
  const remove = (one: RawObject) => submit(keyOf(one), null, () => served.delete(keyOf(one)));
  initial.forEach(put);
  return { order, clock, served, put, hold, remove, serves: (one: RawObject) => served.get(keyOf(one)) === one };
}

const objectOf = (kind: string, spec: Spec = {}, namespace = 'default') => ({
  ...rawObject(kind, 'one', spec),
  namespace,
});
const annotated = (annotations: Record<string, string>) => ({ ...objectOf('Ingress'), annotations });
const edit = (kind: string, before: Spec, after: Spec) => [objectOf(kind, before), objectOf(kind, after)] as const;
const rule = (host: string, ...paths: string[]) => ({ host, http: { paths: paths.map((path) => ({ path })) } });
const backend = (kind: string, name: string) => ({ rules: [{ backendRefs: [{ kind, name }] }] });
const users = (list: string) => ({ filters: [{ name: 'login', kind: 'Validator', basicAuth: { users: list } }] });
const attached = { filters: [{ type: 'ExtensionRef', extensionRef: { kind: 'Pipeline', name: 'login' } }] };
const [filters, allowed] = [
  'easegress.ingress.kubernetes.io/filters',
  'nginx.ingress.kubernetes.io/whitelist-source-range',
];
const edge = { kind: 'Gateway', name: 'edge' };
const replacement = rawObject('Pipeline', 'replacement', {});

it.each([
  ...[
    'HTTPServer',
    'Ingress',
    'HTTPRoute',
    'GRPCRoute',
    'TLSRoute',
    'KnativeIngress',
    'FunctionSpec',
    'Gateway',
    'Pipeline',
    'Filter',
    'GlobalFilter',
    'BackendTLSPolicy',
    'SecurityPolicy.gateway.envoyproxy.io',
  ].map((kind) => [kind, true] as const),
  ...['Secret', 'Consumer', 'ReferenceGrant', 'EndpointSlice', 'Service'].map((kind) => [kind, false] as const),
])('the deletion of a %s waits: %s', (kind, waits) => {
  const old = objectOf(kind);
  const { hold, put, remove, serves } = orderOf(old);
  hold(replacement);
  remove(old);
  expect(serves(old)).toBe(waits);
  put(replacement);
  expect(serves(old)).toBe(false);
});

it.each([
  ['drops a host', true, ...edit('HTTPRoute', { hostnames: ['a', 'b'] }, { hostnames: ['a'] })],
  [
    'moves a path to another host',
    true,
    ...edit('Ingress', { rules: [rule('a', '/x'), rule('b')] }, { rules: [rule('a'), rule('b', '/x')] }),
  ],
  [
    'narrows a target',
    true,
    ...edit('GlobalFilter', { targetRefs: [edge] }, { targetRefs: [{ ...edge, sectionName: 'a' }] }),
  ],
  [
    'moves a function to another path',
    true,
    ...edit('FunctionSpec', { route: { path: '/a' } }, { route: { path: '/b' } }),
  ],
  ['hides a function', false, ...edit('FunctionSpec', { route: {} }, { route: { visibility: 'none' } })],
  ['drops a filter', true, ...edit('GlobalFilter', { beforePipeline: users('a') }, {})],
  [
    'drops a filter from one of two rules',
    true,
    ...edit('HTTPRoute', { rules: [attached, attached] }, { rules: [attached, {}] }),
  ],
  ['names another GlobalFilter', true, ...edit('HTTPServer', { globalFilter: 'a' }, { globalFilter: 'b' })],
  ['leads to another Pipeline', true, ...edit('HTTPRoute', backend('Pipeline', 'a'), backend('Pipeline', 'b'))],
  ['attaches another Pipeline', true, annotated({ [filters]: 'Pipeline/a' }), annotated({ [filters]: 'Pipeline/b' })],
  ['drops a list of addresses', true, annotated({ [allowed]: '10.0.0.1' }), annotated({})],
  [
    'drops a snippet',
    true,
    annotated({ 'nginx.ingress.kubernetes.io/configuration-snippet': 'deny all;' }),
    annotated({}),
  ],
  ['withdraws an address', false, annotated({ [allowed]: '10.0.0.1,10.0.0.2' }), annotated({ [allowed]: '10.0.0.1' })],
  ['withdraws a password', false, ...edit('Pipeline', users('a b'), users('a'))],
  [
    'attaches a further Filter',
    false,
    annotated({ [filters]: 'Pipeline/a' }),
    annotated({ [filters]: 'Filter/b, Pipeline/a' }),
  ],
  ['adds a path', false, ...edit('Ingress', { rules: [rule('a', '/x')] }, { rules: [rule('a', '/y', '/x')] })],
  ['leads to another Service', false, ...edit('HTTPRoute', backend('Service', 'a'), backend('Service', 'b'))],
] as const)('an edit that %s waits: %s', (_, waits, before, after) => {
  const { hold, put, serves } = orderOf(before);
  hold(replacement);
  put(after);
  expect(serves(before)).toBe(waits);
  put(replacement);
  expect(serves(after)).toBe(true);
});

const classFilter = objectOf('GlobalFilter', { targetRefs: [{ kind: 'IngressClass', name: 'ours' }] }, 'system');
const gatewayFilter = objectOf('GlobalFilter', { targetRefs: [edge] }, 'infra');
const ingress = objectOf('Ingress', { ingressClassName: 'ours' });

it.each([
  ['the filter of its class', true, classFilter, ingress],
  [
    'the filter of its Gateway',
    true,
    gatewayFilter,
    objectOf('HTTPRoute', { parentRefs: [{ name: 'edge', namespace: 'infra' }] }),
  ],
  ['a route that it covers', true, ingress, classFilter],
  ['the filter of another class', false, classFilter, objectOf('Ingress', { ingressClassName: 'other' })],
  ['the filter of another Gateway', false, gatewayFilter, objectOf('HTTPRoute', { parentRefs: [{ name: 'edge' }] })],
  ['a tenant that may not target its class', false, { ...classFilter, namespace: 'tenant' }, ingress],
  ['a Pipeline', false, replacement, classFilter],
])('across namespaces, a removal waits for %s: %s', (_, waits, waiting, old) => {
  const { hold, remove, serves } = orderOf(old);
  hold(waiting);
  remove(old);
  expect(serves(old)).toBe(waits);
});

it('a GlobalFilter outlasts the waiting deletion of its route, but a tenant cannot keep it for ever', () => {
  const { hold, remove, serves, clock } = orderOf(ingress, classFilter);
  hold(replacement);
  remove(ingress);
  remove(classFilter);
  clock.advance(30_000);
  expect(serves(classFilter)).toBe(true);
  clock.advance(200);
  expect(serves(classFilter)).toBe(false);
});

it('a removal does not wait for later changes', () => {
  const { hold, put, remove, serves } = orderOf(ingress);
  hold(replacement);
  remove(ingress);
  hold(objectOf('Pipeline'));
  put(replacement);
  expect(serves(ingress)).toBe(false);
});

it('a removal waits for a replacement that a list reports after it', () => {
  const { order, hold, served, serves } = orderOf(ingress);
  order.submit(keyOf(ingress), null, () => served.clear());
  hold(replacement);
  expect(serves(ingress)).toBe(true);
});

it('serves a login at every moment if the cluster always has one, and ends with the state of the cluster', async () => {
  const step = fc.record({
    name: fc.constantFrom('a', 'b', 'c'),
    action: fc.constantFrom('target', 'target', 'untarget', 'delete', 'settle'),
    waits: fc.boolean(),
  });
  const hasLogin = (all: Iterable<RawObject>) => [...all].some(({ spec }) => 'targetRefs' in spec);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 30 }), (steps) => {
      const first = { ...classFilter, name: 'a' };
      const { order, hold, put, remove, served } = orderOf(first);
      const cluster = new Map([[keyOf(first), first]]);
      for (const { name, action, waits } of steps) {
        const object = { ...classFilter, name, ...(action === 'untarget' && { spec: {} }) };
        const stored = cluster.get(keyOf(object));
        const isAllowed = action === 'target' || hasLogin([...cluster.values()].filter((other) => other !== stored));
        if (action === 'settle' || !isAllowed) {
          if (stored !== undefined) put({ ...stored });
        } else if (action === 'delete') {
          if (cluster.delete(keyOf(object))) remove(object);
        } else {
          cluster.set(keyOf(object), object);
          (waits ? hold : put)(object);
        }
        expect(hasLogin(served.values())).toBe(true);
      }
      for (const object of cluster.values()) put(object);
      expect({ served, pending: order.size }).toEqual({ served: cluster, pending: 0 });
    }),
    { numRuns: 300 },
  );
});

const ingressTo = (name: string, path: string, annotations = {}) => ({
  ...objectOf('Ingress', { rules: [{ http: { paths: [{ path, backend: { service: { name } } }] } }] }),
  annotations,
});
const routeTo = (name: string, host: string, more = {}) =>
  objectOf('HTTPRoute', { hostnames: [host], rules: [{ backendRefs: [{ name }], ...more }] });

it.each([
  ['an Ingress', true, replacement, ingressTo('one', '/a'), ingressTo('two', '/b')],
  ['an HTTPRoute', true, replacement, routeTo('one', 'a'), routeTo('two', 'b')],
  ['a route to other Services', false, replacement, routeTo('three', 'a'), routeTo('two', 'b')],
  [
    'a protected Ingress',
    false,
    replacement,
    ingressTo('one', '/a', { [filters]: 'Filter/a' }),
    ingressTo('two', '/a'),
  ],
  ['a protected HTTPRoute', false, replacement, routeTo('one', 'a', attached), routeTo('two', 'a')],
  ['an Ingress whose GlobalFilter waits', false, classFilter, ingressTo('one', '/a'), ingressTo('two', '/b')],
])('the deletion of a Service applies the waiting edit of %s: %s', (_, applies, waiting, ...[before, after]) => {
  const { hold, put, remove, serves } = orderOf(before, objectOf('Service'));
  hold(waiting);
  put(after);
  expect(serves(before)).toBe(true);
  remove(objectOf('Service'));
  expect(serves(after)).toBe(applies);
});

it('a new route does not overtake the edit that moves a GlobalFilter to its Gateway', () => {
  const routeOn = (name: string) =>
    rawObject('HTTPRoute', name, { hostnames: [name], parentRefs: [{ name, namespace: 'infra' }] });
  const [onNew, onFormer, slow] = [routeOn('new'), routeOn('edge'), objectOf('Pipeline', {}, 'infra')];
  const { hold, put, serves } = orderOf(gatewayFilter);
  hold(slow);
  hold(replacement);
  put({ ...gatewayFilter, spec: { targetRefs: [{ kind: 'Gateway', name: 'new' }] } });
  [onNew, onFormer, onNew].forEach(put);
  expect([gatewayFilter, onNew, onFormer].map(serves)).toEqual([true, false, true]);
  put(slow);
  expect([gatewayFilter, onNew].map(serves)).toEqual([false, true]);
});

const [open, guarded] = [{ filters: [{ name: 'adapt', kind: 'RequestAdaptor' }] }, users('a')];
const pipelineEdit = edit('Pipeline', open, guarded);
const filterEdit = edit('Filter', { kind: 'RequestAdaptor' }, { kind: 'Validator' });
const usesFilter = { filters: [{ name: 'shared', filterRef: { name: 'one' } }] };
const attaching = { [filters]: 'Filter/other, Pipeline/one' };
const attachingRoute = ingressTo('app', '/a', attaching);
const classFilterWith = (beforePipeline: Spec) => ({ ...classFilter, spec: { ...classFilter.spec, beforePipeline } });
const inSystem = (object: RawObject) => ({ ...object, namespace: 'system' });
const server = objectOf('HTTPServer', { rules: [{ paths: [{ backend: 'one' }] }] });
const foreignRoute = objectOf(
  'HTTPRoute',
  { rules: [{ backendRefs: [{ kind: 'Pipeline', name: 'one', namespace: 'default' }] }] },
  'shop',
);
const hostEdit = [routeTo('app', 'a', attached), routeTo('app', 'b', attached)];

it.each<[string, boolean, readonly RawObject[], RawObject, ...RawObject[]]>([
  ['a new route to the Pipeline', true, pipelineEdit, server],
  ['a new route to the deleted Pipeline', true, [pipelineEdit[0]], server],
  ['a route from another namespace', true, pipelineEdit, foreignRoute],
  ['another Service behind the Pipeline', true, pipelineEdit, ingressTo('vault', '/a', attaching), attachingRoute],
  ['a new Pipeline with the Filter', true, filterEdit, objectOf('Pipeline', usesFilter)],
  ['a route under the GlobalFilter', true, [open, guarded].map(classFilterWith), ingress],
  [
    'a route under a GlobalFilter with the Filter',
    true,
    filterEdit.map(inSystem),
    ingress,
    classFilterWith(usesFilter),
  ],
  ['an open route on the new host of a protected route', true, hostEdit, { ...routeTo('app', 'b'), name: 'open' }],
  ['a default backend', true, hostEdit, objectOf('Ingress', { defaultBackend: {} })],
  ['a route on another host', false, hostEdit, { ...routeTo('app', 'c'), name: 'open' }],
  ['a route without the Pipeline', false, pipelineEdit, ingressTo('app', '/a')],
  [
    'a further protection',
    false,
    pipelineEdit,
    ingressTo('app', '/a', { ...attaching, [allowed]: '::1' }),
    attachingRoute,
  ],
])('%s stays behind a waiting removal: %s', (_, waits, ...[[before = replacement, after], later, ...others]) => {
  const slow = { ...replacement, namespace: before.namespace };
  const { hold, put, remove, serves } = orderOf(before, ...others);
  hold(slow);
  if (after === undefined) remove(before);
  else put(after);
  put(later);
  expect([before, later].map(serves)).toEqual([true, !waits]);
  put(slow);
  expect([before, later].map(serves)).toEqual([false, true]);
});

it('serves no path with a Pipeline that was replaced before the path was added', async () => {
  const action = fc.constantFrom('replace', 'replace slowly', 'add path', 'hold', 'settle');
  await fc.assert(
    fc.property(fc.array(fc.tuple(action, fc.constantFrom('a', 'b')), { minLength: 10, maxLength: 30 }), (steps) => {
      let pipeline = objectOf('Pipeline', open);
      const { order, hold, put, serves } = orderOf(pipeline);
      const versions = [pipeline];
      const routes: { route: RawObject; oldestVersion: number }[] = [];
      for (const [index, [step, name]] of steps.entries()) {
        if (step.startsWith('replace')) {
          pipeline = objectOf('Pipeline', { filters: [{ name: `filter-${index}` }] });
          if (step === 'replace') versions.push(pipeline);
          (step === 'replace' ? put : hold)(pipeline);
        } else if (step === 'add path') {
          const paths = Array.from({ length: index + 1 }, (_, path) => `/${path}`);
          const route = { ...annotated(attaching), name, spec: { rules: [rule(name, ...paths)] } };
          routes.push({ route, oldestVersion: versions.length - 1 });
          put(route);
        } else (step === 'hold' ? hold : put)({ ...replacement, name });
        expect(
          routes.filter(({ route, oldestVersion }) => serves(route) && versions.findIndex(serves) < oldestVersion),
        ).toEqual([]);
      }
      [pipeline, { ...replacement, name: 'a' }, { ...replacement, name: 'b' }].forEach(put);
      expect(order.size).toBe(0);
    }),
    { numRuns: 300 },
  );
});
