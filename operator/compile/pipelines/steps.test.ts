import { describe, expect, it } from 'vitest';
import { type PipelineContent, pipelineContent } from '#proxy/common/contract/units/units.ts';
import { redact } from '#proxy/common/primitives/schema/redact.ts';
import { filterSources } from '#operator/resources/references.ts';
import { compile } from '#test/support/extensions.ts';
import { attaching, edgeGateway } from '#test/support/fixtures/attached.ts';
import { ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';

type Fields = Record<string, unknown>;

const app = { name: 'app', kind: 'Proxy', pools: [{ servers: [{ url: 'http://a.test' }] }] };
const reply = { name: 'reply', kind: 'ResponseBuilder', template: 'statusCode: 204' };
const step = (path: string, more: Fields = {}, request: Fields = {}): Fields => ({
  filter: 'app',
  namespace: 'user',
  request: { path, ...request },
  ...more,
});
const inBranches = (...branches: Fields[][]): Fields => ({ parallel: { branches } });
const withFlow = (...flow: Fields[]) => pipeline('p', [app, reply], { flow: [...flow, { filter: 'reply' }] });
const compiled = (...objects: Readonly<Fields>[]) => compile(objectsFromYaml(manifest(...objects)));

function findings(...objects: Readonly<Fields>[]): string[] {
  return [...compiled(...objects).diagnostics.values()]
    .flat()
    .filter(({ code }) => code !== 'FilterNeverRuns')
    .map(({ severity, path, message }) => `${severity} ${path.replace('spec.', '')}: ${message}`);
}

const secret = { valueFrom: { secretKeyRef: { name: 'keys', key: 'bank' } } };
const keys = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData: { bank: 'sk-4711-0815' } };

it.each<[Fields[], string]>([
  [[step('/', { namespace: 'DEFAULT' })], 'error flow[0].namespace: a step cannot run in DEFAULT'],
  [[step('/', { filter: 'reply' })], 'error flow[0].request: reply is a ResponseBuilder, which cannot send'],
  [[step('/', { filter: 'END' })], 'error flow[0].request: `END` cannot send'],
  [[{ ...inBranches([step('/')]), request: { path: '/' } }], 'error flow[0].request: `parallel` cannot send'],
  [[inBranches([step('/', { path: '/a' })])], 'error flow[0].parallel.branches[0][0].path: a step takes its path'],
  [[step('/', { path: '/a' })], 'error flow[0].path: a step takes its path'],
  [[{ filter: 'app', path: '/a' }], 'warning flow[0].path: `path` has no effect outside a branch'],
  [[{ filter: 'app', each: { in: '.a' } }], 'error flow[0].each: `each` is only for a step'],
  [[{ filter: 'app', accept: [404] }], 'error flow[0].accept: `accept` is only for a step'],
  [[{ filter: 'app', jumpIf: { refused: 'END' } }], 'error flow[0].jumpIf.refused: app has no result refused'],
  [[step('/a?b=1')], 'error flow[0].request.path: line 1, column 3: the path cannot have a `?`'],
  [[step('/{{ .item }}')], 'error flow[0].request.path: line 1, column 5: `.item` only exists'],
  [[step('/', {}, { query: { a: '{{ $.index }}' } })], 'error flow[0].request.query.a: line 1, column 4: `.index`'],
  [[step('/', { each: { in: '.item.ids' } })], 'error flow[0].each.in: line 1, column 3: `.item` only exists'],
  [[step('/', { each: { in: '.req.JSONBody', concurrency: 17 } })], 'error flow[0].each.concurrency'],
  [[step('/', {}, { copyHeaders: ['Content-Length'] })], 'error flow[0].request.copyHeaders[0]: the gateway sets'],
  [[step('/', {}, { headers: { Key: secret } })], 'error flow[0].request.headers.Key.valueFrom.secretKeyRef.name'],
  [[step('/{{ .parms.id }}')], 'did you mean `.params`?'],
  [[step('/'), step('/{{ .responses.usr.Body }}')], 'warning flow[1].request.path: no node runs in the namespace usr'],
  [[step('/', { each: { in: '.responses.user.JSONBody' } })], 'warning flow[0].each.in: no node runs'],
  [
    [inBranches([step('/')], [step('/{{ .responses.user.Body }}', { namespace: 'b' })])],
    'warning flow[0].parallel.branches[1][0].request.path: no node runs in the namespace user before this step',
  ],
  [[step('/{{ .params.id | urlquery }}')], 'escaped twice'],
  [[step('/users/$1')], 'warning flow[0].request.path: a step sends `$1` as it is'],
  [[step('/', {}, { body: {} })], 'warning flow[0].request.body: many servers ignore the body of a GET'],
  [[step('/', {}, { method: 'PUT', body: '{"id": {{ .params.id }}}' })], 'is sent as one JSON string'],
  [[{ filter: 'app', if: 'true' }], 'error flow[0].if: `if` is only for a step'],
  [[step('/', { if: '{{ true }}' })], 'error flow[0].if: expected one expression without braces'],
  [[step('/', { if: '.item', each: { in: 'list' } })], 'error flow[0].if: line 1, column 3: `.item` only exists'],
  [[step('/', { when: 'true' })], 'did you mean `if`?'],
  [[step('/', {}, { method: 'PUT', body: 1, form: {} })], 'error flow[0].request.form: a request has one body'],
  [[step('/', {}, { form: {} })], 'warning flow[0].request.form: many servers ignore the body of a GET'],
  [[step('/', {}, { query: { a: 1 } })], 'put a number or boolean in quotes'],
  [[step('/{{ .claims.sub }}', { reuse: '1m' })], 'but this step has a template in `request.path`'],
  [[step('/', { reuse: '1m' }, { copyHeaders: ['Cookie'] })], 'error flow[0].reuse: `reuse` gives one response'],
  [[step('/', { reuse: '1m', each: { in: 'list' } })], 'but this step has `each`'],
  [[step('/', {}, { query: { a: '{{ .req.Header.Get "A" }}' } })], 'add `| coalesce` to require a value'],
  [[step('/', {}, { headers: { A: '{{ .req.FormValue "a" | upper }}' } })], 'the step sends empty text'],
  [[step('/', {}, { headers: { Authorization: 'Bearer ${TOKEN}' } })], 'has a placeholder'],
])('reports %j', (flow, expected) => {
  expect(findings(withFlow(...flow))).toEqual([expect.stringContaining(expected)]);
});

it('accepts the results of steps, loops, and namespaces that earlier branches have filled', () => {
  const jumpIf = { refused: 'reply', buildErr: 'END', timeout: 'END' };
  const each = { in: '.responses.user.JSONBody' };
  const loop = step('/{{ .item.id }}/{{ .index }}{{ range .item.all }}{{ .item }}{{ end }}', { each, jumpIf });
  expect(findings(withFlow(inBranches([step('/')]), loop))).toEqual([]);
});

it('is silent about a token from a template, and about headers that are required, optional or tested', () => {
  const get = '.req.Header.Get "A"';
  const query = {
    a: `{{ ${get} | coalesce }}`,
    b: `{{ ${get} | default "" }}`,
    c: `{{ if ${get} }}{{ ${get} }}{{ end }}`,
  };
  const tested = step('/', { if: `ne (${get}) ""` }, { headers: { Authorization: `Bearer {{ ${get} }}` } });
  expect(findings(withFlow(step(`/{{ ${get} }}`, {}, { query }), tested, inBranches([tested])))).toEqual([]);
});

it.each([
  [{ exclude: ['cost'] }, 'did you mean `omit`?'],
  [{ omit: ['lines[].cost'] }, 'write only names and dots'],
  [{ into: 'lines.product' }, 'needs a list from an earlier part'],
  [{ into: 'lines.product', key: 'a' }, 'remove either `key` or `into`'],
])('reports the part %j', (part, expected) => {
  const join = { name: 'join', kind: 'JSONMerger', parts: [{ namespace: 'user', ...part }] };
  expect(findings(pipeline('p', [app, join], { flow: [step('/'), { filter: 'join' }] }))).toEqual([
    expect.stringContaining(expected),
  ]);
});

it('warns that steps alone give the client no response', () => {
  const objects = [pipeline('p', [app], { flow: [step('/')] }), server('web', 80, [{ backend: 'p' }])];
  expect(findings(...objects)).toEqual([expect.stringContaining('after steps a `JSONMerger`')]);
});

it('fetches the Secret of a header, sends its value with the node, and hides it', () => {
  const flow = [
    inBranches([
      step('/', {}, { headers: { Key: secret, 'X-Api-Key': 'inline-key' }, body: { a: { password: 'inline-key' } } }),
    ]),
  ];
  expect(filterSources('GlobalFilter', { afterPipeline: { flow } }).map(({ path }) => path.join('.'))).toEqual([
    'afterPipeline.flow.0.parallel.branches.0.0.request.headers.Key',
  ]);
  const content = compiled(withFlow(...flow), keys).upserts.find(({ unit }) => unit.kind === 'pipeline')?.unit
    .content as PipelineContent;
  const value = Buffer.from(keys.stringData.bank).toString('base64');
  expect(content.flow[0]?.parallel?.branches[0]?.[0]?.values).toEqual({ 'Secret//keys/bank': value });
  expect(JSON.stringify(redact(pipelineContent, content))).not.toMatch(new RegExp(`${value}|inline-key`));
});

describe('a group that a route lacks', () => {
  const byName = withFlow(step('/{{ .params.id }}'));
  const byNumber = withFlow(inBranches([{ filter: 'app', namespace: 'user', path: '/users/$2' }]));
  const inBuilder = pipeline('p', [{ ...reply, template: 'body: "{{ .params.id }}"' }]);
  const optional = withFlow(step('/{{ .params.a | default "x" }}{{ if .params.b }}/{{ .params.b }}{{ end }}'));
  const missing = (...objects: Readonly<Fields>[]): string[] =>
    [...compiled(...objects).diagnostics.values()]
      .flat()
      .flatMap(({ code, object: { kind }, path }) => (code === 'RouteGroupMissing' ? `${kind} ${path}` : []));

  it.each<[Readonly<Fields>, Fields, boolean]>([
    [byName, { pathRegexp: '^/(?P<id>.+)' }, false],
    [byName, { pathRegexp: '^/(?P<di>.+)' }, true],
    [byName, { pathPrefix: '/' }, true],
    [byNumber, { pathRegexp: '^/(a)(b)' }, false],
    [byNumber, { pathRegexp: '^/(a)' }, true],
    [inBuilder, { path: '/' }, true],
    [optional, { path: '/' }, false],
  ])('case %#: %2$j', (used, path, isMissing) => {
    const expected = isMissing ? ['HTTPServer spec.rules[0].paths[0]'] : [];
    expect(missing(used, server('web', 80, [{ ...path, backend: 'p' }]))).toEqual(expected);
  });

  it('counts the captures of a RadixTree route, and the steps of a GlobalFilter', () => {
    const paths = ['/a/{id}', '/b/{id:[0-9]+}', '/c/{name}'].map((path) => ({ path, backend: 'other' }));
    const web = server('web', 80, paths, { routerKind: 'RadixTree', globalFilter: 'g' });
    const global = object('GlobalFilter', 'g', { beforePipeline: byName['spec'] });
    expect(missing(web, global, pipeline('other', [reply]))).toEqual(['HTTPServer spec.rules[0].paths[2]']);
  });

  it('is reported on an Ingress and on an HTTPRoute', () => {
    const target = { kind: 'Pipeline', name: 'p' };
    const resource = { apiGroup: 'easegress.megaease.com', ...target };
    const rules = [{ host: 'a.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend: { resource } }] } }];
    const rule = (value: string) => ({
      matches: [{ path: { type: 'RegularExpression', value } }],
      backendRefs: [{ group: resource.apiGroup, ...target }],
    });
    const route = { parentRefs: [{ name: 'edge' }], rules: [rule('/a/(?P<id>.+)'), rule('/b/.+')] };
    const gateway = [edgeGateway(8080), gatewayObject('HTTPRoute', { name: 'r' }, route)];
    expect(missing(byName, ingress('i', { rules }, attaching('Pipeline/p')), ...gateway).toSorted()).toEqual([
      'HTTPRoute spec.rules[1].backendRefs[0].name',
      'Ingress metadata.annotations["easegress.ingress.kubernetes.io/filters"]',
      'Ingress spec.rules[0].http.paths[0]',
    ]);
  });
});

describe('a cache whose key changes with each request', () => {
  const memoryCache = { expiration: '10s', codes: [200], methods: ['GET'] };
  const cached = { name: 'cached', kind: 'Proxy', pools: [{ servers: [{ url: 'http://b.test' }], memoryCache }] };
  const login = step('/token', { namespace: 'login' });
  const call = (request: Fields, filter = 'cached'): Fields => step('/', { filter }, request);
  const withToken = { headers: { Authorization: 'Bearer {{ .responses.login.JSONBody.access_token }}' } };
  const warningsOf = (flow: Fields[], ...filters: Fields[]): string[] =>
    findings(pipeline('p', [app, cached, reply, ...filters], { flow: [...flow, { filter: 'reply' }] }));

  it.each<[string, Fields[]]>([
    ['x-time; leave out the time', [call({ headers: { 'X-Time': '{{ now | unixEpoch }}' } })]],
    ['x-id; leave out the time, random value', [call({ headers: { 'X-Id': '{{ uuidv4 }}' } })]],
    ['x-id; leave out the trace ID', [call({ headers: { 'X-Id': '{{ .req.TraceID }}' } })]],
    ['baggage; remove it from `copyHeaders`', [call({ copyHeaders: ['baggage'] })]],
    ['authorization; fetch the token in a step with `reuse`', [login, call(withToken)]],
  ])('is reported for a step: %s', (cause, flow) => {
    const warnings = warningsOf(flow).map((warning) => warning.toLowerCase());
    expect(warnings).toEqual([expect.stringContaining(cause.toLowerCase())]);
    expect(warnings[0]).toContain('warning filters[1]: this cache may never hit');
  });

  it.each<[string, Fields[]]>([
    ['a copied request ID', [call({ copyHeaders: ['X-Request-Id', 'traceparent', 'Authorization'] })]],
    ['a reused token', [{ ...login, reuse: '5m' }, call(withToken)]],
    ['a pool without a cache', [call({ headers: { 'X-Time': '{{ now }}' } }, 'app')]],
  ])('is not reported for %s', (_name, flow) => expect(warningsOf(flow)).toEqual([]));

  it.each([
    ['X-Seal: ["{{ .responses.login.JSONBody.user }} {{ now }}"]', ['line 3 of its template']],
    ['X-User: ["{{ .responses.login.JSONBody.user }}"]\n  X-Time: ["{{ now }}"]', []],
  ])('is reported for a builder only if the changing header reads a response: %s', (headers, causes) => {
    const builder = { name: 'build', kind: 'RequestBuilder', template: `url: /\nheaders:\n  ${headers}` };
    const flow = [login, ...['build', 'cached'].map((filter) => ({ filter, namespace: 'user' }))];
    expect(warningsOf(flow, builder)).toEqual(causes.map((cause) => expect.stringContaining(cause)));
  });
});
