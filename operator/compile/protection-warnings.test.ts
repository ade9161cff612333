import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadAll } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { protectionDiagnostics } from '#proxy/common/contract/diagnostics/protection.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { readDocument, compile, createCompiler } from '#test/support/extensions.ts';

type Spec = Record<string, unknown>;

function object(kind: string, name: string, spec: Spec): RawObject {
  const metadata = { createdAt: '', generation: 1, labels: {}, annotations: {}, location: '', imported: false };
  return { kind, namespace: 'default', name, ...metadata, spec };
}

/** Code and path of each finding. */
function warnings(...objects: RawObject[]): string[] {
  const found = [...compile(objects).diagnostics.values()].flat();
  // These flows leave out the builders of their calls, which pipelines/misplaced-filters.test.ts covers.
  return found
    .filter(({ code }) => code !== 'FilterMisplaced')
    .map(({ code, path }) => `${code} ${path.replace(/^spec\./, '')}`);
}

const proxy = { kind: 'Proxy', pools: [{ servers: [{ url: 'http://a.test' }] }] };
const key = { kind: 'Validator', headers: { Key: { values: ['a'] } } };
const limiter = (urls: Spec[], policy: Spec = { limitRefreshPeriod: '1s' }): Spec => ({
  kind: 'RateLimiter',
  policies: [{ name: 'p', ...policy }],
  defaultPolicyRef: 'p',
  urls,
});
const rewriter = (...steps: Spec[]): Spec => ({ kind: 'Rewriter', steps });
const outsider = { value: '$remote_addr', within: ['192.0.2.0/24'], not: true };
const forbid = { respond: { status: 403 } };
const catalogue: Record<string, Spec> = {
  proxy,
  backup: proxy,
  elsewhere: { kind: 'Proxy', pools: [{ servers: [{ url: 'http://b.test' }] }] },
  service: { kind: 'Proxy', pools: [{ service: { name: 's', port: 80 } }] },
  key,
  shared: { filterRef: { name: 'key' } },
  mock: { kind: 'Mock', rules: [{ match: {}, code: 200 }] },
  health: { kind: 'Mock', rules: [{ match: { path: '/health' }, code: 200 }] },
  build: { kind: 'ResponseBuilder', template: 'statusCode: 200' },
  header: { kind: 'RequestAdaptor', header: { set: { A: 'a' } } },
  move: { kind: 'RequestAdaptor', path: { addPrefix: '/login' } },
  limit: limiter([{ url: { prefix: '/login' } }]),
  owner: { kind: 'RequestAdaptor', template: 'header: { set: { Key: "{{ .resp.JSONBody.owner }}" } }' },
  queue: { kind: 'Kafka', backend: ['a.test:9092'], topic: { default: 't' }, sync: false },
  office: rewriter({ when: [outsider], do: [forbid] }),
  onlyOffice: rewriter({ when: [{ ...outsider, not: false }], do: [{ result: '' }] }, { do: [forbid] }),
  hide: rewriter({ when: [outsider, { value: '$upstream_http_x_internal' }], do: [forbid] }),
  debug: rewriter({ when: [outsider], do: [{ responseHeader: { name: 'X-Debug', value: '' } }] }),
  sorry: rewriter({ when: [outsider], do: [{ respond: { status: 503 } }] }),
  blocker: { kind: 'WAF', ipBlocker: { blacklist: ['192.0.2.1'] } },
  detector: { kind: 'WAF', mode: 'detect', ipBlocker: { blacklist: ['192.0.2.1'] } },
  ban: { kind: 'ConnectControl', bannedClients: ['a'] },
  kafka: { kind: 'KafkaMQTT', backend: ['a.test:9092'], topic: { default: 't' } },
};

function flowOf(names: string, flow: (string | Spec)[] = []): Spec {
  const filters = names.split(' ').map((name) => ({ name, ...catalogue[name] }));
  return { filters, flow: flow.map((node) => (typeof node === 'string' ? { filter: node } : node)) };
}

const inside = (filter: string, namespace: string): Spec => ({ filter, namespace });
const parallel = (...branches: Spec[][]): Spec => ({ parallel: { branches } });
const jump = (filter: string, jumpIf: Spec): Spec => ({ filter, jumpIf });
const server = (rules: Spec[], more: Spec = {}): RawObject => object('HTTPServer', 'web', { port: 80, rules, ...more });

describe('the flow of a pipeline', () => {
  const lost = ['AuthenticationWithoutEffect filters[0]'];
  const late = ['FilterRefusesTooLate filters[0]'];
  it.each<[string, string, (string | Spec)[], string[]]>([
    ['a filter that it does not name', 'key proxy', ['proxy'], lost],
    ['a Filter object that it does not name', 'shared proxy', ['proxy'], lost],
    ['a filter after END', 'key proxy', ['proxy', 'END', 'key'], lost],
    [
      'a filter that every request jumps over',
      'key header proxy',
      [jump('header', { '': 'proxy' }), 'key', 'proxy'],
      lost,
    ],
    ['a filter after a Mock for all requests', 'key mock', ['mock', 'key'], lost],
    [
      'a branch that ends before a filter',
      'key proxy',
      [parallel([{ filter: 'END' }, inside('key', 'a')]), 'proxy'],
      lost,
    ],
    ['a filter after a Mock for some requests', 'key health proxy', ['health', 'key', 'proxy'], []],
    [
      'a filter that only a jump reaches',
      'build key proxy',
      [jump('key', { invalid: 'build' }), 'proxy', 'END', 'build'],
      [],
    ],
    ['a guard after the server', 'key proxy', ['proxy', 'key'], lost],
    ['a guard after the server, without `flow`', 'proxy shared', [], ['AuthenticationWithoutEffect filters[1]']],
    ['a guard beside the server', 'key proxy', [parallel([inside('key', 'a')], [inside('proxy', 'b')])], lost],
    ['a guard after an aggregation', 'key proxy build', [parallel([inside('proxy', 'a')]), 'build', 'key'], lost],
    ['a guard between the server and a copy', 'key proxy queue', ['proxy', 'key', 'queue'], lost],
    ['a guard of what a template takes from the response', 'key proxy owner', ['proxy', 'owner', 'key'], late],
    ['an address check after the server', 'office proxy', ['proxy', 'office'], lost],
    ['an address check that it does not name', 'office proxy', ['proxy'], lost],
    ['an exception for some addresses after the server', 'onlyOffice proxy', ['proxy', 'onlyOffice'], lost],
    ["a firewall's address list that it does not name", 'blocker proxy', ['proxy'], lost],
    ["a firewall's address list after the server", 'blocker proxy', ['proxy', 'blocker'], lost],
    ['an address list that only detects', 'detector proxy', ['proxy'], ['FilterNeverRuns filters[0]']],
    ['an address check before the server', 'office proxy', ['office', 'proxy'], []],
    ['an address check after a lookup', 'office proxy backup', [inside('proxy', 'a'), 'office', 'backup'], []],
    ['an address check of the response', 'hide proxy', ['proxy', 'hide'], []],
    ['a header that only the office gets', 'debug proxy', ['proxy', 'debug'], []],
    ['an error page for outsiders', 'sorry proxy', [jump('proxy', { '': 'END', serverError: 'sorry' }), 'sorry'], []],
    [
      'errors that only the office sees',
      'office proxy',
      [jump('proxy', { '': 'END', failureCode: 'office' }), 'office'],
      [],
    ],
    [
      'an address check after successes and errors',
      'office proxy',
      [jump('proxy', { failureCode: 'office' }), 'office'],
      lost,
    ],
    ['a rate limit after the server', 'limit proxy', ['proxy', 'limit'], late],
    ['a rate limit that it does not name', 'limit proxy', ['proxy'], ['FilterNeverRuns filters[0]']],
    [
      'a maintenance page',
      'key mock proxy',
      ['mock', 'key', 'proxy'],
      [0, 2].map((at) => `FilterNeverRuns filters[${at}]`),
    ],
    ...['build', 'health'].map((page): [string, string, string[], string[]] => [
      `a flow that is cut down to \`${page}\``,
      `key ${page} proxy`,
      [page, 'END'],
      [0, 2].map((at) => `FilterNeverRuns filters[${at}]`),
    ]),
    ['a guard between two servers', 'key proxy backup', [jump('proxy', { timeout: 'END' }), 'key', 'backup'], []],
    ['a guard of packets after Kafka', 'ban kafka', ['kafka', 'ban'], late],
    ['a guard of packets after a lookup', 'ban proxy', ['proxy', 'ban'], []],
    ['a guard after a lookup', 'key proxy', [inside('proxy', 'auth'), 'key'], []],
    [
      'a guard before a second server',
      'limit proxy backup',
      [jump('proxy', { '': 'END', timeout: 'limit' }), 'limit', 'backup'],
      [],
    ],
    ['a guard that runs before and after', 'key proxy', ['key', 'proxy', 'key'], []],
    ['guards alone, which another object may put before a route', 'key limit', [], []],
  ])('is checked with %s', (_, names, flow, expected) => {
    expect(warnings(object('Pipeline', 'a', flowOf(names, flow)), object('Filter', 'key', key))).toEqual(expected);
  });

  it('is checked on both sides of a GlobalFilter', () => {
    const spec = { beforePipeline: flowOf('key limit', ['limit']), afterPipeline: flowOf('key') };
    expect(warnings(object('GlobalFilter', 'a', spec))).toEqual([
      'AuthenticationWithoutEffect beforePipeline.filters[0]',
      'AuthenticationWithoutEffect afterPipeline.filters[0]',
    ]);
  });

  it("is checked in Easegress's own form", () => {
    const text = JSON.stringify({ kind: 'Pipeline', name: 'a', ...flowOf('key mock', ['mock']) });
    expect(warnings(...objectsFromYaml(text))).toEqual(lost);
  });
});

describe('the backend of a route', () => {
  const at = 'rules[0].paths[0].backend';
  const routed = (...paths: Spec[]): RawObject => server([{ paths: paths.map((path) => ({ backend: 'a', ...path })) }]);

  it.each([
    [{ pathPrefix: '/api', rewriteTarget: '/' }, ['RewriteDoublesSlash rules[0].paths[0].rewriteTarget']],
    [{ pathPrefix: '/api/', rewriteTarget: '/' }, []],
    [{ path: '/api', rewriteTarget: '/' }, []],
    [{ pathPrefix: '/api', stripPrefix: true }, []],
  ])('should not get a doubled slash: %j', (path, expected) => {
    expect(warnings(routed(path), object('Pipeline', 'a', flowOf('proxy')))).toEqual(expected);
  });

  it('must respond, unless a GlobalFilter does', () => {
    const guards = object('Pipeline', 'a', flowOf('key header'));
    expect(warnings(routed({}), guards)).toEqual([`PipelineNeverResponds ${at}`]);
    const global = object('GlobalFilter', 'g', { afterPipeline: flowOf('proxy') });
    expect(warnings(server([{ paths: [{ backend: 'a' }] }], { globalFilter: 'g' }), guards, global)).toEqual([]);
  });

  const ref = (name: string): Spec => ({ group: 'easegress.megaease.com', kind: 'Pipeline', name });
  const extension = (name: string): Spec => ({ type: 'ExtensionRef', extensionRef: ref(name) });
  const to = (value: string, name: string, ...filters: Spec[]): Spec => ({
    matches: [{ path: { value } }],
    filters,
    backendRefs: [ref(name)],
  });
  const httpRoute = (...rules: Spec[]): RawObject[] => {
    const head = 'apiVersion: gateway.networking.k8s.io/v1';
    return objectsFromYaml(
      [
        `{ ${head}, kind: GatewayClass, metadata: { name: c }, spec: { controllerName: megaease.com/ingress-controller } }`,
        `{ ${head}, kind: Gateway, metadata: { name: g }, spec: { gatewayClassName: c, listeners: [{ name: l, port: 80, protocol: HTTP }] } }`,
        `{ ${head}, kind: HTTPRoute, metadata: { name: r }, spec: { parentRefs: [{ name: g }], rules: ${JSON.stringify(rules)} } }`,
      ].join('\n---\n'),
    );
  };

  it('must respond for an HTTPRoute, but a filter of the route need not', () => {
    const objects = httpRoute(to('/a', 'guards'), to('/', 'a', extension('guards')));
    const pipelines = [object('Pipeline', 'guards', flowOf('key')), object('Pipeline', 'a', flowOf('proxy'))];
    expect(warnings(...objects, ...pipelines)).toEqual(['PipelineNeverResponds rules[0].backendRefs[0].name']);
  });

  const rewrite = (path: Spec): Spec => ({ type: 'URLRewrite', urlRewrite: { path } });
  const prefix = (replacePrefixMatch: string): Spec => rewrite({ type: 'ReplacePrefixMatch', replacePrefixMatch });
  const full = (replaceFullPath: string): Spec => rewrite({ type: 'ReplaceFullPath', replaceFullPath });
  it.each<[string, Spec[], string[]]>([
    ['another path', [to('/api', 'limited')], ['backendRefs[0]']],
    ['another path and its own', [to('/api', 'limited'), to('/login/', 'limited')], []],
    ['a rewrite away from it', [to('/login', 'limited', prefix('/v2'))], ['backendRefs[0]']],
    ['a removed prefix that it names', [to('/login', 'limited', prefix('/'))], ['backendRefs[0]']],
    ['a rewrite to it', [to('/api', 'limited', prefix('/')), to('/b', 'a', full('/login'), extension('limit'))], []],
    ['a filter on another path', [to('/api', 'a', extension('limit'))], ['filters[0].extensionRef']],
    ['a filter before a rewrite', [to('/login', 'a', extension('limit'), full('/b'))], []],
    ['a filter after a rewrite', [to('/login', 'a', full('/b'), extension('limit'))], ['filters[1].extensionRef']],
    ['a filter that changes the path', [to('/api', 'limited', extension('move'))], []],
  ])('has a limit on /login behind an HTTPRoute with %s', (_, rules, places) => {
    const flows = { a: 'proxy', limited: 'limit proxy', limit: 'limit', move: 'move' };
    const pipelines = Object.entries(flows).map(([name, names]) => object('Pipeline', name, flowOf(names)));
    expect(warnings(...httpRoute(...rules), ...pipelines)).toEqual(
      places.map((place) => `LimitNeverApplies rules[0].${place}.name`),
    );
  });

  it.each<[boolean, Spec, Spec[]]>([
    [false, { url: { prefix: '/api' } }, [{ pathPrefix: '/v1' }]],
    [false, { url: { exact: '/login' } }, [{ pathPrefix: '/api' }]],
    [false, { url: { regex: '^/api/.+' } }, [{ pathRegexp: '^/v[0-9]/' }]],
    [false, { url: { regex: '^api' } }, [{}]],
    [false, { url: { prefix: '/' }, methods: ['POST'] }, [{ methods: ['GET'] }]],
    [false, { url: { prefix: '/api' } }, [{ pathPrefix: '/api', rewriteTarget: '/v2' }]],
    [false, { url: { prefix: '/api/login' } }, [{ pathPrefix: '/api/', rewriteTarget: '/' }]],
    [false, { url: { prefix: '/api' } }, [{ pathRegexp: '^/api(/|$)(.*)', rewriteTarget: '/$2' }]],
    [false, { url: { exact: '/api/a' } }, [{ pathRegexp: '(?i)/api/(.*)', rewriteTarget: '/$1' }]],
    [false, { url: { prefix: '/login' } }, [{ pathRegexp: '^/api(/|$)(.*)', rewriteTarget: '/v2/$2' }]],
    [true, { url: { prefix: '/api' } }, [{ pathRegexp: '^/api/v1/(.*)', rewriteTarget: '/api/$1' }]],
    [true, { url: { prefix: '/api' } }, [{ pathRegexp: '^(/api/.*)/$', rewriteTarget: '$1' }]],
    [true, { url: { prefix: '/api' } }, [{ pathRegexp: '^/api/.*', rewriteTarget: '$0/' }]],
    [true, { url: { prefix: '/api' } }, [{ pathRegexp: '^/api/(.*)|/old/.*', rewriteTarget: '/$1' }]],
    [true, { url: { prefix: '/login' } }, [{ pathPrefix: '/api/', rewriteTarget: '/' }]],
    [true, { url: { prefix: '/api/v2/a' } }, [{ pathPrefix: '/api', rewriteTarget: '/api/v2' }]],
    [true, { url: { prefix: '/new' } }, [{ pathRegexp: '^/old/(.*)', rewriteTarget: '/$1' }]],
    [true, { url: { prefix: '/api' } }, [{ pathPrefix: '/v1' }, { path: '/api/a' }]],
    [true, { url: { regex: 'login' } }, [{ pathPrefix: '/api' }]],
    [true, { url: { exact: '/api/a' } }, [{ pathPrefix: '/api' }]],
  ])('is limited (%j) by %j behind %j', (applies, url, paths) => {
    const filters = [
      { name: 'limit', ...limiter([url]) },
      { name: 'proxy', ...proxy },
    ];
    const expected = applies ? [] : [`LimitNeverApplies ${at}`];
    expect(warnings(routed(...paths), object('Pipeline', 'a', { filters }))).toEqual(expected);
  });

  it.each([
    [{ path: '/login/*', rewriteTarget: '/{EG_WILDCARD}' }, [`LimitNeverApplies ${at}`]],
    [{ path: '/login/{id}', rewriteTarget: '/login/users/{id}' }, []],
    [{ path: '/api/*', rewriteTarget: '/{EG_WILDCARD}' }, []],
  ])('has a limit on /login behind RadixTree with %j', (path, expected) => {
    const radix = server([{ paths: [{ backend: 'a', ...path }] }], { routerKind: 'RadixTree' });
    expect(warnings(radix, object('Pipeline', 'a', flowOf('limit proxy')))).toEqual(expected);
  });

  it.each<[boolean, Spec]>([
    [false, { trimPrefix: '/login' }],
    [false, { replacePrefix: { prefix: '/login', replace: '/v2' } }],
    [false, { regexpReplace: { regexp: '^/login(/|$)(.*)', replace: '/$2' } }],
    [false, { addPrefix: '/v2' }],
    [false, { replace: '/index' }],
    [true, { trimPrefix: '/api' }],
    [true, { replacePrefix: { prefix: '/old', replace: '/v2' } }],
    [true, { regexpReplace: { regexp: '^/login/[0-9]+', replace: '/user' } }],
    [true, { replace: '/login' }],
  ])('is limited (%j) on /login after a filter with %j', (applies, path) => {
    const { filters } = flowOf('limit proxy') as { filters: Spec[] };
    const move = { name: 'move', kind: 'RequestAdaptor', path };
    const found = (...all: Spec[]) => warnings(routed({}), object('Pipeline', 'a', { filters: all }));
    expect(found(move, ...filters)).toEqual(applies ? [] : [`LimitNeverApplies ${at}`]);
    expect(found(...filters.toSpliced(1, 0, move))).toEqual([]);
  });

  it.each([
    ['nginx.ingress.kubernetes.io', '/login(/|$)(.*)', '/$2', false],
    ['nginx.ingress.kubernetes.io', '/api(/|$)(.*)', '/$2', true],
    ['easegress.ingress.kubernetes.io', '/login', '/v2', false],
    ['easegress.ingress.kubernetes.io', '/api', '/login', true],
  ])('has a limit on /login behind an Ingress of %s that rewrites %s to %s', (prefix, path, target, applies) => {
    const backend = { resource: { apiGroup: 'easegress.megaease.com', kind: 'Pipeline', name: 'a' } };
    const rules = [{ host: 'a.test', http: { paths: [{ path, pathType: 'ImplementationSpecific', backend }] } }];
    const annotations = { [`${prefix}/rewrite-target`]: target };
    const ingress = { ...object('Ingress', 'web', { ingressClassName: 'easegress', rules }), annotations };
    const found = warnings(ingress, object('Pipeline', 'a', flowOf('limit proxy')));
    expect(found.filter((one) => one.startsWith('Limit'))).toEqual(
      applies ? [] : ['LimitNeverApplies rules[0].http.paths[0].backend'],
    );
  });

  it.each<[Spec, Spec]>([
    [{ pathRegexp: '^/login/(?!a)(.*)', rewriteTarget: '/login/$1' }, {}],
    [{ pathPrefix: '/login', methods: ['GTE'] }, {}],
    [{ pathPrefix: '/login', backend: 5 }, {}],
    [{ path: 'login/{id}', setHeaders: { A: '$id' } }, { routerKind: 'RadixTree' }],
    [{ path: '/login/{id}', rewriteTarget: '/login/a/{id}' }, { routerKind: 'Radix' }],
  ])('gets an error and no warning for %j in %j', (path, more) => {
    const paths = [{ path: '/api' }, path].map((one) => ({ backend: 'a', ...one }));
    const { diagnostics } = compile([server([{ paths }], more), object('Pipeline', 'a', flowOf('limit proxy'))]);
    expect([...diagnostics.values()].flat().map(({ severity }) => severity)).toEqual(['error']);
  });

  it('may change the path before its limit, and the finding follows edits of the pipeline', () => {
    const compiler = createCompiler();
    const codes = (...objects: RawObject[]): string[] => {
      compiler.update(objects.map((each) => ({ type: 'upsert', object: each })));
      return [...compiler.diagnostics().values()].flat().map(({ code }) => code);
    };
    const pipeline = (names: string): RawObject => object('Pipeline', 'a', flowOf(names));
    expect(codes(routed({ pathPrefix: '/api' }), pipeline('header limit proxy'))).toEqual(['LimitNeverApplies']);
    expect(codes(pipeline('move limit proxy'))).toEqual([]);
  });
});

describe('a rate limit', () => {
  it.each<[Spec, string[]]>([
    [{ limitForPeriod: 5 }, ['WeakDefault policies[0]']],
    [{}, ['WeakDefault policies[0]']],
    [{ limitForPeriod: 5, limitRefreshPeriod: '10ms' }, []],
    [{ maxConcurrent: 5 }, []],
  ])('with the policy %j gets %j', (policy, expected) => {
    expect(warnings(object('Filter', 'a', limiter([{ url: { prefix: '/' } }], policy)))).toEqual(expected);
  });

  it('needs a period as a resilience policy too', () => {
    const filters = [{ name: 'proxy', kind: 'Proxy', pools: [{ ...proxy.pools[0], rateLimiterPolicy: 'r' }] }];
    const resilience = [{ name: 'r', kind: 'RateLimiter', limitForPeriod: 5 }];
    expect(warnings(object('Pipeline', 'a', { filters, resilience }))).toEqual(['WeakDefault resilience[0]']);
  });
});

describe('the order of paths', () => {
  const ipFilter = { allowIPs: ['192.0.2.0/24'] };
  const ops = { pathPrefix: '/ops', ipFilter };
  const all = { pathPrefix: '/' };
  const pipelines = [object('Pipeline', 'a', flowOf('proxy')), object('Pipeline', 'b', flowOf('elsewhere'))];
  const rule = (paths: Spec[], more: Spec = {}): Spec => ({
    paths: paths.map((path) => ({ backend: 'a', ...path })),
    ...more,
  });

  it.each<[string, Spec[], string[]]>([
    ['a list before a wider path', [rule([ops, all])], []],
    ['a list before an equal path', [rule([ops, { pathPrefix: '/ops', backend: 'b' }, all])], []],
    ['a path after a wider one', [rule([all, ops])], ['RouteNeverMatches rules[0].paths[1]']],
    ['a path after an expression', [rule([{ pathRegexp: '^/o.*' }, ops])], ['RouteNeverMatches rules[0].paths[1]']],
    [
      'a rule after a wider one',
      [rule([all]), rule([ops, { path: '/b' }], { host: 'a.test' })],
      ['RouteNeverMatches rules[1]'],
    ],
    ['a path after one with a condition', [rule([{ ...all, headers: [{ key: 'A', values: ['a'] }] }, ops])], []],
  ])('is checked with %s', (_, rules, expected) => {
    expect(warnings(server(rules), ...pipelines)).toEqual(expected);
  });

  it('is checked again after an edit of another rule', () => {
    const compiler = createCompiler();
    const codes = (first: Spec): string[] => {
      const edited = server([rule([first]), rule([ops], { host: 'a.test' })]);
      compiler.update([edited, ...pipelines].map((each) => ({ type: 'upsert', object: each })));
      return [...compiler.diagnostics().values()].flat().map(({ code }) => code);
    };
    expect([{ path: '/a' }, all, { path: '/b' }].map(codes)).toEqual([[], ['RouteNeverMatches'], []]);
  });

  it('does not hide a path in a RadixTree rule', () => {
    const rules = [rule([{ path: '/*' }, { path: '/ops/*', ipFilter }])];
    expect(warnings(server(rules, { routerKind: 'RadixTree' }), ...pipelines)).toEqual([]);
  });
});

describe('a misspelt field', () => {
  const jwt = { algorithm: 'HS256', secret: 'ab'.repeat(32) };
  const path = (fields: Spec): RawObject => server([{ paths: [{ backendPool: proxy.pools[0], ...fields }] }]);
  const filter = (spec: Spec): RawObject => object('Filter', 'a', spec);

  it.each<[string, RawObject]>([
    ['UnknownProtectingField jwt.audience', filter({ kind: 'Validator', jwt: { ...jwt, audience: ['a'] } })],
    ['UnknownProtectingField oauth2.jwt.isuer', filter({ kind: 'Validator', oauth2: { jwt: { ...jwt, isuer: 'a' } } })],
    ['UnknownProtectingField audiences', filter({ kind: 'Validator', jwt, audiences: ['a'] })],
    ['UnknownProtectingField allowOrigins', filter({ kind: 'CORSAdaptor', allowOrigins: ['https://a.test'] })],
    ['UnknownProtectingField rules[0].paths[0].pathPrefx', path({ pathPrefx: '/a' })],
    ['UnknownProtectingField rules[0].paths[0].method', path({ method: ['GET'] })],
    ['UnknownProtectingField rules[0].paths[0].ipFilter.allow', path({ ipFilter: { allow: ['10.0.0.0/8'] } })],
    ['UnknownField jwt.keyRefreshInterval', filter({ kind: 'Validator', jwt: { ...jwt, keyRefreshInterval: '1m' } })],
    ['UnknownField jwt.cookeName', filter({ kind: 'Validator', jwt: { ...jwt, cookeName: 'a' } })],
    ['UnknownField rules[0].paths[0].rewriteTraget', path({ rewriteTraget: '/a' })],
  ])('is reported as %s', (expected, misspelt) => {
    expect(warnings(misspelt)).toEqual([expected]);
  });
});

/** Pages also show filters and specs on their own. */
function objectsIn(document: unknown): readonly RawObject[] {
  if (Array.isArray(document)) return [object('Pipeline', 'a', { filters: document })];
  if (!isMapping(document)) return [];
  if (filterSchemas.has(String(document['kind']))) return objectsIn([{ name: 'a', ...document }]);
  if ('kind' in document) return readDocument(document, '').objects;
  const spec = isMapping(document['spec']) ? document['spec'] : document;
  return [object('Pipeline', 'a', spec), object('HTTPServer', 'a', { port: 80, ...spec })].filter(
    ({ kind }) => (kind === 'Pipeline' ? 'filters' : 'rules') in spec,
  );
}

it('finds nothing in the samples and in the manual', () => {
  const root = join(import.meta.dirname, '../..');
  const read = (file: string): string => readFileSync(join(root, file), 'utf8');
  const samples = globSync('config/*sample*/**/*.yaml', { cwd: root }).map((file) => [file, read(file)] as const);
  const pages = globSync(['README.md', 'docs/**/*.md'], { cwd: root }).flatMap((file) =>
    [...read(file).matchAll(/^```yaml.*\n([^]*?)^```/gm)].map(([, text = '']) => [file, text] as const),
  );
  const found = [...samples, ...pages].flatMap(([file, text]) =>
    [...compile(loadAll(text).flatMap(objectsIn)).diagnostics.values()]
      .flat()
      .filter(({ code }) => code in protectionDiagnostics)
      .map(({ code, path }) => `${file}: ${code} ${path}`),
  );
  expect(samples.length).toBeGreaterThan(20);
  expect(found).toEqual([]);
});
