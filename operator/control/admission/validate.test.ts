import { describe, expect, it } from 'vitest';
import { maxRules } from '#operator/resources/http-server/http-server.ts';
import { type RawObject, keyOf } from '#operator/resources/object.ts';
import { functionsOfFiles } from '#operator/features/functions/compile/options.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { objectsFromYaml, rawObject } from '#test/support/fixtures/objects.ts';
import { errorsOf } from './edit-validator.ts';
import { validateAdmission, type ValidationDeps } from './validate.ts';
import type { AdmissionRequest, Verdict } from './review.ts';
import { createCompiler, type TestOptions, optionsOf } from '#test/support/extensions.ts';

const known = objectsFromYaml(`
kind: Pipeline
name: hello
filters: [{ name: m, kind: Mock, rules: [] }]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: ours }
spec: { controller: megaease.com/ingress-controller }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: theirs }
spec: { controller: example.com/other }
`);

function depsOf(objects: readonly RawObject[], compiler: TestOptions = { portMode: 'files' }): ValidationDeps {
  const compiled = createCompiler(compiler);
  compiled.update(objects.map((object) => ({ type: 'upsert', object })));
  const table = new Map(objects.map((object) => [keyOf(object), object]));
  return {
    find: (key) => table.get(key),
    compiler: optionsOf({ ingress: { ...ingressOfFiles, classByName: false }, ...compiler }),
    compiled,
    mayRevealNames: true,
  };
}

type Spec = Readonly<Record<string, unknown>>;

function objectOf(kind: string, spec: Spec, more: Spec = {}): Spec {
  const own = kind !== 'Ingress';
  const apiVersion = own ? 'easegress.megaease.com/v1alpha1' : 'networking.k8s.io/v1';
  return { apiVersion, kind, metadata: { name: 'web', namespace: 'team', ...more }, spec };
}

function ask(request: Partial<AdmissionRequest>, deps = depsOf(known)): Verdict {
  const { object, oldObject } = request;
  const declared = object ?? oldObject;
  const [group = '', version = ''] = String(declared?.['apiVersion']).split('/');
  const kind = { group, version, kind: String(declared?.['kind']) };
  const operation = request.oldObject === undefined ? 'CREATE' : 'UPDATE';
  return validateAdmission(
    { uid: 'u', kind, subResource: '', operation, name: 'web', namespace: 'team', ...request },
    deps,
  );
}

const server = (spec: Spec, more: Spec = {}): Spec => objectOf('HTTPServer', { port: 80, ...spec }, more);
const misspelt = server({ ruels: [] });

describe('an object of one of our kinds', () => {
  it('is denied with all its errors, each naming the object, field, value and remedy', () => {
    const { errors } = ask({
      object: server({ port: 70_000, ruels: [], accesLogFormat: '', keepAliveTimeout: 'long' }),
    });
    expect(errors).toEqual([
      {
        field: 'spec.ruels',
        reason: 'UnknownProtectingField',
        message:
          'HTTPServer team/web: there is no field `ruels` here, and a similar one restricts access; did you mean `rules`?',
      },
      {
        field: 'spec.accesLogFormat',
        reason: 'UnknownField',
        message:
          'HTTPServer team/web: there is no field `accesLogFormat` here, so it has no effect; did you mean `accessLogFormat`?',
      },
      {
        field: 'spec.port',
        reason: 'InvalidField',
        message: 'HTTPServer team/web: `port` is 70000; expected a whole number from 0 to 65535',
      },
      {
        field: 'spec.keepAliveTimeout',
        reason: 'InvalidField',
        message:
          'HTTPServer team/web: `keepAliveTimeout` is "long"; expected a duration such as `500ms`, `30s` or `1m30s`',
      },
    ]);
  });

  it.each<[string, Spec, string]>([
    ['in a filter', objectOf('Filter', { kind: 'Mock', ruels: [] }), 'did you mean `rules`?'],
    [
      'in a filter of a pipeline',
      objectOf('Pipeline', { filters: [{ name: 'm', kind: 'Moc' }] }),
      'did you mean `Mock`?',
    ],
    ['beside its spec', { ...server({}), ipFilter: {} }, 'put `ipFilter` below `spec`'],
    ['beside its spec, that protects nothing', { ...server({}), rules: [] }, 'put `rules` below `spec`'],
  ])('is denied for a misspelt field %s', (_, object, remedy) => {
    const { errors } = ask({ object });
    expect(errors.map(({ message }) => message).join('\n')).toContain(remedy);
  });

  it('is admitted with warnings about valid but suspicious settings', () => {
    const proxy = { name: 'p', kind: 'Proxy', pools: [{ service: { name: 'shop', port: 80 } }] };
    const filters = [proxy, { name: 'r', filterRef: { name: 'limit' } }];
    expect(ask({ object: objectOf('Pipeline', { filters }) })).toEqual({
      errors: [],
      warnings: [
        'spec.filters[0].pools[0].service.name: Service team/shop does not exist yet; the pipeline answers 503 until it does',
        'spec.filters[1].filterRef.name: Filter team/limit does not exist yet; the pipeline answers 503 until it does',
      ],
    });
  });

  it('gets one warning for each Pipeline that does not exist yet', () => {
    const rules = [{ paths: ['hello', 'helo', 'helo'].map((backend, index) => ({ path: `/${index}`, backend })) }];
    const pipeline = { ...known[0], namespace: 'team' } as RawObject;
    expect(ask({ object: server({ globalFilter: 'g', rules }) }, depsOf([pipeline])).warnings).toEqual([
      'spec.globalFilter: GlobalFilter team/g does not exist yet; all paths answer 503 until it does',
      'spec.rules[0].paths[1].backend: Pipeline team/helo does not exist yet; its paths answer 503 until it does',
    ]);
  });

  it('is validated under its `generateName` if it has no name yet', () => {
    const object = { ...misspelt, metadata: { generateName: 'web-' } };
    expect(ask({ object, name: '' }).errors[0]?.message).toContain('HTTPServer team/web-: ');
  });

  it('is ignored if it names another class', () => {
    expect(ask({ object: server({ className: 'other', ruels: [] }) })).toEqual({ errors: [], warnings: [] });
  });
});

describe('an update', () => {
  const object = misspelt;

  it('is not validated if only metadata or status changed', () => {
    const labelled = { ...object, metadata: { name: 'web', labels: { a: 'b' } }, status: { conditions: [] } };
    expect(ask({ object: labelled, oldObject: object })).toEqual({ errors: [], warnings: [] });
  });

  it('is admitted with warnings about errors that the object already had', () => {
    const edited = server({ ruels: [], maxConnections: 5 });
    const { errors, warnings } = ask({ object: edited, oldObject: object });
    expect(errors).toEqual([]);
    expect(warnings[0]).toContain('there is no field `ruels` here');
  });

  it('is denied only for the new error', () => {
    const { errors } = ask({ object: server({ ruels: [], hotss: [] }), oldObject: object });
    expect(errors.map(({ field }) => field)).toEqual(['spec.hotss']);
  });

  const path = { pathPrefix: '/', backend: 'hello' };
  const blockIPs = Array.from({ length: 10_001 }, (_, n) => `10.1.${n >> 8}.${n & 255}`);

  it.each<[string, Spec, string]>([
    [
      'a rule too many',
      { rules: Array.from({ length: maxRules + 1 }, (_, n) => ({ host: `h${n}.test`, paths: [path] })) },
      'spec.rules',
    ],
    ['10,001 blocked addresses', { rules: [{ paths: [path] }], ipFilter: { blockIPs } }, 'spec.ipFilter.blockIPs'],
    ['a misspelt protection', { rules: [{ paths: [path] }], ipFliter: {} }, 'spec.ipFliter'],
  ])('is denied if it would close a route that is being served: %s', (_, spec, field) => {
    const { errors } = ask({ object: server(spec), oldObject: server({ rules: [{ paths: [path] }] }) });
    expect(errors.map((error) => error.field)).toEqual([field]);
  });

  it('recognizes an existing error that has moved, and counts its occurrences', () => {
    const wrong = { paths: [{ pathRegexp: '(', backend: 'x' }] };
    const oldObject = server({ rules: [wrong] });
    const moved = server({ rules: [{ paths: [] }, wrong] });
    expect(ask({ object: moved, oldObject }).errors).toEqual([]);
    expect(ask({ object: server({ rules: [wrong, wrong] }), oldObject }).errors).toHaveLength(1);
  });
});

describe('validation', () => {
  it.each<[string, Partial<AdmissionRequest>]>([
    ['on DELETE', { operation: 'DELETE', object: null, oldObject: misspelt }],
    ['of a subresource', { object: misspelt, subResource: 'status' }],
    ['of a version that we do not know', { object: { ...misspelt, apiVersion: 'easegress.megaease.com/v2' } }],
    ['of a kind of somebody else', { object: { apiVersion: 'v1', kind: 'Service', metadata: {}, spec: { ports: 1 } } }],
    [
      'without an object',
      { object: null, kind: { group: 'easegress.megaease.com', version: 'v1alpha1', kind: 'Filter' } },
    ],
  ])('skips the review %s', (_, request) => {
    expect(ask(request)).toEqual({ errors: [], warnings: [] });
  });
});

describe('an Ingress', () => {
  const path = { path: '/', pathType: 'Prefix', backend: { service: { name: 'shop', port: { number: 80 } } } };
  const spec = { ingressClassName: 'ours', rules: [{ host: 'a.test', http: { paths: [path] } }] };
  const annotations = { 'higress.io/rewrite-target': '/' };

  it('is admitted in our class, with warnings about foreign annotations and missing Services', () => {
    const { errors, warnings } = ask({ object: objectOf('Ingress', spec, { annotations }) });
    expect(errors).toEqual([]);
    expect(warnings).toEqual([
      expect.stringContaining('higress.io/rewrite-target') as string,
      expect.stringContaining('Service team/shop does not exist yet') as string,
    ]);
  });

  it('is validated again when its annotations change, because they affect what is served', () => {
    const oldObject = objectOf('Ingress', spec);
    const object = objectOf('Ingress', spec, { annotations });
    expect(ask({ object, oldObject }).warnings).toHaveLength(2);
    expect(ask({ object: objectOf('Ingress', spec, { labels: { a: 'b' } }), oldObject }).warnings).toEqual([]);
  });

  it.each<[string, Spec, Spec]>([
    ['of another controller', { ...spec, ingressClassName: 'theirs' }, {}],
    ['of a class that is not there', { ...spec, ingressClassName: 'gone' }, {}],
    ['of no class', { rules: spec.rules }, {}],
    ['of another class by annotation', { rules: spec.rules }, { 'kubernetes.io/ingress.class': 'nginx' }],
  ])('%s is ignored', (_, theirs, more) => {
    const object = objectOf('Ingress', theirs, { annotations: { ...annotations, ...more } });
    expect(ask({ object })).toEqual({ errors: [], warnings: [] });
  });

  it('is never denied in the class of ingress-nginx, and only gets warnings about its faults', () => {
    const ingress = { ...ingressOfFiles, nginx: { ...ingressOfFiles.nginx, className: 'theirs' } };
    const keys = {
      'nginx.ingress.kubernetes.io/enable-owasp-core-rules': 'true',
      'nginx.ingress.kubernetes.io/app-root': '/a',
    };
    const object = objectOf('Ingress', { ...spec, ingressClassName: 'theirs' }, { annotations: keys });
    const verdict = ask(
      { object },
      { ...depsOf(known), mayRevealNames: false, compiler: optionsOf({ portMode: 'files', ingress }) },
    );
    expect(verdict).toEqual({
      errors: [],
      warnings: [expect.stringMatching(/^easegress: enable-owasp-core-rules: .*ForeignProtection/)],
    });
  });

  it('can also select our class with the legacy annotation', () => {
    const legacy = { 'kubernetes.io/ingress.class': 'easegress' };
    expect(ask({ object: objectOf('Ingress', { rules: spec.rules }, { annotations: legacy }) }).warnings).toHaveLength(
      1,
    );
  });
});

describe('an oversized object', () => {
  const wide = Object.fromEntries(Array.from({ length: 120_000 }, (_, i) => [`k${i}`, 1]));

  it('is denied with one message, but only gets a warning if it is an Ingress or was already oversized', () => {
    const message = 'HTTPServer team/web: the object has more than 100000 values; split it into several objects';
    expect(ask({ object: server(wide) })).toEqual({
      errors: [{ field: '', message, reason: 'InvalidField' }],
      warnings: [],
    });
    expect(ask({ object: server(wide), oldObject: server(wide, { labels: {} }) })).toEqual({
      errors: [],
      warnings: [message],
    });
    const ingress = objectOf('Ingress', { ingressClassName: 'ours', rules: [wide] });
    expect(ask({ object: ingress })).toMatchObject({ errors: [], warnings: [expect.stringContaining('more than')] });
  });

  it('can be fixed step by step', () => {
    expect(ask({ object: misspelt, oldObject: server(wide) })).toEqual({ errors: [], warnings: [] });
  });

  it('is not even traversed if it belongs to another gateway', () => {
    const looked: string[] = [];
    const rules = new Proxy([], { get: (_, key) => looked.push(String(key)), ownKeys: () => [] });
    const theirs = objectOf('Ingress', { ingressClassName: 'theirs', rules });
    expect(ask({ object: theirs })).toEqual({ errors: [], warnings: [] });
    expect(looked).toEqual([]);
  });
});

it('warns about hosts of other namespaces only if the caller may see names', () => {
  const old = rawObject('HTTPServer', 'old', { port: 80, rules: [{ host: 'x.test' }] }, { namespace: 'other' });
  const deps = depsOf([old], { portMode: 'files', tenancy: 'strict' });
  const object = server({ rules: [{ host: 'b.test' }, { host: 'x.test' }] });
  expect(ask({ object }, deps)).toEqual({
    errors: [],
    warnings: [
      expect.stringMatching(/^spec\.rules\[1\]\.host: x\.test belongs to namespace other.* \[HostNotGranted\]$/),
    ],
  });
  expect(ask({ object }, { ...deps, mayRevealNames: false })).toEqual({ errors: [], warnings: [] });
});

describe('an object that depends on others', () => {
  const stored = objectsFromYaml(`
{ kind: ServiceMesh, metadata: { name: shop, namespace: team }, spec: { services: [{ name: stock }] } }
---
{ kind: ServiceRegistry, metadata: { name: consul, namespace: team }, spec: { consul: { address: 'consul.test:8500' } } }
`);
  const proxy = (pool: Spec, more: Spec = {}): Spec =>
    objectOf('Pipeline', { filters: [{ name: 'proxy', kind: 'Proxy', pools: [pool] }], ...more });
  const meshed = server({ rules: [{ paths: [{ meshService: 'stock' }] }] });

  it.each([
    ['no ServiceMesh in namespace team has the service stock', meshed],
    ['stock is not in the mesh', objectOf('ServiceMesh', { services: [{ name: 'orders', calls: ['stock'] }] })],
    ['ServiceRegistry team/consul does not exist yet', proxy({ serviceRegistry: 'consul', serviceName: 'a' })],
  ])('is admitted, with only a warning while they are missing: %s', (text, object) => {
    expect(ask({ object }, depsOf(stored))).toEqual({ errors: [], warnings: [] });
    expect(ask({ object }, depsOf([]))).toEqual({ errors: [], warnings: [expect.stringContaining(text)] });
  });

  it('is denied for a mistake of its own, also one that has the name of a missing object', () => {
    const object = proxy({ service: { name: 'orders', port: 80 } }, { flow: [{ filter: 'orders' }] });
    expect(ask({ object }).errors.map(({ reason }) => reason)).toEqual(['UnknownFlowFilter']);
  });

  it('still gets warnings about missing objects if it names too many to compile', () => {
    const paths = Array.from({ length: 600 }, (_, index) => ({ path: `/${index}`, backend: `p${index}` }));
    const { errors, warnings } = ask({ object: server({ rules: [{ paths }] }) });
    expect([errors, warnings[0]]).toEqual([[], expect.stringContaining('Pipeline team/p0 does not exist yet')]);
  });

  it('gets no warning about a granted Secret that the operator has not fetched yet', () => {
    const from = [{ group: 'easegress.megaease.com', kind: 'HTTPServer', namespace: 'team' }];
    const grant = rawObject(
      'ReferenceGrant',
      'g',
      { from, to: [{ group: '', kind: 'Secret' }] },
      { namespace: 'shared' },
    );
    const object = server({ port: 443, https: true, certificateRefs: [{ name: 'tls', namespace: 'shared' }] });
    expect(ask({ object }, depsOf([grant])).warnings.join()).not.toContain('shared/tls');
  });

  it.each([
    (service: Spec) => ({
      kind: 'OIDCAdaptor',
      clientId: 'a',
      clientSecret: 'b',
      discovery: 'https://sso.test/',
      redirectURI: '/callback',
      service,
    }),
    (service: Spec) => ({ kind: 'Validator', jwt: { jwksUrl: 'https://sso.test/keys', service } }),
  ])("is not denied for a provider's Service, which another namespace may grant (%#)", (filterWith) => {
    const filter = filterWith({ name: 'keycloak', namespace: 'identity', port: 8080 });
    expect(ask({ object: objectOf('Pipeline', { filters: [{ name: 'login', ...filter }] }) }).errors).toEqual([]);
  });

  it('leaves no claim behind', () => {
    const deps = depsOf(stored);
    ask({ object: objectOf('ServiceMesh', { services: [{ name: 'orders' }] }) }, deps);
    const object = server({ rules: [{ paths: [{ meshService: 'orders' }] }] });
    expect(ask({ object }, deps).warnings).toEqual([expect.stringContaining('no ServiceMesh')]);
  });
});

describe('a function', () => {
  const inline = (code: string, more: Spec = {}): Spec =>
    objectOf('FunctionSpec', { runtime: 'inline', source: { inline: code }, ...more });
  const good = 'export default () => new Response()';

  it('is denied for a syntax error, with line and column, on updates too', () => {
    const object = inline('export default () => {\n  return 1 +;\n}');
    const cause = {
      field: 'spec.source.inline',
      reason: 'InvalidSource',
      message: 'FunctionSpec team/web: line 2, column 13: Unexpected token',
    };
    expect(ask({ object }).errors).toEqual([cause]);
    expect(ask({ object, oldObject: inline(good) }).errors).toEqual([cause]);
  });

  it('is admitted before its Secret and its Pipeline exist', () => {
    const env = [{ name: 'A', valueFrom: { secretKeyRef: { name: 'later', key: 'a' } } }];
    const { errors, warnings } = ask({ object: inline(good, { env, route: { pipelineRef: { name: 'auth' } } }) });
    expect(errors).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining('Pipeline team/auth does not exist yet')]);
  });

  it('is admitted with a warning where functions are not enabled yet', () => {
    const functions = { ...functionsOfFiles, namespaces: [] };
    const verdict = ask({ object: inline(good) }, depsOf(known, { portMode: 'files', functions }));
    expect(verdict).toEqual({ errors: [], warnings: [expect.stringContaining('`functions.namespaces`')] });
  });

  it('is not validated if it has another class', () => {
    expect(ask({ object: inline('(', { className: 'other' }) })).toEqual({ errors: [], warnings: [] });
  });
});

describe('an ineffective protection', () => {
  const stored = depsOf(
    objectsFromYaml(`
{ kind: Filter, metadata: { name: key, namespace: team }, spec: { kind: Validator, headers: { A: { values: [a] } } } }
---
{ kind: Pipeline, metadata: { name: guard, namespace: team }, spec: { filters: [{ name: k, filterRef: { name: key } }] } }
`),
  );
  const filters = [
    { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: 'http://a.test' }] }] },
    { name: 'key', filterRef: { name: 'key' } },
  ];
  const guarded = server({ rules: [{ paths: [{ backend: 'guard' }] }] });

  it.each([
    ['key never runs', objectOf('Pipeline', { filters, flow: [{ filter: 'proxy' }] })],
    ['Validator key can only refuse', objectOf('Pipeline', { filters })],
    ['Validator key can only refuse', objectOf('GlobalFilter', { afterPipeline: { filters: filters.slice(1) } })],
    ['no filter in the flow of Pipeline team/guard responds', guarded],
  ])('is admitted with one warning: %s', (text, object) => {
    expect(ask({ object }, stored)).toEqual({ errors: [], warnings: [expect.stringContaining(text)] });
  });

  it('reveals nothing about stored objects to an untrusted caller', () => {
    expect(ask({ object: guarded }, { ...stored, mayRevealNames: false })).toEqual({ errors: [], warnings: [] });
  });

  it('is denied as a new misspelt field, but does not block updates of an object that has it', () => {
    const object = server({ rules: [{ hots: 'a.test' }] });
    expect(ask({ object }).errors.map(({ reason }) => reason)).toEqual(['UnknownProtectingField']);
    const updated = server({ rules: [{ hots: 'a.test' }], keepAlive: false });
    expect(ask({ object: updated, oldObject: object })).toEqual({
      errors: [],
      warnings: [expect.stringContaining('did you mean `host`?')],
    });
  });
});

it('admits an HTTPServer with autoCert, and warns while it has no manager', () => {
  const object = server({ port: 443, https: true, autoCert: true, rules: [{ host: 'shop.example.com' }] });
  const manager = objectsFromYaml(
    '{ kind: AutoCertManager, metadata: { name: ca, namespace: team }, email: a@example.com }',
  );
  const [without, beside] = [ask({ object }), ask({ object }, depsOf(manager))];
  expect([...without.errors, ...beside.errors]).toEqual([]);
  expect(without.warnings.join()).toContain('AutoCertUnavailable');
  expect(beside.warnings.join()).not.toContain('AutoCertUnavailable');
});

const only = (filter: Spec): Spec => ({ filters: [{ name: 'it', ...filter }] });
const attachedTo = (target: Spec): Spec => ({ targetRefs: [target], beforePipeline: only({ kind: 'ConsumerAuth' }) });
const fromConfigMap = { valueFrom: { configMapKeyRef: { name: 'texts', key: 'one' } } };

it.each<[string, Spec]>([
  ['Pipeline', only({ kind: 'AIGatewayProxy' })],
  ['Pipeline', only({ kind: 'AIGatewayProxy', controller: 'other/models' })],
  ['Pipeline', only({ kind: 'ConsumerAuth', consumerSelector: { plans: ['pro'] } })],
  ['Pipeline', only({ kind: 'WAF', ruleGroup: 'strict' })],
  ['Pipeline', only({ kind: 'WAF', customRules: fromConfigMap })],
  ['Pipeline', only({ kind: 'OpenAPIValidator', document: fromConfigMap })],
  ['Consumer', { plan: 'pro', keys: [{ valueFrom: { secretKeyRef: { name: 'keys' } } }] }],
  ['GlobalFilter', attachedTo({ kind: 'Gateway', name: 'edge' })],
  ['GlobalFilter', attachedTo({ kind: 'Gateway', name: 'edge', sectionName: 'https' })],
  ['GlobalFilter', attachedTo({ kind: 'IngressClass', name: 'ours' })],
])('neither a cluster nor a folder refuses a %s that needs other objects: %j', (kind, spec) => {
  const object = objectOf(kind, spec);
  expect(ask({ object }).errors).toEqual([]);
  expect(objectsFromYaml(JSON.stringify(object)).map((one) => errorsOf(one, optionsOf()))).toEqual([[]]);
});

it('admits an Ingress whose class requires a filter, and does not call an existing filter missing', () => {
  const ingress = { ...ingressOfFiles, requiredFilters: [{ scope: '', name: 'login' }] };
  const login = rawObject('GlobalFilter', 'login', {
    targetRefs: [{ kind: 'IngressClass', name: 'ours' }],
    beforePipeline: { filters: [{ name: 'm', kind: 'Mock', rules: [] }] },
  });
  const object = objectOf('Ingress', {
    ingressClassName: 'ours',
    defaultBackend: { service: { name: 'app', port: { number: 80 } } },
  });
  const verdictWith = (...more: RawObject[]) =>
    ask({ object }, depsOf([...known, ...more], { portMode: 'files', ingress }));
  expect(verdictWith().errors).toEqual([]);
  expect(verdictWith(login)).toEqual(ask({ object }));
});
