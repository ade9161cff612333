import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { consumer, keyOf } from '#test/support/fixtures/consumers.ts';
import { hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { diff, reportOf } from '#test/support/gateway/diff-manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { diffCommand } from './diff.ts';
import type { Report } from './report.ts';

type Fields = Readonly<Record<string, unknown>>;

const proxy = (pool: Fields = {}) => ({
  name: 'proxy',
  kind: 'Proxy',
  pools: [{ servers: [{ url: 'http://app:80' }], ...pool }],
});
const login = (more: Fields = {}, secret = 'keys') => ({
  name: 'login',
  kind: 'Validator',
  jwt: { algorithm: 'HS256', secret: { valueFrom: { secretKeyRef: { name: secret, key: 'jwt' } } }, ...more },
});
const web = (...paths: Fields[]) => [
  server('web', 80, paths),
  pipeline('closed', [login(), proxy()]),
  pipeline('open', [proxy()]),
  pipeline('other', [proxy({ servers: [{ url: 'http://other:80' }] })]),
];
const through = (filters: Fields[], more: Fields = {}, port: Fields = {}) => [
  server('web', 80, [route('/', 'p')], port),
  pipeline('p', filters, more),
];
const listed = (...allowIPs: string[]) => route('/admin', 'open', { ipFilter: { allowIPs } });
const nginx = (configured: Record<string, string>, name = 'shop') => {
  const annotations = Object.fromEntries(
    Object.entries(configured).map(([key, value]) => [`nginx.ingress.kubernetes.io/${key}`, value]),
  );
  return [ingress(name, { ingressClassName: 'nginx', rules: [hostRule('a.test', { '/': 'app' })] }, { annotations })];
};
const shop = (namespace: string, more: Fields = {}) =>
  ingress(
    'shop',
    { ingressClassName: 'easegress', rules: [hostRule('a.test', { '/': 'app' })], ...more },
    { namespace },
  );
const secured = () => [
  shop('default', { tls: [{ hosts: ['a.test'], secretName: 'tls' }] }),
  tlsSecret('tls', testAuthority('diff').server('a.test')),
];
const ofGateway = (kind: string, spec: Fields, name = 'a') => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind,
  metadata: { name },
  spec,
});
const split = (protocol: string, weight: number, name = 'a') => [
  ofGateway('Gateway', { gatewayClassName: 'easegress', listeners: [{ name, protocol, port: 9000 }] }, name),
  ofGateway(
    `${protocol}Route`,
    {
      parentRefs: [{ name }],
      rules: [
        {
          backendRefs: [
            { name: 'old', port: 80, weight },
            { name: 'new', port: 80 },
          ],
        },
      ],
    },
    name,
  ),
];
const global = (filters: Fields[], fallthrough = {}) => [
  ...through([proxy()], {}, { globalFilter: 'all' }),
  object('GlobalFilter', 'all', { beforePipeline: { filters }, fallthrough }),
];
const inline = (text: string, name = 'f') => [
  object('FunctionSpec', name, {
    runtime: 'inline',
    route: { path: '/f', pathType: 'Exact' },
    source: { inline: `export default () => new Response('${text}')` },
  }),
];
const broker = (more: Fields) => [
  object('MQTTProxy', 'm', { port: 1883, ...more }),
  pipeline('bans', [{ name: 'bans', kind: 'ConnectControl', bannedClients: ['x'] }]),
];
const devices = testAuthority('devices');
const { certificate: cert, key: brokerKey } = devices.server('localhost');
const withClientCa = { useTLS: true, certificate: [{ cert, key: brokerKey }], caCertBase64: btoa(devices.ca) };
const limit = (limitForPeriod: number) => ({
  name: 'limit',
  kind: 'RateLimiter',
  policies: [{ name: 'a', limitForPeriod, limitRefreshPeriod: '1s' }],
  urls: [{ url: { prefix: '/' }, policyRef: 'a' }],
});
const guarded = through([login(), proxy()]);
const customers = (ada: Fields = {}, requestsPerDay = 10) => [
  ...through([{ name: 'keys', kind: 'ConsumerAuth' }, proxy()]),
  object('Plan', 'free', { quota: { requestsPerDay } }),
  consumer('ada', { plan: 'free', ...ada }),
];
const hidden = [
  web(route('/admin', 'closed')),
  web(route('/admin/export', 'open'), route('/admin', 'closed')),
] as const;

it('shows the login that a new prefix hides', async () => {
  const { code, out } = await diff(...hidden);
  expect(code).toBe(1);
  expect(out).toBe(`Less protected
  GET http://any.invalid/admin/export
    lost: login (Validator)
    filters: Validator, Proxy → Proxy
    was: /admin* of HTTPServer default/web
    now: /admin/export* of HTTPServer default/web

1 change, 1 less protected
`);
});

it.each([
  ['follows the call', through([proxy(), login()])],
  ['the flow leaves out', through([login(), proxy()], { flow: [{ filter: 'proxy' }] })],
])('reports a route as no longer served with a login that %s', async (_, after) => {
  expect((await reportOf(guarded, after)).changes).toMatchObject([{ kinds: ['no-longer-served'] }]);
});

it.each<[string, Fields[], Fields[]]>([
  [
    'requests can get past login',
    guarded,
    through([login(), proxy()], { flow: [{ filter: 'login', jumpIf: { invalid: 'proxy' } }, { filter: 'proxy' }] }),
  ],
  ['lost: login', guarded, through([proxy()])],
  ['lost: jwt.audiences of login', through([login({ audiences: ['shop'] }), proxy()]), guarded],
  ['Plan default/free is allowed more: quota.day', customers(), customers({}, 20)],
  ['lost: disabled of Consumer default/ada', customers({ disabled: true }), customers()],
  ['lost: login', global([login()]), global([login()], { beforePipeline: true })],
  [
    'POST http',
    web(route('/', 'closed'), route('/', 'open')),
    web(route('/', 'closed', { methods: ['GET'] }), route('/', 'open')),
  ],
  [
    'with x-debug: 1',
    web(route('/', 'closed')),
    web(route('/', 'open', { headers: [{ key: 'X-Debug', values: ['1'] }] }), route('/', 'closed')),
  ],
  [
    '/admin.*\\.png',
    web(route('/admin', 'closed')),
    web({ pathRegexp: '\\.png$', backend: 'open' }, route('/admin', 'closed')),
  ],
  ['from 10.0.1.0', web(listed('10.0.0.0/24')), web(listed('10.0.0.0/16'))],
  [
    'lost: the address list',
    web(listed('10.0.0.0/24'), route('/', 'other')),
    web(route('/admin', 'open'), route('/', 'other')),
  ],
  [
    'refuses fewer',
    nginx({ 'whitelist-source-range': '10.0.0.0/24' }),
    nginx({ 'whitelist-source-range': '10.0.0.0/8' }),
  ],
  ['lost: ', nginx({ 'auth-type': 'basic', 'auth-secret': 'users' }), nginx({})],
  ['lost: the redirect to HTTPS', secured(), [shop('default')]],
  ['lost: secure', through([{ name: 'secure', kind: 'RedirectorV2', scheme: 'https' }]), through([proxy()])],
  ['lost: setHeaders.x-user', web(route('/', 'open', { setHeaders: { 'X-User': 'guest' } })), web(route('/', 'open'))],
  ['lost: the binding', guarded, through([login(), proxy()], {}, { address: '' })],
  ['lost: the ACL', broker({ aclFile: 'topic read a/#' }), broker({})],
  ['lost: user names', broker({ ...withClientCa, usernameFromCertificate: true }), broker(withClientCa)],
  ['lost: bans', broker({ rules: [{ when: { packetType: 'Connect' }, pipeline: 'bans' }] }), broker({})],
])('%#: reports a change as less protected, but not its reverse: %s', async (text, before, after) => {
  expect(JSON.stringify((await reportOf(before, after)).changes[0])).toMatch(new RegExp(`less-protected.*${text}`));
  expect((await diff(before, after, ['--fail-on', 'less-protected'])).code).toBe(1);
  expect(await diff(after, before, ['--fail-on', 'less-protected'])).toMatchObject({ code: 0 });
});

it.each<[string, string, Fields[], Fields[]]>([
  ['now-served', 'backend: http://app:80', web(route('/a', 'open')), web(route('/', 'open'))],
  ['other-protection', 'Consumer default/ada changes: keys', customers(), customers({ keys: [keyOf('another')] })],
  ['new-consumer', 'Consumer default/bob is new, without a plan', customers(), [...customers(), consumer('bob')]],
  ['new-consumer', 'bob is new', customers().slice(0, 2), [...customers().slice(0, 2), consumer('bob')]],
  [
    'new-consumer',
    'Plan default/gold is new',
    customers(),
    [...customers(), object('Plan', 'gold', {}), consumer('bob', { plan: 'gold' })],
  ],
  [
    'other-protection',
    'shares a key or identity with ada',
    customers(),
    [...customers().slice(0, 3), consumer('bob', { keys: [keyOf('key-of-ada')] })],
  ],
  ['other-filters', 'Consumer default/ada is removed', customers(), customers().slice(0, 3)],
  ['no-longer-served', '503', web(route('/', 'open')), web(route('/', 'missing'))],
  ['other-backend', 'b/app:http → a/app:http', [shop('b')], [shop('a'), shop('b')]],
  ['other-backend', 'default/new:80 (25 %)', split('HTTP', 9), split('HTTP', 3)],
  ['other-backend', 'udp://', [...split('UDP', 9), ...udp()], [...split('UDP', 3), ...udp()]],
  ['other-backend', 'function default/f', inline('a'), inline('b')],
  [
    'other-filters',
    "server's path: /a → /b",
    web(route('/a', 'open')),
    web(route('/a', 'open', { rewriteTarget: '/b' })),
  ],
  ['other-filters', 'Cache, Proxy', through([proxy()]), through([{ name: 'cache', kind: 'Cache' }, proxy()])],
  ['other-protection', 'Validator.jwt.secret changes', guarded, through([login({}, 'new'), proxy()])],
  ['other-certificate', 'a.test until', secured(), secured()],
  ['other-limits', 'limitForPeriod: 9 → 5', through([limit(9), proxy()]), through([limit(5), proxy()])],
  ['other-limits', '1000ms → 2000ms', through([proxy({ timeout: '1s' })]), through([proxy({ timeout: '2s' })])],
])('%s: %s', async (kind, text, before, after) => {
  const { changes, undecided } = await reportOf(before, after);
  expect([changes.map(({ kinds }) => kinds[0]), undecided]).toEqual([[kind], []]);
  expect(JSON.stringify(changes)).toContain(text);
});

it('names the changed objects behind a route', async () => {
  const { out } = await diff(guarded, through([proxy()]));
  expect(out).toContain('changed: Pipeline default/p\n');
  expect((await reportOf(customers(), customers({}, 5))).changes[0]?.objects).toEqual(['Plan default/free']);
});

describe('a new route to a server', () => {
  const firewall = { name: 'waf', kind: 'WAF' };
  const behind = (name: string, ...filters: Fields[]) => pipeline(name, [...filters, proxy()]);
  const allowList = { 'whitelist-source-range': '10.0.0.0/8' };
  const second = (annotations = {}) =>
    ingress('b', { ingressClassName: 'nginx', rules: [hostRule('b.test', { '/': 'app' })] }, { annotations });
  const adding = (added: Fields, ...paths: Fields[]): [Fields[], Fields[]] => {
    const more = [behind('inspected', firewall), behind('limited', limit(5))];
    return [
      [...web(...paths), ...more],
      [...web(added, ...paths), ...more],
    ];
  };

  it.each<[string, boolean, Fields[], Fields[]]>([
    ['that has a login', true, ...adding(route('/new', 'open'), route('/admin', 'closed'))],
    ['that has an address list', true, ...adding(route('/new', 'open'), listed('10.0.0.0/8'))],
    ['that has a firewall', true, ...adding(route('/new', 'open'), route('/admin', 'inspected'))],
    ['with a limit instead of the login', true, ...adding(route('/new', 'limited'), route('/admin', 'closed'))],
    ['from a catch-all', true, ...adding(route('/new', 'open'), route('/admin', 'closed'), route('/', 'other'))],
    ['whose Ingress has an address list', true, nginx(allowList), [...nginx(allowList), second()]],
    ['with a login of its own', false, ...adding(route('/new', 'closed'), listed('10.0.0.0/8'))],
    ['that has an open route', false, ...adding(route('/new', 'open'), route('/a', 'closed'), route('/b', 'open'))],
    ['that had no route', false, ...adding(route('/new', 'other'), route('/admin', 'closed'))],
    [
      'with the same address list',
      false,
      nginx(allowList),
      [...nginx(allowList), second({ 'nginx.ingress.kubernetes.io/whitelist-source-range': '10.0.0.0/8' })],
    ],
  ])('%s is less protected: %s', async (_, isWeaker, before, after) => {
    const { code, out } = await diff(before, after, ['--fail-on', 'less-protected']);
    expect([code, out.includes('all other routes to')], out).toEqual([Number(isWeaker), isWeaker]);
  });
});

it('names each host that a new default certificate does not cover', async () => {
  const hosts = ['a.test', 'b.test', 'c.test'];
  const state = (name: string) => [
    shop('default', { tls: [{ hosts }], rules: hosts.map((host) => hostRule(host, { '/': 'app' })) }),
    tlsSecret('pair', testAuthority('diff').server(name)),
  ];
  const { out } = await diff(state('a.test'), state('b.test'), ['--default-certificate', 'default/pair', '-o', 'json']);
  const rejected = (JSON.parse(out) as Report).changes.filter(({ details }) => details[0]?.includes('reject'));
  expect(rejected.map(({ example }) => /\w\.test/.exec(example)?.[0])).toEqual(['a.test', 'c.test']);
  expect(out).toMatch(/a\.test until \S+ → b\.test until/);
});

const policy = (more: Fields) => ({ policies: [{ ...limit(5).policies[0], ...more }] });
const limited = (url: Fields, more: Fields = {}) => ({ url, policyRef: 'a', ...more });
const twoLimits = { ...limit(5), policies: [...limit(5).policies, { name: 'wide', limitRefreshPeriod: '1s' }] };
const deny = (pathPrefix: string, code = 403) => ({
  name: 'deny',
  kind: 'Mock',
  rules: [{ match: { pathPrefix }, code }],
});
const external = { kind: 'ForwardAuth', url: 'https://auth.test/', copyHeaders: ['X-User'] };
const cors = { kind: 'CORSAdaptor', allowedOrigins: ['https://a.test'] };
const apiKey = (more: Fields) => ({ kind: 'Validator', headers: { 'X-Key': { values: ['a'], ...more } } });
const secure = { servers: [{ url: 'https://app.test' }] };
const canary = { servers: [{ url: 'https://new.test' }], filter: { policy: 'random', permil: 1 } };
const forwarding = (...forwardTo: string[]) => ({
  kind: 'GRPCProxy',
  pools: [{ loadBalance: { policy: 'forward', forwardKey: 'x-to', forwardTo } }],
});
const firstKind = async (before: Fields, after: Fields) => {
  const state = (filter: Fields) => through([{ ...filter, name: 'edited' }, proxy()]);
  return (await reportOf(state(before), state(after))).changes[0]?.kinds[0];
};

it.each<[Fields, Fields]>([
  [limit(5), limit(9)],
  [limit(5), { exemptIPs: ['0.0.0.0/0'] }],
  [{ ...limit(5), exemptIPs: ['10.1.0.0/16'] }, { exemptIPs: ['10.0.0.0/8'] }],
  [limit(5), policy({ limitRefreshPeriod: '1ms' })],
  [{ ...limit(5), ...policy({ scope: 'fleet' }) }, limit(5)],
  [{ ...limit(5), ...policy({ limitBy: { clientAddress: true } }) }, policy({ limitBy: { header: 'X-Id' } })],
  [limit(5), { urls: [limited({ prefix: '/api' })] }],
  [limit(5), { urls: [limited({ prefix: '/' }, { methods: ['GET'] })] }],
  [twoLimits, { urls: [limited({ exact: '/login' }, { policyRef: 'wide' }), limited({ prefix: '/' })] }],
  [login({ audiences: ['a'] }), login({ audiences: ['a', 'b'] })],
  [login({ claims: { role: { values: ['a'] } } }), login({ claims: { role: { values: ['a', 'b'] } } })],
  [login({ claims: { role: { values: ['a'] } } }), login()],
  [login(), login({ clockTolerance: '24h' })],
  [apiKey({}), apiKey({ regexp: '.*' })],
  [external, { skipIf: '$http_x_skip' }],
  [external, { copyHeaders: [] }],
  [external, { url: 'http://auth.test/' }],
  [cors, { allowedOrigins: ['*'] }],
  [cors, { allowedOrigins: [] }],
  [cors, { allowCredentials: true }],
  [deny('/admin'), deny('/admin/users')],
  [deny('/admin', 404), { rules: [] }],
  [{ kind: 'RequestAdaptor', header: { del: ['X-User'] } }, { header: { del: ['X-Other', 'X-Debug'] } }],
  [{ kind: 'FileServer', root: '/srv' }, { dotfiles: true }],
  [proxy(), proxy({ memoryCache: { shareAuthenticated: true } })],
  [{ kind: 'Proxy', pools: [canary, secure] }, { pools: [{ ...canary, tlsVerify: false }, secure] }],
  [forwarding('a:1'), forwarding('a:1', 'b:1')],
])('%#: finds the weaker side of %j and %j', async (strict, edit) => {
  expect(await firstKind(strict, { ...strict, ...edit })).toBe('less-protected');
  expect(await firstKind({ ...strict, ...edit }, strict)).toMatch(/^other-/);
});

it.each<[string, Fields, Fields]>([
  ['other-protection', apiKey({}), apiKey({ values: ['a', 'b'] })],
  ['other-filters', apiKey({ values: ['a', 'b'] }), apiKey({})],
  ['other-filters', login(), login({ issuer: 'https://a.test' })],
  ['other-limits', external, { timeout: '1s' }],
  ['other-limits', limit(5), { ...policy({ name: 'b' }), urls: [limited({ prefix: '/' }, { policyRef: 'b' })] }],
  ['other-backend', { kind: 'Proxy', pools: [secure] }, { pools: [canary, secure] }],
])('%#: only reports %s', async (kind, before, edit) => {
  expect(await firstKind(before, { ...before, ...edit })).toBe(kind);
});

it.each<Fields>([
  deny('/actuator'),
  { ...limit(5), urls: [limited({ prefix: '/actuator' })] },
  {
    name: 'deny',
    kind: 'Rewriter',
    steps: [{ when: [{ value: '$uri', matches: '^/actuator' }], do: [{ respond: { status: 403 } }] }],
  },
])('a $kind is only lost for the paths that it guards', async (guard) => {
  const lostAt = async (added: Fields, rest = route('/', 'site')) => {
    const state = (...paths: Fields[]) => [...web(...paths, rest), pipeline('site', [guard, proxy()])];
    const { changes } = await reportOf(state(), state(added));
    return changes.filter(({ kinds }) => kinds[0] === 'less-protected').map(({ example }) => example);
  };
  expect(await lostAt(route('/blog/', 'other'))).toEqual([]);
  expect(await lostAt(route('/a', 'open'))).toEqual(['GET http://any.invalid/actuator']);
  expect(await lostAt(route('/actuator/env', 'open'))).toHaveLength(1);
  expect(await lostAt({ pathRegexp: '^/a.*env$', backend: 'open' })).toHaveLength(1);
  expect(await lostAt(route('/v1/a', 'open'), route('/v1/', 'site', { rewriteTarget: '/' }))).toHaveLength(1);
});

it.each<[string, string, string, string]>([
  ['less-protected', 'limit-rps', '5', '500'],
  ['less-protected', 'limit-whitelist', '10.0.0.0/8', '0.0.0.0/0'],
  ['less-protected', 'denylist-source-range', '10.0.0.0/8', '10.0.0.0/16'],
  ['less-protected', 'force-ssl-redirect', 'true', 'false'],
  ['other-filters', 'denylist-source-range', '10.0.0.0/16', '10.0.0.0/8'],
  ['other-filters', 'upstream-vhost', 'a.test', 'b.test'],
])('%s: the annotation %s from %s to %s', async (kind, key, before, after) => {
  const state = (value: string) => nginx({ 'limit-rps': '5', [key]: value });
  expect((await reportOf(state(before), state(after))).changes[0]?.kinds[0]).toBe(kind);
});

it('names the objects that it skips', async () => {
  const other = (host: string) => [
    shop('default', { ingressClassName: 'kong', rules: [hostRule(host, { '/': 'app' })] }),
  ];
  const { code, out } = await diff(other('a.test'), other('b.test'), ['--fail-on', 'skipped']);
  expect([code, out]).toEqual([1, expect.stringMatching(/Ingress default\/shop: .*kong[^]*1 edited object skipped/)]);
  const same = await diff(other('a.test'), other('a.test'), ['--fail-on', 'skipped']);
  expect([same.code, same.err]).toEqual([0, expect.stringContaining('not compared: Ingress default/shop')]);
});

it.each([
  ['easegress-separate', ['other-protection', 'no-longer-served']],
  ['easegress', []],
])('knows whether a route gets another address in the class %s', async (gatewayClassName, kinds) => {
  const listeners = [{ name: 'http', protocol: 'HTTP', port: 80 }];
  const on = (name: string) => [
    ...['internal', 'public'].map((each) => ofGateway('Gateway', { gatewayClassName, listeners }, each)),
    ofGateway('HTTPRoute', { parentRefs: [{ name }], rules: [{ backendRefs: [{ name: 'app', port: 80 }] }] }),
  ];
  expect((await reportOf(on('internal'), on('public'))).changes.map((change) => change.kinds[0])).toEqual(kinds);
});

function udp(): Fields[] {
  const spec = { ports: [{ port: 80, protocol: 'UDP' }] };
  return ['old', 'new'].map((name) => ({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec }));
}

it('reports no change if objects and filters are only renamed', async () => {
  const named = (name: string) => [
    server(
      name,
      80,
      ['^/a.*x', '^/a.*y'].map((pathRegexp) => ({ pathRegexp, backend: name })),
    ),
    pipeline(name, [{ ...login({}, name), name }, proxy({ servers: [], service: { name, port: 'http' } })]),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData: { jwt: 'ab'.repeat(32) } },
    ...service(name, 81),
    ...nginx({ 'limit-rps': '5', 'auth-url': 'http://auth/' }, name),
    ...split('HTTP', 2, name),
    ...inline('same', name),
  ];
  expect(await diff(named('one'), named('two').toReversed())).toMatchObject({
    code: 0,
    out: 'No changes for requests\n',
  });
});

it('says that it cannot decide about overlapping expressions', async () => {
  const paths = [
    { pathRegexp: '^/.*admin', backend: 'closed' },
    { pathRegexp: '^/.*public', backend: 'open' },
  ];
  const { code, out } = await diff(web(...paths), web(...paths.toReversed()));
  expect(code).toBe(1);
  expect(out).toContain('the paths ^/.*admin and ^/.*public may overlap');
});

it.each(['text', 'json', 'markdown'])('prints no secret as %s', async (form) => {
  const state = (secret: string) => [
    server('web', 80, [
      route('/a', 'p', {
        headers: [{ key: 'X-Api-Key', values: [secret] }],
        queries: [{ key: 'token', values: [secret] }],
      }),
      route('/b', 'p', { setHeaders: { 'X-Mode': secret } }),
    ]),
    pipeline(
      'p',
      [
        login({ secret: secret.repeat(8) }),
        { name: 'add', kind: 'RequestAdaptor', header: { set: { Authorization: secret } } },
        proxy({ servers: [{ url: `http://app/${secret}` }] }),
      ],
      { data: { pin: Number(secret) } },
    ),
  ];
  const { out, err } = await diff(state('77777771'), state('77777772'), ['-o', form]);
  expect(out).toContain('Authorization changes');
  expect(out + err).not.toContain('7777777');
});

it('says what share of logged requests a change touches', async () => {
  const log = [
    '{"http.request.method":"GET","url.path":"/admin/export/7","server.address":"a.test","server.port":80}',
    '[2026-01-01T00:00:00Z] [10.0.0.1:4 10.0.0.1 GET /admin HTTP/1.1 200] [1ms rx:1B tx:2B] [a.test "curl"] []',
    'a.test/admin/users',
    'POST a.test/',
  ].join('\r\n');
  const { out } = await diff(...hidden, ['--requests', '-'], log);
  expect(out).toMatch(/export {2}\(25 % of requests\)[^]*25 % of 4 logged requests/);
  expect((await diff(web(listed('10.0.0.0/8')), web(listed('11.0.0.0/8')), ['--requests', '-'], log)).out).toContain(
    'from 10.0.0.0  (25 %',
  );
});

describe('--from', () => {
  it('takes a git revision, and leaves the repository alone', async () => {
    using top = mkdtempDisposableSync(path.join(tmpdir(), 'diff-'));
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@a.test', ...args], {
        cwd: top.path,
        encoding: 'utf8',
        stdio: 'pipe',
      });
    const folder = path.join(top.path, 'my gateway');
    const file = path.join(folder, 'web.yaml');
    const from = (revision: string, place = folder) => runCommand(diffCommand, ['--from', revision, place]);
    git('init');
    git('commit', '--allow-empty', '-m', 'empty');
    mkdirSync(folder);
    writeFileSync(file, manifest(...hidden[0]));
    git('add', '.');
    git('commit', '-m', 'first');
    expect((await from('HEAD')).code).toBe(0);
    expect((await from('HEAD~')).out).toContain('Now served');
    writeFileSync(file, `\ufeff${manifest(...hidden[1])}`, 'utf16le');
    for (const place of [top.path, folder, file]) expect((await from('HEAD', place)).out).toContain('lost: login');
    await expect(from('mian')).rejects.toThrow('mian is neither a path nor a git revision');
    writeFileSync(file, '{');
    expect(await from('HEAD')).toMatchObject({ code: 2, out: '' });
    expect(git('status', '--short')).toBe(' M "my gateway/web.yaml"\n');
  });
});
