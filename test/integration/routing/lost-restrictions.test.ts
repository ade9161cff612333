// A restricted path that cannot be served as written must not leave its requests to an open path, and must close nothing
// else. Each row has a host of its own in one gateway. The client is never in the office, and has no key.

import { afterAll, expect, it } from 'vitest';
import { attaching, keyCheck } from '#test/support/fixtures/attached.ts';
import { backend, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { fc } from '#test/support/property.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

type Fields = Readonly<Record<string, unknown>>;
type Make = (host: string, name: string) => Fields;

const [port, securePort] = [await reservePort(), await reservePort()];
const origin = await startEchoUpstream('origin');

const nginx = (key: string, value: string) => ({ annotations: { [`nginx.ingress.kubernetes.io/${key}`]: value } });
const office = nginx('allowlist-source-range', '192.0.2.0/24');
const annotated = (...all: readonly ReturnType<typeof nginx>[]) => ({
  annotations: Object.fromEntries(all.flatMap(({ annotations }) => Object.entries(annotations))),
});
const snippet = (text: string) => nginx('configuration-snippet', text);
const password = annotated(nginx('auth-type', 'basic'), nginx('auth-secret', 'staff'));
const authServer = nginx('auth-url', `http://127.0.0.1:${origin.port}/`);
const foreignLogin = { annotations: { 'alb.ingress.kubernetes.io/auth-type': 'oidc' } };

/** `=/a` is an exact path. */
const paths =
  (list: readonly string[], meta = {}, hostOf = (host: string) => host): Make =>
  (host, name) => {
    const entries = list.map((path) => ({
      path: path.replace(/^=/, ''),
      pathType: path.startsWith('=') ? 'Exact' : 'ImplementationSpecific',
      backend: backend('app'),
    }));
    return ingress(name, { rules: [{ host: hostOf(host), http: { paths: entries } }] }, meta);
  };
const openIngress = paths(['/']);

const apiVersion = 'gateway.networking.k8s.io/v1';
const through = (name: string) => [
  { type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind: 'Filter', name } },
];
const guarded = (match: Fields, filter = 'key') => ({ matches: [match], filters: through(filter) });
const prefix = (value: string) => ({ path: { type: 'PathPrefix', value } });
const expression = (value: string) => ({ path: { type: 'RegularExpression', value } });
const rules =
  (list: readonly Fields[], hostsOf = (host: string): Fields => ({ hostnames: [host] }), kind = 'HTTPRoute'): Make =>
  (host, name) => ({
    apiVersion,
    kind,
    metadata: { name },
    spec: {
      parentRefs: [{ name: 'edge' }],
      ...hostsOf(host),
      rules: list.map((rule) => ({ backendRefs: [{ name: 'app', port: 80 }], ...rule })),
    },
  });
const openRoute = rules([{}]);

const server =
  (list: readonly Fields[], more: Fields = {}): Make =>
  (host, name) =>
    object('HTTPServer', name, {
      port,
      rules: [{ host, paths: list.map((path) => ({ backend: 'open', ...path })) }],
      ...more,
    });
const ipFilter = { allowIPs: ['192.0.2.0/24'], blockByDefault: true };
const ownAddresses = { allowIPs: ['127.0.0.0/8'], blockByDefault: true };
const radix = { routerKind: 'RadixTree' };

type Row = [title: string, objects: Make[], statuses: Record<string, number>];

const closing: Row[] = [
  [
    'Ingress: the login of another controller',
    [paths(['/admin/*'], foreignLogin), openIngress],
    { '/admin/a': 503, '/': 200 },
  ],
  ['Ingress: a star', [paths(['/admin/*'], office), openIngress], { '/admin/a': 503, '/administrator': 200, '/': 200 }],
  ['Ingress: an expression', [paths(['/admin(/|$)(.*)'], office), openIngress], { '/admin': 503, '/admins': 200 }],
  [
    'Ingress: alternatives',
    [paths(['/(admin|metrics)'], office), openIngress],
    { '/admin': 503, '/metrics/a': 503, '/shop': 200, '/': 200 },
  ],
  ['Ingress: a password', [paths(['/admin/*'], password), openIngress], { '/admin/a': 503 }],
  ['Ingress: an authentication server', [paths(['/admin/*'], authServer), openIngress], { '/admin/a': 503 }],
  ['Ingress: a snippet that denies', [paths(['/admin/*'], snippet('deny all;')), openIngress], { '/admin/a': 503 }],
  [
    'Ingress: a snippet that redirects to a login',
    [paths(['/admin/*'], snippet('if ($cookie_user = "") { return 302 /login; }')), openIngress],
    { '/admin/a': 503 },
  ],
  ['Ingress: a parameter', [paths(['/users/{id}/keys'], office), openIngress], { '/users/7/keys': 503, '/a': 200 }],
  ['Ingress: no leading slash', [paths(['admin'], office), openIngress], { '/admin/a': 503, '/a': 200 }],
  ['Ingress: an attached login', [paths(['/admin/*'], attaching('Filter/key')), openIngress], { '/admin/a': 503 }],
  [
    'Ingress: beside an exact path',
    [paths(['=/admin', '/admin/*'], office), openIngress],
    { '/admin': 403, '/admin/a': 503 },
  ],
  [
    'Ingress: a star inside a segment',
    [paths(['/admin', '/admin*'], office), openIngress],
    { '/admin/a': 403, '/admins': 503 },
  ],
  [
    'Ingress: above a longer path',
    [paths(['/admin/*'], office), paths(['/', '/admin/login'])],
    { '/admin/a': 503, '/admin/login': 200 },
  ],
  [
    'Ingress: beside another list',
    [paths(['/admin/*'], office), paths(['/'], nginx('allowlist-source-range', '127.0.0.0/8'))],
    { '/admin/a': 503, '/': 200 },
  ],
  ['Ingress: beside an HTTPRoute', [paths(['/admin/*'], office), openRoute], { '/admin/a': 503, '/': 200 }],
  ['HTTPRoute: a lookahead', [rules([guarded(expression('/admin(?!/login).*')), {}])], { '/admin/a': 500, '/a': 200 }],
  [
    'HTTPRoute: a star beside a prefix for one method',
    [rules([guarded({ ...prefix('/admin'), method: 'POST' }), guarded(prefix('/admin/*')), {}])],
    { '/admin/a': 500 },
  ],
  [
    'HTTPRoute: a star beside a narrower expression',
    [rules([guarded(expression('/admin(/|$)')), guarded(prefix('/admin/*')), {}])],
    { '/admin/a': 500 },
  ],
  [
    'HTTPRoute: alternatives in an exact path',
    [rules([guarded({ path: { type: 'Exact', value: '/(a|b)' } }), {}])],
    { '/a': 500, '/b': 500, '/c': 200 },
  ],
  ['HTTPRoute: a star', [rules([guarded(prefix('/admin/*'))]), openRoute], { '/admin/a': 500, '/a': 200 }],
  ['HTTPRoute: beside an Ingress', [rules([guarded(prefix('/admin/*'))]), openIngress], { '/admin/a': 500, '/a': 200 }],
  [
    'HTTPRoute: an unknown type',
    [rules([guarded({ path: { type: 'Prefix', value: '/admin' } }), {}])],
    { '/admin': 500, '/admins': 200 },
  ],
  ['HTTPRoute: a path as a text', [rules([guarded({ path: '/admin' }), {}])], { '/admin/a': 500, '/a': 200 }],
  ['HTTPRoute: a double slash', [rules([guarded(prefix('//admin')), {}])], { '/admin/a': 500, '/a': 200 }],
  [
    'HTTPRoute: `match`',
    [rules([{ match: prefix('/admin'), filters: through('key') }, {}])],
    { '/admin': 500, '/a': 200 },
  ],
  [
    'HTTPRoute: an invalid method',
    [rules([{ matches: [prefix('/api')] }, guarded({ ...prefix('/api'), method: 'get' })])],
    { '/api/a': 500 },
  ],
  [
    'HTTPRoute: an invalid method of an exact path',
    [
      rules([
        { matches: [{ path: { type: 'Exact', value: '/a' } }] },
        guarded({ path: { type: 'Exact', value: '/a' }, methods: ['GET'] }),
        {},
      ]),
    ],
    { '/a': 500, '/a/b': 200 },
  ],
  [
    'HTTPRoute: an invalid header',
    [rules([guarded({ headers: [{ type: 'RegularExpression', name: 'X-Debug', value: '(?!a)' }] }), {}])],
    { '/': 200 },
  ],
  [
    'HTTPRoute: an invalid check too',
    [rules([{ matches: [{ path: '/admin' }], filters: [{ type: 'ExternalAuth' }] }, {}])],
    { '/admin': 500, '/a': 200 },
  ],
  [
    'HTTPRoute: a hostname with a port',
    [
      rules([guarded(prefix('/admin')), { matches: [prefix('/b')] }], (host) => ({ hostnames: [`${host}:80`] })),
      openRoute,
    ],
    { '/admin': 500, '/b': 200 },
  ],
  [
    'HTTPRoute: a valid hostname beside an invalid one',
    [rules([guarded(prefix('/admin'))], (host) => ({ hostnames: [host, '?'] })), openRoute],
    { '/admin': 500, '/a': 200 },
  ],
  [
    'HTTPRoute: `hostname`',
    [rules([guarded(prefix('/admin'))], (host) => ({ hostname: host })), openRoute],
    { '/admin': 500, '/a': 200 },
  ],
  [
    'HTTPRoute: below a wildcard',
    [rules([guarded(prefix('/admin/*'))]), rules([{}], (host) => ({ hostnames: [host.replace('www', '*')] }))],
    { '/admin/a': 500, '/a': 200 },
  ],
  [
    'GRPCRoute: an invalid expression',
    [
      rules([guarded({ method: { type: 'RegularExpression', service: 'Admin(?!x)' } }), {}], undefined, 'GRPCRoute'),
      openRoute,
    ],
    { '/Admin/Drop': 200 },
  ],
  ['HTTPServer: a star', [server([{ pathPrefix: '/admin/*', ipFilter }, {}])], { '/admin/a': 503, '/a': 200 }],
  [
    'HTTPServer: an expression',
    [server([{ path: '/admin/.*', backend: 'locked' }, {}])],
    { '/admin/a': 503, '/a': 200 },
  ],
  [
    'HTTPServer: a prefix with RadixTree',
    [server([{ pathPrefix: '/admin', ipFilter }, { path: '/*' }], radix)],
    { '/admin/a': 503, '/a': 200 },
  ],
  [
    'HTTPServer: alternatives with RadixTree',
    [server([{ pathRegexp: '^/api/(keys|users)', ipFilter }, { path: '/*' }], radix)],
    { '/api/keys': 503, '/api/users': 503, '/a': 200 },
  ],
];

const served: Row[] = [
  [
    'Ingress: the same password in another spelling',
    [
      paths(
        ['/admin/*'],
        annotated(password, nginx('auth-secret', 'default/staff'), nginx('auth-secret-type', 'auth-file')),
      ),
      paths(['/'], password),
    ],
    { '/admin/a': 401 },
  ],
  [
    'Ingress: the same authentication server with other settings',
    [
      paths(['/admin/*'], annotated(authServer, nginx('auth-response-headers', 'X-User'), nginx('auth-method', 'GET'))),
      paths(['/'], authServer),
    ],
    { '/admin/a': 200 },
  ],
  [
    'Ingress: the same list, and a firewall that only logs',
    [paths(['/admin/*'], annotated(office, nginx('enable-modsecurity', 'true'))), paths(['/'], office)],
    { '/admin/a': 403 },
  ],
  [
    'Ingress: the same address with and without a length',
    [
      paths(['/a/*'], nginx('allowlist-source-range', '192.0.2.1')),
      paths(['/'], nginx('allowlist-source-range', '192.0.2.1/32')),
    ],
    { '/a/a': 403 },
  ],
  ...[
    "if ($request_method = 'OPTIONS') { return 204; }",
    'if ($http_x_forwarded_proto = http) { return 301 https://$host; }',
  ].map((text): Row => [`Ingress: ${text}`, [paths(['/a/*'], snippet(text)), openIngress], { '/a/a': 200 }]),
  [
    'HTTPRoute: a star beside its prefix, for the same method',
    [rules([...['/admin', '/admin/*'].map((path) => guarded({ ...prefix(path), method: 'GET' })), {}])],
    { '/admin/a': 400 },
  ],
  ...['^/admin/.*$', '/admin(/.*)?', '/admin(/|$)(.*)'].map((twin): Row => [
    `HTTPRoute: a star beside ${twin}`,
    [rules([guarded(prefix('/admin/*')), guarded(expression(twin)), {}])],
    { '/admin/a': 400 },
  ]),
  [
    'HTTPRoute: a redirect takes the requests',
    [
      rules([
        guarded(prefix('/admin/*')),
        { backendRefs: [], filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https' } }] },
      ]),
    ],
    { '/admin/a': 302 },
  ],
  [
    'HTTPServer: a star before its prefix, for the same method',
    [server([...['/admin/*', '/admin'].map((pathPrefix) => ({ pathPrefix, methods: ['GET'], ipFilter })), {}])],
    { '/admin/a': 403 },
  ],
  [
    'HTTPServer: a star before its expression',
    [server([{ path: '/admin/*', ipFilter }, { pathRegexp: '^/admin(/.*)?$', ipFilter }, {}])],
    { '/admin/a': 403 },
  ],
  [
    'HTTPServer: the same list for the whole server',
    [server([{ pathPrefix: '/admin/*', ipFilter: ownAddresses }, {}], { ipFilter: ownAddresses })],
    { '/admin/a': 200 },
  ],
  [
    'HTTPServer: a leftover prefix with RadixTree',
    [server([{ pathPrefix: '/admin/', ipFilter }, { path: '/admin/*', ipFilter }, { path: '/*' }], radix)],
    { '/admin/a': 403, '/admins': 200 },
  ],
  [
    'Ingress: both paths closed by a foreign login',
    [paths(['/admin', '/admin/*'], foreignLogin), openIngress],
    { '/admin/a': 503, '/': 200 },
  ],
  [
    'Ingress: a star beside its prefix',
    [paths(['/admin', '/admin/*'], office), openIngress],
    { '/admin/a': 403, '/': 200 },
  ],
  [
    'Ingress: an expression beside its prefix',
    [paths(['/admin', '/admin(/.*)?'], office), openIngress],
    { '/admin/a': 403 },
  ],
  [
    'Ingress: the same list in another spelling',
    [paths(['/admin/*'], office), paths(['/'], nginx('whitelist-source-range', '192.0.2.0/24 '))],
    { '/admin/a': 403 },
  ],
  [
    'Ingress: `use-regex` of another Ingress',
    [paths(['/admin/.*'], office), paths(['/'], nginx('use-regex', 'true'))],
    { '/admin/a': 403, '/': 200 },
  ],
  ['Ingress: no path takes the requests', [paths(['/*'], office), paths(['/api'])], { '/a': 404, '/api': 200 }],
  ['Ingress: a timeout', [paths(['/static/*'], nginx('proxy-read-timeout', '9')), openIngress], { '/static/a': 200 }],
  ['Ingress: a rate limit', [paths(['/api/*'], nginx('limit-rps', '900')), openIngress], { '/api/a': 200 }],
  [
    'Ingress: a list of all addresses',
    [paths(['/a/*'], nginx('allowlist-source-range', '0.0.0.0/0')), openIngress],
    { '/a/a': 200 },
  ],
  ['Ingress: a filter that sets a header', [paths(['/a/*'], attaching('Filter/header')), openIngress], { '/a/a': 200 }],
  ['Ingress: a placeholder', [paths(['/${APP}/admin'], office), openIngress], { '/a': 200 }],
  [
    'Ingress: an open path with a URL as its host',
    [paths(['/'], {}, (host) => `https://${host}`), openIngress],
    { '/': 200 },
  ],
  ['HTTPRoute: an open invalid rule', [rules([{ matches: [expression('/old(?!/keep).*')] }, {}])], { '/old/a': 200 }],
  ['HTTPRoute: a rate limit', [rules([guarded(prefix('/api/*'), 'limit'), {}])], { '/api/a': 200 }],
  [
    'HTTPRoute: a star beside its prefix',
    [rules([guarded(prefix('/admin')), guarded(prefix('/admin/*')), {}])],
    { '/admin/a': 400 },
  ],
  [
    'HTTPRoute: the same check in another route',
    [rules([guarded(expression('/admin(?!x).*'))]), rules([guarded({})])],
    { '/admin': 400 },
  ],
  ['HTTPRoute: no rule takes the requests', [rules([guarded(prefix('/admin/*'))])], { '/admin/a': 404 }],
  [
    'HTTPRoute: an unclear hostname',
    [rules([guarded({})], () => ({ hostnames: ['{{ host }}'] })), openRoute],
    { '/': 200 },
  ],
  [
    'HTTPServer: a star after its prefix',
    [server([{ pathPrefix: '/admin', ipFilter }, { pathPrefix: '/admin/*', ipFilter }, {}])],
    { '/admin/a': 403, '/a': 200 },
  ],
  [
    'HTTPServer: the same check in another pipeline',
    [server([{ pathPrefix: '/admin/*', backend: 'locked' }, { backend: 'also-locked' }])],
    { '/admin/a': 400 },
  ],
  ['HTTPServer: an open star', [server([{ pathPrefix: '/static/*' }, {}])], { '/static/a': 200 }],
  [
    'HTTPServer: a star with RadixTree',
    [server([{ path: '/admin/*', ipFilter }, { path: '/*' }], radix)],
    { '/admin/a': 403, '/a': 200 },
  ],
];

const urlAsHost: Row = ['', [paths(['/admin'], office, (host) => `https://${host}/`), openIngress], {}];
const rows = [...closing, ...served, urlAsHost];
const hostOf = (row: Row): string => `www.row${rows.indexOf(row)}.test`;
const objectsOf = (row: Row): Fields[] => row[1].map((make, at) => make(hostOf(row), `row${rows.indexOf(row)}-${at}`));

const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${origin.port}` }] }] };
const world = await startWorld({
  operatorFlags: { 'ingress-ports': `${port},${securePort}`, 'nginx-snippets': 'true' },
  manifests: {
    'all.yaml': manifest(
      ...service('app', origin.port),
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'staff' }, stringData: { auth: 'ada:{PLAIN}secret' } },
      object('Filter', 'key', keyCheck),
      object('Filter', 'header', { kind: 'RequestAdaptor', header: { set: { 'X-Site': 'shop' } } }),
      object('Filter', 'limit', {
        kind: 'RateLimiter',
        policies: [{ name: 'all', limitForPeriod: 900 }],
        defaultPolicyRef: 'all',
        urls: [{ url: { prefix: '/' } }],
      }),
      pipeline('open', [proxy]),
      pipeline('locked', [{ name: 'key', ...keyCheck }, proxy]),
      pipeline('also-locked', [{ name: 'check', ...keyCheck }, proxy]),
      {
        apiVersion,
        kind: 'Gateway',
        metadata: { name: 'edge' },
        spec: { gatewayClassName: 'easegress', listeners: [{ name: 'http', port, protocol: 'HTTP' }] },
      },
      ...rows.flatMap(objectsOf),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await origin[Symbol.asyncDispose]();
});

async function outcomeOf(row: Row) {
  const statuses: Record<string, number> = {};
  for (const path of Object.keys(row[2])) statuses[path] = (await world.get(port, path, hostOf(row))).status;
  const findings = world.findings(`${String(objectsOf(row)[0]?.['kind'])} row${rows.indexOf(row)}-0`);
  return { statuses, isReported: findings.some((finding) => finding.startsWith('RestrictedPathClosed')) };
}

it.each(closing.map((row) => [row[0], row] as const))('closes the literal start: %s', async (_, row) => {
  expect(await outcomeOf(row)).toEqual({ statuses: row[2], isReported: true });
});

it.each(served.map((row) => [row[0], row] as const))('closes nothing: %s', async (_, row) => {
  expect(await outcomeOf(row)).toEqual({ statuses: row[2], isReported: false });
});

it('keeps the paths of a restricted Ingress whose host is a URL from the open Ingress', async () => {
  const status = async (path: string) => (await world.get(port, path, hostOf(urlAsHost))).status;
  expect([await status('/admin'), await status('/')]).toEqual([403, 200]);
});

it.each([
  ['HTTPRoute: an invalid header', 'GET / HTTP/1.1\r\nX-Debug: 1', /^500 /],
  [
    'GRPCRoute: an invalid expression',
    'POST /Admin/Drop HTTP/1.1\r\nContent-Type: application/grpc',
    /grpc-status|^503 /,
  ],
])('keeps the valid conditions of a closed match: %s', async (title, head, refusal) => {
  const host = hostOf(closing.find(([each]) => each === title) ?? urlAsHost);
  const answer = await world.ask(port, `${head}\r\nHost: ${host}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`);
  expect(`${answer.status} ${JSON.stringify(answer)}`).toMatch(refusal);
});

it('closes the path only while another object would serve its requests', async () => {
  await world.write('edit.yaml', manifest(paths(['/admin/*'], office)('edit.test', 'edit')));
  const status = async () => (await world.get(port, '/admin/a', 'edit.test')).status;
  const alone = await status();
  await world.write('open.yaml', manifest(openRoute('edit.test', 'edit')));
  const beside = await status();
  await world.remove('open.yaml');
  expect([alone, beside, await status()]).toEqual([404, 503, 404]);
});

it('serves a client without a key exactly the paths that it would get with the intended prefix', async () => {
  const neighbour = fc.record({
    path: fc.constantFrom('/', '/a', '/a/b/c', '/b'),
    isRoute: fc.boolean(),
    isGuarded: fc.boolean(),
  });
  const site = fc.record({
    written: fc.constantFrom('/a/b/*', '/a/b/.*', '/a/b(/|$)(.*)', '/a/b/{id}', 'a/b'),
    isRoute: fc.boolean(),
    others: fc.uniqueArray(neighbour, { selector: ({ path }) => path }),
  });
  const sites = await fc.sample(site, { numRuns: 30 });
  const make = (path: string, isRoute: boolean, isGuarded: boolean): Make =>
    isRoute
      ? rules([isGuarded ? guarded(prefix(path)) : { matches: [prefix(path)] }])
      : paths([path], isGuarded ? attaching('Filter/key') : {});
  const objects = sites.flatMap(({ written, isRoute, others }, at) =>
    Object.entries({ written, meant: '/a/b' }).flatMap(([name, path]) =>
      [make(path, isRoute, true), ...others.map((one) => make(one.path, one.isRoute, one.isGuarded))].map(
        (one, index) => one(`${name}${at}.test`, `${name}${at}-${index}`),
      ),
    ),
  );
  await world.write('random.yaml', manifest(...objects));
  for (const [at, one] of sites.entries()) {
    for (const path of ['/', '/a/x', '/a/bc', '/b', '/a/b/x', '/a/b/c/x']) {
      const isServed = async (name: string) => (await world.get(port, path, `${name}${at}.test`)).status === 200;
      expect({ ...one, path, isServed: await isServed('written') }).toEqual({
        ...one,
        path,
        isServed: await isServed('meant'),
      });
    }
  }
});
