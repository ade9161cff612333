import { describe, expect, it } from 'vitest';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { findingsOf } from '#test/support/harness/object-findings.ts';

const object = (kind: string, spec: string) => findingsOf(kind, mappingOf(readYaml(`{ ${spec} }`).documents[0]?.value));
const filter =
  (kind: string, around = '…') =>
  (fields: string) =>
    object('Filter', `kind: ${kind}, ${around.replace('…', () => fields)}`);
const within = (kind: string, around: string) => (fields: string) =>
  object(
    kind,
    around.replace('…', () => fields),
  );

const servers = 'servers: [{ url: http://a }]';
const weighted = 'servers: [{ url: http://a, weight: 95 }, { url: http://b, weight: 5 }]';
const pool = filter('Proxy', `pools: [{ ${servers}, … }]`);
const balancing = filter('Proxy', `pools: [{ ${servers}, loadBalance: { … } }]`);
const candidate = filter('Proxy', `pools: [{ ${servers} }, { ${servers}, filter: { … } }]`);
const limits = filter(
  'RateLimiter',
  'defaultPolicyRef: a, policies: [{ name: a, limitRefreshPeriod: 1s }], urls: [ … ]',
);
const login = filter('OIDCAdaptor', 'clientId: a, clientSecret: b, discovery: https://id.example, redirectURI: /in, …');
const header = filter('RequestAdaptor', "header: { set: { X-A: '…' } }");
const newPath = filter('RequestAdaptor', 'path: { … }');
const mock = filter('Mock', 'rules: [{ code: 200, … }]');
const auth = filter('ForwardAuth', 'url: http://a, …');
const path = within('HTTPServer', 'port: 80, rules: [{ paths: [{ backend: a, … }] }]');
const radix = within('HTTPServer', 'port: 80, routerKind: RadixTree, rules: [{ paths: [{ backend: a, … }] }]');
const rule = within('HTTPRoute', 'rules: [{ … }]');
const step = within(
  'Pipeline',
  `filters: [{ name: a, kind: Proxy, pools: [{ ${servers} }] }], flow: [{ filter: a, request: { … } }]`,
);
const policy = within('BackendPolicy', "targetRefs: [{ group: '', kind: Service, name: a }], loadBalance: { … }");

/** A mistake, a similar configuration that is meant as written, a part of the warning, and where the two are. */
type Case = [wrong: string, right: string, says: string, findings: (fields: string) => string[]];

function itWarns(code: string, cases: readonly Case[]): void {
  it.each(cases)('warns about %s, but not about %s', (wrong, right, says, findings) => {
    expect(findings(wrong)).toEqual([expect.stringMatching(`^${code} `)]);
    expect(findings(wrong)[0]).toContain(says);
    expect(findings(right)).toEqual([]);
  });
}

describe('a field that depends on another', () => {
  itWarns('FieldWithoutEffect', [
    ...['Proxy', 'GRPCProxy', 'WebSocketProxy', 'Mirror'].flatMap((kind): Case[] => [
      [
        weighted,
        `${weighted}, loadBalance: { policy: leastRequest }`,
        '`weightedRoundRobin`',
        filter(kind, 'pools: [{ … }]'),
      ],
      [
        'http://a',
        'https://a',
        '`https://`',
        filter(kind, 'mtls: { serverName: a }, pools: [{ servers: [{ url: … }] }]'),
      ],
    ]),
    [weighted, weighted.replace('95', '5'), 'same share', filter('Proxy', `pools: [{ ${servers}, standby: { … } }]`)],
    ['pathPrefix: /a', 'path: /a/*', 'RadixTree', radix],
    ['policy: ipHash, headerHashKey: a', "policy: ipHash, headerHashKey: ''", '`policy: headerHash`', balancing],
    ['policy: random, headerHashKey: a', 'headerHashKey: a', '`policy: random`', policy],
    [
      'stickySession: { mode: McpSession, lbCookieExpire: 1h }',
      'stickySession: { mode: McpSession, lbCookieExpire: 2h }',
      'DurationBased',
      balancing,
    ],
    ['healthCheck: { uri: /a, path: /b }', 'healthCheck: { path: /b }', '`uri` takes', pool],
    ['healthCheck: {}, loadBalance: { healthCheck: {} }', 'loadBalance: { healthCheck: {} }', 'of the pool', pool],
    [
      'headers: { a: { exact: b } }, permil: 5',
      'policy: random, permil: 5, headers: {}',
      '`policy: random`',
      candidate,
    ],
    ['trimPrefix: /a, addPrefix: /b', "trimPrefix: /a, addPrefix: ''", '`replacePrefix`', newPath],
    [
      '{ url: { prefix: / } }, { url: { exact: /a } }',
      '{ url: { prefix: / }, methods: [PUT] }, { url: { exact: /a } }',
      'entry [1]',
      limits,
    ],
    [
      '{}',
      '{ headers: { a: { exact: b } } }',
      'entry [1]',
      filter('Mock', 'rules: [{ code: 200, match: … }, { code: 403 }]'),
    ],
    [
      '{ url: { prefix: / } }',
      '{ url: { prefix: /b }, policyRef: b }, { url: { prefix: / } }',
      'entry [1], because no entry of `urls`',
      filter(
        'RateLimiter',
        'defaultPolicyRef: a, policies: [{ name: a, limitRefreshPeriod: 1s }, { name: b, limitRefreshPeriod: 1m }], urls: [ … ]',
      ),
    ],
    ['uri', 'full', '`matchPart: full`', filter('Redirector', "match: '^http://a', replacement: b, matchPart: …")],
    ['postLogoutRedirectURI: https://a', 'logoutPath: /out, postLogoutRedirectURI: https://a', '`logoutPath`', login],
    [
      'serverSchemes: [a]',
      'serverSchemes: [a], verifiedSchemes: []',
      '`verifiedSchemes`',
      filter('OpenAPIValidator', 'document: a, …'),
    ],
    ['false', 'true', 'core rules', filter('WAF', 'paranoiaLevel: 2, loadOwaspCrs: …')],
    [
      'openai',
      'azure',
      '`providerType: azure`',
      within('AIGatewayController', 'providers: [{ name: a, baseURL: http://a, deploymentID: b, providerType: … }]'),
    ],
  ]);
});

describe('a syntax that the field lacks', () => {
  itWarns('UnsupportedSyntax', [
    ['{{ .claims.sub }}', '{"a":{"b":1}}', '`template`', header],
    ['pathPrefix: /a/**', 'pathPrefix: /a*b', '`pathPrefix: /a/`', path],
    ['pathPrefix: /a, rewriteTarget: /$1', 'pathRegexp: /a(.*), rewriteTarget: /$1', '`pathRegexp`', path],
    ['pathRegexp: /a, rewriteTarget: /$1', "pathRegexp: /a, rewriteTarget: '/${BASE}'", 'no group', path],
    ["path: /a, rewriteTarget: '/b?c=d'", 'path: /a, rewriteTarget: /b', 'is escaped', path],
    ["path: '/{a}', rewriteTarget: /$1", "path: '/{a}', rewriteTarget: '/b/{a}'", '`{name}`', radix],
    ['path: /, setHeaders: { a: $id }', "path: '/{id}', setHeaders: { a: $id $http_b }", 'inserts nothing', radix],
    ['.a.io', '*.a.io', 'no wildcard', within('HTTPServer', "port: 80, rules: [{ host: '…' }]")],
    [
      'pathPrefix: /:a/, stripPrefix: true',
      "pathRegexp: '^/[^/]+/', rewriteTarget: /",
      'instead of `stripPrefix`',
      path,
    ],
    [
      '{{ .req.Host }}',
      'constant',
      'takes variables',
      filter('ForwardAuth', "url: http://a, cache: { key: '…', durations: {} }"),
    ],
    ['$remote_addr', '${CLUSTER} ${cluster_name}', 'Rewriter', header],
    ['$1', '$2y$10$abc for $1.50', '"$1"', header],
    ['$(headers.host)', 'geolocation=(self)', 'sent as it is', header],
    ['%REQ(x-id)%', '%C3%BCBER%20%DFE%20', 'sent as it is', header],
    ['{id}', '</users/{id}>; rel=item', 'sent as it is', header],
    ['/users/{id}', '</users/{id}>', 'sent as it is', header],
    ['body: $uri', "body: 'query($uri: ID) { page(id: $uri) }'", '`template`', filter('RequestAdaptor')],
    ['del: [X-Internal-*]', 'del: [X-Internal]', 'no wildcard', filter('ResponseAdaptor', 'header: { … }')],
    ['replace: /v2/$1', 'replace: /odata/$metadata', '`regexpReplace`', newPath],
    [
      "regexpReplace: { regexp: (?P<a>.*), replace: '/$\\{a}' }",
      "regexpReplace: { regexp: (?P<a>.*), replace: '/${a}' }",
      '`${name}`',
      newPath,
    ],
    ['{ url: { prefix: /users/* } }', '{ url: { prefix: /Items(1)/a:b } }', '`prefix: /users/`', limits],
    ['{ url: { exact: /users/:id } }', "{ url: { exact: '${BASE}/a' } }", '`regex: ^/users/(?P<id>[^/]+)$`', limits],
    ['publicPaths: [{ pathPrefix: /a/*.css }]', 'publicPaths: [{ pathPrefix: /a/ }]', 'each path in full', login],
    ["body: '{{ .req.Host }}'", "body: '<p>{{ user.data.name }}</p>'", 'ResponseBuilder', mock],
    ['body: $host', 'body: "host=a\\necho $host"', 'Rewriter', mock],
    ['skipIf: $uri == /health', 'skipIf: $a$b', 'every request is admitted', auth],
    ["headers: { a: '{{ .req.Host }}' }", "headers: { a: '${host}' }", 'takes variables', auth],
    ['$uri', "'{path}'", '`{path}`', filter('FileServer', 'root: a, tryFiles: [ … ]')],
    ['items.*.id', 'items.$id', 'names and dots', filter('JSONMerger', 'parts: [{ namespace: a, pick: [ … ] }]')],
    ['*@a.example', 'orders:*', '`regexp`', filter('Validator', "claims: { a: { values: ['…'] } }")],
    ["path: '/users/{id}'", "path: '/{{ $host := .req.Host }}{{$host}}'", '`{{ .params.id }}`', step],
    ["query: { q: '{JWT.sub}' }, path: /", "query: { q: '{user{id} a {b}}' }, path: /", 'template', step],
    ["query: { q: '{id}' }, path: /", "query: { fields: 'id,picture{url}' }, path: /", 'template', step],
    ["headers: [{ key: a, values: ['*'] }]", "headers: [{ key: If-None-Match, values: ['*'] }]", '`regexp`', path],
    ["headers: { a: { exact: '*' } }", "headers: { if-match: { exact: '*' } }", '`regex`', candidate],
    ["pathRegexp: '~* [.]png$'", "pathRegexp: '^/~a/b{2}/*$'", '`(?i)`', path],
    ['headers: [{ key: a, values: [v2*] }]', "headers: [{ key: a, values: ['*/*'] }]", '`regexp`', path],
    [
      'matches: [{ path: { value: /a/** } }]',
      'matches: [{ path: { type: RegularExpression, value: /a/.* } }]',
      'value: /a/`',
      rule,
    ],
  ]);

  it('accepts the wildcards that a field has', () => {
    expect(filter('CORSAdaptor')("allowedHeaders: ['*'], exposedHeaders: ['*']")).toEqual([]);
    expect(filter('Rewriter')("steps: [{ do: [{ requestHeader: { name: X-*, value: '' } }] }]")).toEqual([]);
  });

  it('reports a credential once, and does not quote it', () => {
    const authorization = filter('RequestAdaptor', "header: { set: { Authorization: '…' } }");
    for (const value of ['a{hunter2}', '{{ hunter2 }}'])
      expect(authorization(value)).toEqual([expect.not.stringContaining('hunter2')]);
  });

  it.each([
    [
      "filters: [{ type: RequestHeaderModifier, requestHeaderModifier: { set: [{ name: X-Api-Key, value: 'a{hunter2}' }] } }]",
      rule,
    ],
    ["steps: [{ do: [{ requestHeader: { name: Authorization, value: 'a{hunter2}' } }] }]", filter('Rewriter')],
    ["url: 'http://a/?key={hunter2}'", filter('RemoteFilter')],
    ['skipIf: $http_x_key == hunter2', auth],
    [`template: 'header: { set: "Authorization: hunter2" }'`, filter('RequestAdaptor')],
  ])('does not quote the credential in %s', (fields, findings) => {
    expect(findings(fields)).toEqual([expect.not.stringContaining('hunter2')]);
  });

  it('does not displace the findings that refuse an edit', () => {
    const filters = Array.from({ length: 70 }, (_, n) => ({ name: `f${n}`, kind: 'RequestAdaptor', body: '$host' }));
    const found = findingsOf('Pipeline', { filters: [...filters, { name: 'z', kind: 'Mock', rule: [] }] });
    expect(found).toContainEqual(expect.stringMatching(/^UnknownField .*`rules`\?$/));
  });
});
