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
  const lines: unknown[] = [];
  const log = { info: (fields: unknown) => void lines.push(fields) };
  const order: ChangeOrder = new ChangeOrder({ kinds, classNamespace: 'system', clock, log }, () => order.release());
  const submit: (...args: Parameters<ChangeOrder['submit']>) => void = (...args) => {
    order.submit(...args);
    order.release();
  };
  const put = (one: RawObject) => submit(keyOf(one), one, () => served.set(keyOf(one), one));
  const hold = (one: RawObject) => submit(keyOf(one), one, null);
  const remove = (one: RawObject) => submit(keyOf(one), null, () => served.delete(keyOf(one)));
  initial.forEach(put);
  return { order, clock, lines, served, put, hold, remove, serves: (one: RawObject) => served.get(keyOf(one)) === one };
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
const banner = { name: 'banner', kind: 'ResponseAdaptor' };
const rewriter = (step: object) => ({ filters: [{ name: 'rules', kind: 'Rewriter', steps: [{ do: [step] }] }] });
const password = { 'nginx.ingress.kubernetes.io/auth-type': 'basic' };
const withPaths = (annotations: Record<string, string>, ...paths: string[]) => ({
  ...annotated(annotations),
  spec: { rules: [rule('a', ...paths)] },
});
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
    false,
    ...edit('Ingress', { rules: [rule('a', '/x'), rule('b')] }, { rules: [rule('a'), rule('b', '/x')] }),
  ],
  [
    'narrows a target',
    false,
    ...edit('GlobalFilter', { targetRefs: [edge] }, { targetRefs: [{ ...edge, sectionName: 'a' }] }),
  ],
  [
    'moves a function to another path',
    false,
    ...edit('FunctionSpec', { route: { path: '/a' } }, { route: { path: '/b' } }),
  ],
  ['hides a function', false, ...edit('FunctionSpec', { route: {} }, { route: { visibility: 'none' } })],
  ['drops a filter', true, ...edit('GlobalFilter', { beforePipeline: users('a') }, {})],
  [
    'drops a filter from one of two rules',
    true,
    ...edit('HTTPRoute', { rules: [attached, attached] }, { rules: [attached, {}] }),
  ],
  ['drops the Pipeline of a broker', true, ...edit('MQTTProxy', { rules: [{ pipeline: 'login' }] }, {})],
  ['names another GlobalFilter', false, ...edit('HTTPServer', { globalFilter: 'a' }, { globalFilter: 'b' })],
  ['leads to another Pipeline', false, ...edit('HTTPRoute', backend('Pipeline', 'a'), backend('Pipeline', 'b'))],
  ['attaches another Pipeline', false, annotated({ [filters]: 'Pipeline/a' }), annotated({ [filters]: 'Pipeline/b' })],
  ['drops a list of addresses', true, annotated({ [allowed]: '10.0.0.1' }), annotated({})],
  [
    'drops a snippet',
    true,
    annotated({ 'nginx.ingress.kubernetes.io/configuration-snippet': 'deny all;' }),
    annotated({}),
  ],
  ['drops a password and adds a path', true, withPaths(password, '/x'), withPaths({}, '/x', '/y')],
  [
    'drops a password, and changes a list of addresses',
    true,
    annotated({ ...password, [allowed]: '10.0.0.1' }),
    annotated({ [allowed]: '0.0.0.0/0' }),
  ],
  [
    'detaches a Pipeline and adds a host',
    true,
    ...edit('HTTPRoute', { hostnames: ['a'], rules: [attached] }, { hostnames: ['a', 'b'], rules: [{}] }),
  ],
  [
    'leads to a Service instead of a Pipeline',
    true,
    ...edit('HTTPRoute', backend('Pipeline', 'a'), backend('Service', 'a')),
  ],
  ['replaces a password by a banner', true, ...edit('Pipeline', users('a'), { filters: [banner] })],
  ['replaces a password by a rewrite', true, ...edit('Pipeline', users('a'), rewriter({ path: '/new' }))],
  [
    'takes a password out of the flow',
    true,
    ...edit(
      'Pipeline',
      { filters: [...users('a').filters, banner], flow: [{ filter: 'login' }] },
      { filters: [...users('a').filters, banner], flow: [{ filter: 'banner' }] },
    ),
  ],
  ['turns a Validator into a banner', true, ...edit('Filter', { kind: 'Validator' }, { kind: 'ResponseAdaptor' })],
  ['replaces a banner by a password', false, ...edit('Pipeline', { filters: [banner] }, users('a'))],
  ['replaces a password by a refusal', false, ...edit('Pipeline', users('a'), rewriter({ respond: { status: 403 } }))],
  ['replaces a list of addresses by a password', false, annotated({ [allowed]: '10.0.0.1' }), annotated(password)],
  [
    'drops a path and withdraws an address',
    false,
    withPaths({ [allowed]: '10.0.0.1,10.0.0.2' }, '/x', '/y'),
    withPaths({ [allowed]: '10.0.0.1' }, '/x'),
  ],
  [
    'drops a banner and withdraws a password',
    false,
    ...edit('Pipeline', { filters: [...users('a b').filters, banner] }, users('a')),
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

it('logs a deletion that waits for over a second, with the object that it waits for', () => {
  const brief = objectOf('HTTPRoute');
  const { hold, put, remove, clock, lines } = orderOf(ingress, brief);
  hold(replacement);
  remove(brief);
  clock.advance(900);
  put(replacement);
  hold(objectOf('Pipeline'));
  remove(ingress);
  clock.advance(20_000);
  expect(lines).toEqual([{ object: 'Ingress default/one', reason: 'Pipeline default/one is waiting' }]);
});

it('a deletion does not stay behind an Ingress whose paths keep changing', () => {
  const leak = objectOf('HTTPRoute');
  const preview = (n: number) => ({ ...replacement, name: `preview-${n}` });
  const { hold, put, remove, serves } = orderOf(leak, withPaths({}, '/0'));
  for (const n of [1, 2]) {
    hold(preview(n));
    put(withPaths({}, `/${n}`));
    if (n === 1) remove(leak);
  }
  put(preview(1));
  expect(serves(leak)).toBe(false);
});

it('a new password only waits for its own Secret, although a later edit has dropped a path', () => {
  const last = withPaths(password, '/x');
  const { hold, put, serves } = orderOf(withPaths({}, '/x', '/y'));
  hold(replacement);
  hold(withPaths(password, '/x', '/y'));
  put(last);
  expect(serves(last)).toBe(true);
});

it.each([
  ['a protected route gives up a path', false, withPaths(password, '/x'), withPaths(password, '/y')],
  ['a protected route gains a path', true, withPaths(password, '/x'), withPaths(password, '/x', '/y')],
  ['an open route gives up a path', true, withPaths({}, '/x'), withPaths({}, '/y')],
])('the deletion of an open route keeps waiting if %s: %s', (_, waits, before, after) => {
  const catchAll = { ...withPaths({}, '/'), name: 'all' };
  const { hold, put, remove, serves } = orderOf(catchAll, before);
  hold(replacement);
  remove(catchAll);
  put(after);
  expect([catchAll, after].map(serves)).toEqual([waits, true]);
});

it.each([
  ['an open route waits for a new protected path', true, withPaths(password, '/x', '/admin'), {}],
  ['a protected route goes ahead', false, withPaths(password, '/x', '/admin'), password],
  ['an open route goes ahead of a new open path', false, withPaths({}, '/x', '/admin'), {}],
  ['an open route goes ahead if no path is new', false, withPaths(password, '/x'), {}],
])('while an edit that drops a list of addresses waits, %s', (_, waits, edited, annotations) => {
  const catchAll = { ...withPaths(annotations, '/'), name: 'all' };
  const { hold, put, serves } = orderOf(withPaths({ ...password, [allowed]: '10.0.0.1' }, '/x'));
  hold(replacement);
  put(edited);
  put(catchAll);
  expect([edited, catchAll].map(serves)).toEqual([false, !waits]);
  put(replacement);
  expect([edited, catchAll].map(serves)).toEqual([true, true]);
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
  ['an Ingress', true, replacement, ingressTo('one', '/a')],
  ['an HTTPRoute', true, replacement, routeTo('one', 'a')],
  ['a route to other Services', false, replacement, routeTo('three', 'a')],
  ['a protected Ingress', false, replacement, ingressTo('one', '/a', { [filters]: 'Filter/a' })],
  ['a protected HTTPRoute', false, replacement, routeTo('one', 'a', attached)],
  ['an Ingress whose GlobalFilter waits', false, classFilter, ingressTo('one', '/a')],
])('the deletion of a Service applies the waiting deletion of %s: %s', (_, applies, waiting, route) => {
  const { hold, remove, serves } = orderOf(route, objectOf('Service'));
  hold(waiting);
  remove(route);
  expect(serves(route)).toBe(true);
  remove(objectOf('Service'));
  expect(serves(route)).toBe(!applies);
});
