import { describe, expect, it } from 'vitest';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { type UnitContent, type UnitKind, unitKinds } from '#proxy/common/contract/units/units.ts';
import { nginxPrefix } from '#operator/dialects/ingress/nginx/annotations/catalogue.ts';
import { functionLabel, readyLabel, revisionName } from '../resources/revision.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { redactedUnit } from '#operator/resources/redacted.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { functionsOfFiles } from './options.ts';
import { redactedObject, createCompiler, type TestOptions } from '#test/support/extensions.ts';

const inline = { runtime: 'inline', source: { inline: "export default () => new Response('hi')" } };

/** A smaller `age` means an older object. */
const aged = (age: number, namespace = 'default') => ({ namespace, createdAt: `2026-01-0${age}T00:00:00Z` });

function fn(name: string, spec: object = {}, change: Partial<RawObject> = {}): RawObject {
  return rawObject('FunctionSpec', name, { ...inline, ...spec }, change);
}

function revision(number: number, ready: boolean, data: object = inline): RawObject {
  const labels = { [functionLabel]: 'a', ...(ready ? { [readyLabel]: 'true' } : {}) };
  return rawObject('ControllerRevision', revisionName('a', number), { revision: number, data }, { labels });
}

function ingress(path: string, change: Partial<RawObject>, more: object = {}): RawObject {
  const paths = [{ path, pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  return rawObject('Ingress', 'web', { rules: [{ host: 'a.io', http: { paths } }], ...more }, change);
}

const service = (name: string) =>
  rawObject('Service', name, { selector: { a: 'b' }, ports: [{ name: 'http', port: 80 }] });

function tlsSecret(...names: string[]): RawObject {
  const { certificate, key } = testAuthority('a').server(...names);
  return rawObject('Secret', 'tls', {
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': base64(certificate), 'tls.key': base64(key) },
  });
}

/** Also checks that the units are valid and complete, and that the order of arrival does not matter. */
function compiled(
  objects: readonly RawObject[],
  options: Partial<Pick<TestOptions, 'tenancy' | 'functions' | 'ingress'>> = {},
) {
  const [whole, stepwise] = [
    createCompiler({ portMode: 'files', ...options }),
    createCompiler({ portMode: 'files', ...options }),
  ];
  whole.update(objects.map((object) => ({ type: 'upsert', object }) as const));
  for (const object of objects.toReversed()) stepwise.update([{ type: 'upsert', object }]);
  const units = whole.units();
  expect(stepwise.units()).toEqual(units);
  expect(stepwise.diagnostics()).toEqual(whole.diagnostics());
  for (const { unit } of units.values()) {
    unitKinds[unit.kind].content.parse(unit.content);
    expect(unitReferences(unit).filter((name) => !units.has(name))).toEqual([]);
  }
  const content = <K extends UnitKind>(kind: K, name: string) =>
    units.get(`${kind}/${name}`)?.unit.content as UnitContent<K> | undefined;
  const found = (key: string) => whole.diagnostics().get(key) ?? [];
  return {
    units,
    content,
    names: (kind: UnitKind) => [...units.keys()].filter((name) => name.startsWith(`${kind}/`)).toSorted(),
    codes: (name: string, kind = 'FunctionSpec', namespace = 'default') =>
      found(`${kind}/${namespace}/${name}`).map(({ code }) => code),
    messages: (name: string, kind = 'FunctionSpec') => found(`${kind}/default/${name}`).map(({ message }) => message),
    paths: (name: string, host = '*') => content('rule', `FunctionSpec/default/${name}/${host}`)?.paths ?? [],
    call: () => content('pipeline', 'FunctionSpec/default/a')?.filters.at(-1)?.spec,
  };
}

const inCluster = {
  ...functionsOfFiles,
  namespaces: ['default'],
  runtimes: ['inline', 'container', 'knative'],
} as const;

describe('the route of a function', () => {
  it("is /fn/<namespace>/<name> on any host, or the function's name in a header", () => {
    const { paths, codes, names } = compiled([fn('a')]);
    expect(codes('a')).toEqual([]);
    expect(names('listener')).toEqual(['listener/default/*:8080']);
    expect(paths('a')).toMatchObject([
      { pathPrefix: '/fn/default/a', rewriteTarget: '/', pipeline: 'pipeline/FunctionSpec/default/a' },
      { pathPrefix: '', headers: [{ key: 'X-FaaS-Func-Name', values: ['default/a', 'a'] }] },
    ]);
  });

  it('goes to the older of two functions, and the newer one reports the conflict', () => {
    const route = { hosts: ['A.io'], path: '/x' };
    const { paths, codes, messages } = compiled([fn('a', { route }, aged(2)), fn('b', { route }, aged(1))]);
    expect([codes('a'), codes('b')]).toEqual([['RouteConflict'], []]);
    expect(messages('a')[0]).toContain('FunctionSpec default/b also has /x of a.io');
    expect(paths('a', 'a.io').map(({ pathPrefix }) => pathPrefix)).toEqual(['']);
  });

  it('can be shared by functions with different methods', () => {
    const using = (...methods: string[]) => ({ route: { path: '/x', methods } });
    const { paths, codes } = compiled([
      fn('a', using('GET'), aged(1)),
      fn('b', using('GET', 'PUT'), aged(2)),
      fn('c', using(), aged(3)),
      fn('d', using('POST'), aged(4)),
    ]);
    expect(['a', 'b', 'c', 'd'].map((name) => codes(name).join())).toEqual(['', 'RouteConflict', '', 'RouteConflict']);
    expect(paths('b')[0]?.methods).toEqual(['PUT']);
  });

  it('competes with Ingresses by age', () => {
    const route = { hosts: ['a.io'], path: '/x' };
    expect(compiled([fn('a', { route }, aged(2)), ingress('/x', aged(1))]).codes('a')).toEqual(['RouteConflict']);
    const { messages } = compiled([fn('a', { route }, aged(1)), ingress('/x', aged(2))]);
    expect(messages('web', 'Ingress')[0]).toContain('FunctionSpec default/a also has Prefix /x of a.io');
  });

  it("is in no conflict with a guest's certificate for its host", () => {
    const guest = ingress('/y', aged(2, 'guest'), { tls: [{ hosts: ['a.io'], secretName: 'tls' }] });
    const secret = { ...tlsSecret('a.io'), namespace: 'guest' };
    const { codes } = compiled([fn('a', { route: { hosts: ['a.io'], path: '/x' } }, aged(1)), guest, secret]);
    expect(codes('a')).toEqual(['NotRedirected']);
  });

  it('is lost to an HTTPServer with its host, unless it needs no route', () => {
    const web = rawObject('HTTPServer', 'web', { port: 8080, rules: [{ paths: [{ backend: 'p' }] }] });
    expect(compiled([fn('a'), web]).codes('a')).toEqual(['RouteConflict']);
    const { codes, names } = compiled([fn('a', { route: { visibility: 'none' } }), web]);
    expect([codes('a'), names('rule').filter((name) => name.includes('FunctionSpec'))]).toEqual([[], []]);
  });

  it('uses the certificate of an Ingress with its host, and is redirected like it', () => {
    const secured = ingress('/', aged(1), { tls: [{ hosts: ['a.io'], secretName: 'tls' }] });
    const { content } = compiled([
      fn('a', { route: { hosts: ['a.io'], path: '/x' } }, aged(2)),
      secured,
      tlsSecret('a.io'),
    ]);
    expect(content('owner', 'Ingress/https/a.io')?.rules).toContain('rule/FunctionSpec/default/a/a.io');
    expect(content('owner', 'Ingress/http/a.io')?.rules).toContain('rule/FunctionSpec/default/a/a.io/redirect');
  });

  it('can bring its own certificate, which also covers the hosts of its tags', () => {
    const spec = {
      route: { hosts: ['x.a.io'], tls: { secretName: 'tls' } },
      traffic: [{ latest: true, percent: 100, tag: 'v1' }],
    };
    const { content, codes, paths } = compiled([fn('a', spec), tlsSecret('*.a.io')]);
    expect(codes('a')).toEqual([]);
    expect(content('certificate', 'default/tls/tls')?.names).toEqual(['v1-x.a.io', 'x.a.io']);
    expect(paths('a', 'v1-x.a.io')[0]?.setHeaders).toEqual({ 'Knative-Serving-Tag': 'v1' });
  });

  it('is not served on the host of another tenant', () => {
    const objects = [fn('a', { route: { hosts: ['a.io'], path: '/x' } }, aged(2)), ingress('/', aged(1, 'shop'))];
    const { codes, names } = compiled(objects, { tenancy: 'strict' });
    expect(codes('a')).toEqual(['HostNotGranted']);
    expect(names('rule')).toEqual(['rule/Ingress/shop/web/a.io']);
  });

  it('holds its host against younger tenants', () => {
    const objects = [fn('a', { route: { hosts: ['a.io'] } }, aged(1)), ingress('/x', aged(2, 'shop'))];
    expect(compiled(objects, { tenancy: 'strict' }).codes('web', 'Ingress', 'shop')).toEqual(['HostNotGranted']);
  });

  it('answers 503 on a host that an Ingress protects as a whole', () => {
    const guarded = ingress('/', { ...aged(1), annotations: { [`${nginxPrefix}auth-tls-secret`]: 'default/ca' } });
    const { codes, paths } = compiled([fn('a', { route: { hosts: ['a.io'], path: '/x' } }, aged(2)), guarded]);
    expect(codes('a')).toEqual(['ForeignProtection']);
    expect(paths('a', 'a.io').map(({ pipeline }) => pipeline)).toEqual([null, null]);
  });

  it('is only on the private port with `visibility: cluster`, and nowhere without that port', () => {
    const hidden = [fn('a', { route: { visibility: 'cluster' } })];
    expect(compiled(hidden, { ingress: { ...ingressOfFiles, private: 8081 } }).names('owner')).toEqual([
      'owner/Ingress/private/*',
    ]);
    expect(compiled(hidden).names('owner')).toEqual([]);
    expect(compiled(hidden).codes('a')).toEqual(['PortNotExposed']);
  });

  it.each([
    [{}, []],
    [{ address: '192.0.2.1' }, []],
    [{ address: '127.0.0.1' }, ['owner/Ingress/private/*']],
  ])('shares the private port of a folder with an HTTPServer only on loopback: %j', (address, owners) => {
    const server = rawObject('HTTPServer', 'web', { port: 8081, ...address, rules: [{ host: 'b.io', paths: [] }] });
    const { names, codes } = compiled([fn('a', { route: { visibility: 'cluster' } }), server], {
      ingress: { ...ingressOfFiles, private: 8081 },
    });
    expect(names('owner').filter((name) => name.includes('private'))).toEqual(owners);
    expect(codes('a')).toEqual(owners.length === 0 ? ['PortSettingConflict'] : []);
  });

  it.each([
    [{ path: '/api' }, 1],
    [{ path: '/', stripPrefix: false }, 1],
    [{ path: '/api', stripPrefix: false }, 0],
    [{ path: '/hook', pathType: 'Exact' }, 0],
  ])('is only selected by name if its route exposes all paths of the function: %j', (route, count) => {
    const paths = compiled([fn('a', { route })]).paths('a');
    expect(paths.filter(({ headers }) => headers.length > 0)).toHaveLength(count);
  });

  it('runs `pipelineRef` before `requestAdaptor` and the call', () => {
    const before = rawObject('Pipeline', 'auth', {
      filters: [{ name: 'function', kind: 'Validator', headers: { 'X-Key': { values: ['k'] } } }],
    });
    const route = { pipelineRef: { name: 'auth' }, requestAdaptor: { path: { replace: '/x' } } };
    const pipeline = compiled([fn('a', { route }), before]).content('pipeline', 'FunctionSpec/default/a');
    expect(pipeline?.flow.map(({ filter }) => filter)).toEqual(['function', 'adaptor', 'function-2']);
    expect(pipeline?.filters.map(({ kind }) => kind)).toEqual(['Validator', 'RequestAdaptor', 'Function']);
  });

  it.each([
    [['PipelineInvalid'], [{ filter: 'key', jumpIf: { invalid: 'deny' } }, { filter: 'END' }, { filter: 'deny' }]],
    [['PipelineInvalid'], [{ filter: 'key', jumpIf: { invalid: 'deny', '': 'END' } }, { filter: 'deny' }]],
    [
      [],
      [
        { filter: 'key', jumpIf: { invalid: 'deny', '': 'mark' } },
        { filter: 'deny' },
        { filter: 'END' },
        { filter: 'mark' },
      ],
    ],
  ])('needs a `pipelineRef` whose accepted requests reach its last node: %j', (codes, flow) => {
    const filters = [
      { name: 'key', kind: 'Validator', headers: { 'X-Key': { values: ['k'] } } },
      { name: 'deny', kind: 'ResponseBuilder', template: 'statusCode: 403' },
      { name: 'mark', kind: 'RequestAdaptor', header: { set: { 'X-Member': 'yes' } } },
    ];
    const route = { pipelineRef: { name: 'auth' } };
    expect(compiled([fn('a', { route }), rawObject('Pipeline', 'auth', { flow, filters })]).codes('a')).toEqual(codes);
  });

  it.each([
    ['PipelineNotFound', { route: { pipelineRef: { name: 'none' } } }],
    ['PipelineInvalid', { route: { pipelineRef: { name: 'broken' } } }],
    ['UnknownProtectingField', { route: { piplineRef: { name: 'auth' } } }],
    ['UnknownProtectingField', { route: { pipeline: 'auth' } }],
    ['InvalidField', { timeout: 'soon' }],
    ['InvalidSource', { source: { inline: 'export default (' } }],
    ['ValueNotFound', { source: { configMapRef: { name: 'none', key: 'a' } } }],
    ['InvalidScale', { scale: { min: 3, max: 2 } }],
  ])('stays in the table and answers 503 after %s', (code, spec) => {
    const { codes, paths } = compiled([fn('a', spec), rawObject('Pipeline', 'broken', { filters: [] })]);
    expect(codes('a')).toEqual([code]);
    expect(paths('a')).toMatchObject([{ pathPrefix: '/fn/default/a', pipeline: null }, { pipeline: null }]);
  });

  it('hides the URLs that get results from debug pages', () => {
    const object = fn('a', { async: { enabled: true, onFailure: { url: 'https://hooks.test/canary' } } });
    const units = [...compiled([object]).units.values()].map(({ unit }) => unit);
    expect(JSON.stringify(units)).toContain('canary');
    expect(JSON.stringify([redactedObject(object), units.map((unit) => redactedUnit(unit))])).not.toContain('canary');
  });

  it('lets DELETE through for asynchronous calls, and leaves other DELETE requests to the filter', () => {
    const { paths, call } = compiled([fn('a', { route: { methods: ['POST'] }, async: { enabled: true } })]);
    expect(paths('a')[0]?.methods).toEqual(['POST', 'DELETE']);
    expect(call()?.['methods']).toEqual(['POST']);
  });
});

describe('the revisions of a function', () => {
  const shares = (spec: object, ...revisions: RawObject[]) =>
    compiled([fn('a', spec), ...revisions]).call()?.['revisions'];

  it('send all requests to the newest revision that has been ready, or else to the newest', () => {
    expect(shares({}, revision(1, true), revision(2, false))).toMatchObject([{ name: 'a-00001', percent: 100 }]);
    expect(shares({}, revision(1, false), revision(2, false))).toMatchObject([{ name: 'a-00002', percent: 100 }]);
  });

  it('keep serving while the code in the object has a syntax error', () => {
    const { codes, call, names } = compiled([fn('a', { source: { inline: 'export default (' } }), revision(1, true)]);
    expect(codes('a')).toEqual(['InvalidSource']);
    expect(call()?.['revisions']).toMatchObject([{ name: 'a-00001', percent: 100 }]);
    expect(names('function')).toEqual(['function/default/a-00001']);
  });

  it('are split by `traffic`, and the latest stands in for a newer one that is not ready, but not for a lost one', () => {
    const traffic = [
      { revision: 'a-00001', percent: 10, tag: 'old' },
      { latest: true, percent: 60 },
      { revision: 'a-00003', percent: 20, tag: 'next' },
      { revision: 'a-00009', percent: 10, tag: 'gone' },
    ];
    const { call, codes } = compiled([fn('a', { traffic }), revision(1, true), revision(2, true), revision(3, false)]);
    expect(call()?.['revisions']).toMatchObject([
      { name: 'a-00001', percent: 10, tags: ['old'] },
      { name: 'a-00002', percent: 80, tags: [] },
      { name: 'a-00003', percent: 0, tags: ['next'] },
      { name: 'a-00009', percent: 10, tags: ['gone'], lost: true },
    ]);
    expect(codes('a')).toEqual(['RevisionNotFound']);
  });

  const changed = { source: { inline: "export default () => new Response('changed')" } };
  const lost = (name: string) => [{ name, lost: true }];
  const first = [{ name: 'a-00001' }];
  it.each([
    { given: 'no revision at all', pinned: 1, revisions: [], expected: lost('a-00001') },
    { given: 'only a newer revision', pinned: 1, revisions: [revision(2, true)], expected: lost('a-00001') },
    { given: 'only an older revision', pinned: 2, revisions: [revision(1, true)], expected: lost('a-00002') },
    {
      given: 'that it was never ready',
      pinned: 1,
      revisions: [revision(1, false), revision(2, true)],
      expected: first,
    },
    {
      given: 'new code that gets that name',
      pinned: 2,
      spec: changed,
      revisions: [revision(1, true)],
      expected: first,
    },
  ])('serve no newer code than the pinned one, given $given', ({ pinned, spec, revisions, expected }) => {
    const traffic = [{ revision: revisionName('a', pinned), percent: 100 }];
    const found = shares({ ...spec, traffic }, ...revisions) as { name: string; lost?: true }[];
    expect(found.map((share) => ({ name: share.name, lost: share.lost }))).toEqual(expected);
  });

  it('are sent to the runner if they are called, the newest or the previous ready revision, unless the function is stopped', () => {
    const all = [revision(1, true), revision(2, true), revision(3, true), revision(4, false), revision(5, false)];
    const { names, content } = compiled([fn('a', { scale: { min: 1 } }), ...all]);
    expect(names('function')).toEqual([2, 3, 5].map((number) => `function/default/a-0000${number}`));
    expect([2, 3].map((number) => content('function', `default/a-0000${number}`)?.scale.min)).toEqual([0, 1]);
    expect(compiled([fn('a', { state: 'stopped' }), ...all]).names('function')).toEqual([]);
  });

  it('change the inputs of the pipeline when the first one becomes ready', () => {
    const inputs = (ready: boolean) =>
      compiled([fn('a'), revision(1, ready)]).units.get('pipeline/FunctionSpec/default/a')?.inputs;
    expect(inputs(true)).not.toBe(inputs(false));
  });

  it("use the runner's Service or their own, and an empty pool until that exists", () => {
    const endpoints = (...objects: RawObject[]) => {
      const { content, codes } = compiled(objects, { functions: inCluster });
      expect(codes('a')).toEqual([]);
      return content('upstream', 'FunctionSpec/default/a/function/a-00001')?.endpoints;
    };
    const container = { runtime: 'container', image: 'a' };
    const spec = { ...container, source: undefined };
    expect(endpoints(fn('a'), revision(1, true), service('easegress-runner'))).toBe(
      'endpoints/default/easegress-runner/http',
    );
    expect(endpoints(fn('a', spec), revision(1, true, container), service('a-00001'))).toBe(
      'endpoints/default/a-00001/http',
    );
    expect(endpoints(fn('a', spec), revision(1, true, container))).toBe(null);
  });

  it('are called at the host <name>.<namespace>.<suffix> on Knative', () => {
    const spec = { runtime: 'knative', image: 'a', source: undefined, knative: { hostSuffix: 'example.com' } };
    const { content } = compiled([fn('a', spec)], { functions: inCluster });
    expect(content('upstream', 'FunctionSpec/default/a/function/a')?.servers).toMatchObject([
      { host: 'a.default.example.com', port: 80, keepHost: false },
    ]);
  });
});

describe('the environment of an inline function', () => {
  const fields = {
    envFrom: [{ prefix: 'APP_', configMapRef: { name: 'settings' } }, { secretRef: { name: 'none', optional: true } }],
    env: [
      { name: 'APP_MODE', value: 'own' },
      { name: 'TOKEN', valueFrom: { secretKeyRef: { name: 'keys', key: 'token' } } },
    ],
  };
  const objects = [
    fn('a', fields),
    revision(1, true, { ...inline, ...fields }),
    rawObject('ConfigMap', 'settings', { data: { MODE: 'x', COLOR: 'grün' } }),
  ];

  it('comes from Secrets and ConfigMaps, and is in no unit for proxies', () => {
    const { content, units } = compiled([
      ...objects,
      rawObject('Secret', 'keys', { data: { token: base64('s3cret') } }),
    ]);
    expect(content('function', 'default/a-00001')?.env).toEqual({
      APP_MODE: 'own',
      APP_COLOR: 'grün',
      TOKEN: 's3cret',
    });
    expect(JSON.stringify([...units.values()].filter(({ unit }) => unit.kind !== 'function'))).not.toContain('s3cret');
  });

  it('never has a changed byte: the revision does not run if `env` is not text, and `envFrom` skips such a key', () => {
    const binary = Buffer.from('sésame', 'latin1').toString('base64');
    const ofEnv = compiled([...objects, rawObject('Secret', 'keys', { data: { token: binary } })]);
    expect([ofEnv.codes('a'), ofEnv.paths('a')[0]?.pipeline]).toEqual([['ValueNotFound'], null]);
    const ofAll = compiled([
      ...objects,
      rawObject('Secret', 'keys', { stringData: { token: 's' } }),
      rawObject('Secret', 'none', { data: { STORE: binary, PASSWORD: base64('p') } }),
    ]);
    expect([ofAll.codes('a'), Object.keys(ofAll.content('function', 'default/a-00001')?.env ?? {}).toSorted()]).toEqual(
      [['SuspiciousValue'], ['APP_COLOR', 'APP_MODE', 'PASSWORD', 'TOKEN']],
    );
  });

  it('is never taken from another namespace, and the revision does not run without it', () => {
    const { names, codes, paths } = compiled([
      ...objects,
      rawObject('Secret', 'keys', { stringData: { token: 's' } }, { namespace: 'other' }),
    ]);
    expect([codes('a'), paths('a')[0]?.pipeline]).toEqual([['ValueNotFound'], null]);
    expect(names('function')).toEqual([]);
  });
});

describe('a function', () => {
  const caller = rawObject('Pipeline', 'p', { filters: [{ name: 'call', kind: 'Function', function: 'a' }] });

  it('can be called from a Pipeline of its namespace only', () => {
    const { content } = compiled([caller, fn('a'), revision(1, true)]);
    expect(content('pipeline', 'default/p')?.filters).toMatchObject([
      { kind: 'Function', spec: { runner: true, revisions: [{ name: 'a-00001' }] } },
    ]);
    expect(compiled([caller, fn('a', {}, { namespace: 'other' })]).codes('p', 'Pipeline')).toEqual([
      'FunctionNotFound',
    ]);
  });

  it('has its code in a ConfigMap checked too', () => {
    const spec = { source: { configMapRef: { name: 'code', key: 'a.ts' } } };
    const { messages } = compiled([fn('a', spec), rawObject('ConfigMap', 'code', { data: { 'a.ts': '\nlet 1' } })]);
    expect(messages('a')[0]).toMatch(/^key "a.ts" of ConfigMap default\/code: line 2, column \d: /);
  });

  const container = { runtime: 'container', image: 'a', source: undefined };

  it.each([
    ['UnsupportedRuntime', {}, { ...inCluster, namespaces: [] }],
    ['UnsupportedRuntime', container, { ...inCluster, runtimes: ['inline' as const] }],
    ['RuntimeNeedsCluster', container, functionsOfFiles],
    ['', { className: 'other' }, inCluster],
  ])('has no units if it may not run here (%s)', (code, spec, functions) => {
    const { codes, units } = compiled([fn('a', spec), revision(1, true)], { functions });
    expect([codes('a').join(), units.size]).toEqual([code, 0]);
  });

  it('is refused if it asks for a ServiceAccount that functions may not use', () => {
    const { codes, paths } = compiled([fn('a', { ...container, serviceAccountName: 'admin' })], {
      functions: inCluster,
    });
    expect([codes('a'), paths('a')[0]?.pipeline]).toEqual([['InvalidField'], null]);
  });

  it('is warned about fields of another runtime', () => {
    expect(compiled([fn('a', { image: 'a' })]).codes('a')).toEqual(['FunctionFieldIgnored']);
  });
});
