// Compares the response that a client gets with the prediction of `explain`, and checks that the tools name the annotation
// or field that decides.

import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Prediction } from '#operator/admin/explain/prediction.ts';
import { consoleCommand } from '#operator/commands/console.ts';
import { explainCommand } from '#operator/commands/explain/explain.ts';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { ask, get } from '#test/support/clients/answers.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { edgeGateway, edgeRoute, keyCheck } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const parts = new AsyncDisposableStack();
const ports = { own: 0, one: 0, ingress: 0 };
let flags: Record<string, string>;
let world: World;
let client: ConsoleClient;
let objects = '';

const office = { 'allowlist-source-range': '192.0.2.0/24' };
const attaching = 'easegress.ingress.kubernetes.io/filters';
const annotationsByHost: Record<string, Record<string, string>> = {
  office: { ...office, 'enable-cors': 'true' },
  older: { 'whitelist-source-range': '192.0.2.0/24' },
  inside: { 'allowlist-source-range': '127.0.0.0/8' },
  denied: { 'allowlist-source-range': '127.0.0.0/8', 'denylist-source-range': '127.0.0.1' },
  paged: { ...office, 'custom-http-errors': '403' },
  rendered: { ...office, 'custom-http-errors': '403', 'default-backend': 'app' },
  any: { ...office, satisfy: 'any', 'auth-url': 'http://127.0.0.1:9/check?key=canary' },
  limited: { 'limit-rps': '100' },
  moved: { 'permanent-redirect': 'https://new.test$request_uri' },
  root: { 'app-root': '/app' },
  rewritten: { 'rewrite-target': 'https://new.test/start' },
  'www.bare': { 'from-to-www-redirect': 'true' },
  secure: { 'force-ssl-redirect': 'true' },
  small: { 'proxy-body-size': '1k' },
  snippet: { 'configuration-snippet': 'if ($http_x_tea) { return 418; }' },
  split: { 'allowlist-source-range': '127.0.0.1', 'rewrite-target': '/new', [attaching]: 'Filter/closed' },
  stable: {},
};

function annotated(name: string, annotations: Record<string, string>, host = name) {
  const full = Object.entries(annotations).map(([key, value]) => [
    key.includes('/') ? key : `nginx.ingress.kubernetes.io/${key}`,
    value,
  ]);
  return ingress(name, { rules: [hostRule(host, { '/': 'app' })] }, { annotations: Object.fromEntries(full) });
}

beforeAll(async () => {
  Object.assign(ports, { own: await reservePort(), one: await reservePort(), ingress: await reservePort() });
  const app = await reservePort();
  parts.use(await startEchoUpstream('app', app));
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${app}` }] }] };
  const mock = (code: number, match = {}) => ({ name: 'mock', kind: 'Mock', rules: [{ match, code, delay: '1ms' }] });
  const setHeader = { name: 'set', kind: 'RequestAdaptor', header: { set: { 'X-Role': 'guest' } } };
  const printHeader = { name: 'print', kind: 'RequestAdaptor', template: 'header: { set: { X-Role: {{ "guest" }} } }' };
  const forGuests = mock(402, { headers: { 'X-Role': { exact: 'guest' } } });
  const costlyStep = {
    when: [{ value: '$http_x_long', matches: '(.*a){1,90}b$' }],
    do: [{ respond: { status: 403 } }],
  };
  const filters = {
    mock: [mock(201)],
    late: [proxy, mock(202)],
    guests: [setHeader, forGuests, proxy],
    printed: [printHeader, forGuests, proxy],
    login: [{ name: 'check', ...keyCheck }, mock(200)],
    fixed: [{ name: 'build', kind: 'ResponseBuilder', template: 'statusCode: 410' }],
    built: [{ name: 'build', kind: 'ResponseBuilder', template: 'statusCode: {{ 410 }}' }],
    old: [{ name: 'move', kind: 'Redirector', match: '^/old', replacement: '/new', statusCode: 307 }, proxy],
    silent: [setHeader],
    costly: [{ name: 'rules', kind: 'Rewriter', steps: Array.from({ length: 20 }, () => costlyStep) }, proxy],
  };
  const requestRedirect = { statusCode: 301, path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/new' } };
  const matching = (value: string) => ({ matches: [{ path: { value } }] });
  objects = manifest(
    ...Object.entries(annotationsByHost).map(([host, annotations]) => annotated(host, annotations)),
    annotated('next', { canary: 'true', 'canary-weight': '50' }, 'stable'),
    ingress('empty', { rules: [hostRule('empty', { '/': 'empty' })] }),
    object('Filter', 'closed', { kind: 'Mock', rules: [{ match: { path: '/closed' }, code: 503 }] }),
    server('web', ports.own, [
      ...Object.keys(filters).map((name) => route(`/${name}`, name)),
      route('/listed', 'mock', { ipFilter: { blockIPs: ['127.0.0.1'] } }),
    ]),
    ...Object.entries(filters).map(([name, list]) => pipeline(name, list)),
    edgeGateway(ports.one),
    edgeRoute('old', { ...matching('/old'), backendRefs: [], filters: [{ type: 'RequestRedirect', requestRedirect }] }),
    edgeRoute('cors', { ...matching('/cors'), filters: [{ type: 'CORS', cors: { allowOrigins: ['http://a.test'] } }] }),
    edgeRoute('none', { ...matching('/none'), backendRefs: [] }),
    ...service('app', app),
    ...service('empty', app).slice(0, 1),
  );
  flags = { 'ingress-ports': `${ports.ingress},${await reservePort()}`, 'nginx-snippets': 'true' };
  const operatorFlags = { ...flags, console: 'true' };
  world = parts.use(await startWorld({ manifests: { 'web.yaml': objects }, operatorFlags }));
  const debug = ['--debug', `127.0.0.1:${world.debugPorts[0]}`];
  const link = await runCommand((argv, terminal) => consoleCommand(argv, terminal, AbortSignal.abort()), debug);
  client = await ConsoleClient.open(link.out);
});

afterAll(() => parts.disposeAsync());

function explained(url: string, ...more: string[]) {
  const argv = [url, '-f', '-', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`), ...more];
  return runCommand((all, terminal) => explainCommand(all, terminal, explain), argv, objects);
}

const preflight = { method: 'OPTIONS', headers: ['Origin: http://a.test', 'Access-Control-Request-Method: PUT'] };
const served = 'served by Service default/app:http';

interface Case {
  readonly method?: string;
  readonly headers?: readonly string[];
  /** The filter that is named, and the status with which it really responds if that is not the predicted one. */
  readonly unless?: readonly [origin: string, status?: number];
}

it.each<[url: string, answer: string, more?: Case]>([
  ['office/', '403: 127.0.0.1 is not in `allowlist-source-range` of Ingress default/office'],
  ['office/', '204: answered by `enable-cors` of Ingress default/office', preflight],
  ['older/', '403: 127.0.0.1 is not in `whitelist-source-range` of Ingress default/older'],
  ['inside/', served],
  ['denied/', '403: 127.0.0.1 is in `denylist-source-range` of Ingress default/denied'],
  ['paged/', '403: 127.0.0.1 is not in `allowlist-source-range` of Ingress default/paged'],
  [
    'rendered/',
    '403: 127.0.0.1 is not in `allowlist-source-range` of Ingress default/rendered',
    { unless: ['`default-backend` of Ingress default/rendered', 200] },
  ],
  ['any/', served, { unless: ['`auth-url` of Ingress default/any', 500] }],
  ['limited/', served, { unless: ['`limit-rps` of Ingress default/limited'] }],
  ['moved/a?b', '301: redirected by `permanent-redirect` of Ingress default/moved'],
  ['root/', '302: redirected by `app-root` of Ingress default/root'],
  ['root/app', served],
  ['rewritten/a', '302: redirected by `rewrite-target` of Ingress default/rewritten'],
  ['bare/a', '308: redirected by `from-to-www-redirect` of Ingress default/www.bare'],
  ['secure/a', '308: redirected to HTTPS by `force-ssl-redirect` of Ingress default/secure'],
  [
    'small/',
    '413: the body has more than 1024 bytes, which is the limit in `proxy-body-size` of Ingress default/small',
    { method: 'POST', headers: ['Content-Length: 2000'] },
  ],
  [
    'snippet/',
    '418: refused by `configuration-snippet` of Ingress default/snippet: `return` in line 1 of a snippet',
    { headers: ['X-Tea: 1'] },
  ],
  ['snippet/', served],
  ['split/closed', '503: refused by Filter default/closed (Mock)'],
  ['split/open', served],
  ['stable/', served],
  ['empty/', '503: the backend of Ingress default/empty has no ready server'],
  ['own/mock', '201: answered by filter mock (Mock) of Pipeline default/mock'],
  ['own/late', '202: answered by filter mock (Mock) of Pipeline default/late'],
  ['own/guests', '402: refused by filter mock (Mock) of Pipeline default/guests'],
  [
    'own/printed',
    'served by Pipeline default/printed',
    { unless: ['filter mock (Mock) of Pipeline default/printed', 402] },
  ],
  [
    'own/login',
    '200: answered by filter mock (Mock) of Pipeline default/login',
    { unless: ['filter check (Validator) of Pipeline default/login', 400] },
  ],
  ['own/fixed', '410: refused by filter build (ResponseBuilder) of Pipeline default/fixed'],
  ['own/old/a', '307: redirected by filter move (Redirector) of Pipeline default/old'],
  ['own/silent', '503: no filter makes a response'],
  ['own/listed', '403: the address 127.0.0.1 is not allowed by `ipFilter` of HTTPServer default/web'],
  ['own/other', '404: no path matches'],
  ['one/old/a', '301: redirected by `spec.rules[0].filters[0].requestRedirect` of HTTPRoute default/old'],
  ['one/cors', '204: answered by `spec.rules[0].filters[0].cors` of HTTPRoute default/cors', preflight],
  ['one/cors', 'served by Service default/app:80'],
  ['one/none', '500: the rule is invalid or has no valid backend'],
])('%s gets %s', async (url, answer, { method = 'GET', headers = [], unless } = {}) => {
  const { hostname, pathname, search } = new URL(`http://${url}`);
  const port = hostname === 'own' || hostname === 'one' ? ports[hostname] : ports.ingress;
  const authority = `${hostname}:${port}`;
  const response = await ask(port, get(pathname + search, authority, ...headers).replace('GET', method));
  const request = [
    authority + pathname + search,
    '--method',
    method,
    ...headers.flatMap((one) => ['--header', one]),
  ] as const;
  const { answers } = JSON.parse((await explained(...request, '-o', 'json')).out) as {
    answers: { prediction: Prediction }[];
  };
  const prediction = answers[0]?.prediction;
  const { out } = await explained(...request);
  expect({
    answer: /answer +(.*)/.exec(out)?.[1],
    unless: prediction?.unless.map(({ origin }) => origin),
    status: unless?.[1] ?? prediction?.status ?? 200,
    location: prediction?.location,
  }).toEqual({
    answer,
    unless: unless?.slice(0, 1) ?? [],
    status: response.status,
    location: response.headers.get('location')?.[0],
  });
  expect(out).not.toMatch(/\b(?:listener|owner|rule|pipeline|upstream|endpoints)\/|Rewriter|key=canary/);
});

it('runs no template, and names the filter that has one', async () => {
  const { out } = await explained(`own:${ports.own}/built`);
  expect(out).toContain('filter build (ResponseBuilder) of Pipeline default/built decides the response');
});

it('keeps `status` and the exit code for a request that a filter refuses', async () => {
  const { code, out } = await explained(`office:${ports.ingress}/`, '-o', 'json');
  expect({ code, ...JSON.parse(out).answers[0] }).toMatchObject({ code: 0, status: null, prediction: { status: 403 } });
});

it('keeps `status` and the exit code for a request on which a filter throws', async () => {
  const header = `X-Long: ${'a'.repeat(7000)}`;
  const { code, out } = await explained(`own:${ports.own}/costly`, '--header', header, '-o', 'json');
  const { status } = await ask(ports.own, get('/costly', 'own', header));
  expect([code, status, JSON.parse(out).answers[0]]).toMatchObject([0, 414, { status: null, prediction: { status } }]);
});

it('says which address it has assumed, and shows the names of units on request', async () => {
  const url = `office:${ports.ingress}/`;
  expect((await explained(url)).out).toContain('127.0.0.1 is assumed');
  const forwarded = await explained(url, '--header', 'X-Forwarded-For: 192.0.2.1');
  expect(forwarded.out).toMatch(/403[^]*the gateway does not believe X-Forwarded-For/);
  const { out } = await explained(url, '--ip', '192.0.2.1', '--unit-names');
  expect(out).not.toContain('assume');
  expect(out).toMatch(/served by[^]*rules \(Rewriter\)[^]*upstream\/Ingress\/default\/office\/app/);
});

it('shows annotations in the flows, failures and explanations of the console', async () => {
  await world.get(ports.ingress, '/refused', 'office');
  const page = await client.get('/api/object', { kind: 'Ingress', namespace: 'default', name: 'office' });
  const why = await client.explain({ url: `office:${ports.ingress}/` });
  expect({
    flow: page.flows[0]?.steps.flatMap(({ origin }) => origin ?? []),
    filters: page.routes.rows[0]?.filters,
    manifest: page.manifest,
    why: why.answer,
  }).toEqual({
    flow: ['enable-cors, allowlist-source-range', 'backend'],
    filters: ['enable-cors, allowlist-source-range', 'backend'],
    manifest: expect.stringContaining('allowlist-source-range: 192.0.2.0/24'),
    why: 'The client gets 403: 127.0.0.1 is not in `allowlist-source-range` of Ingress default/office.',
  });
  const failure = async () => (await client.get('/api/failures')).rows.find(({ path }) => path === '/refused')?.failure;
  await expect.poll(failure, { timeout: 10_000 }).toMatchObject({ origin: '`allowlist-source-range`' });
});

it('hides URLs and snippets in the console', async () => {
  const manifestOf = async (name: string) =>
    (await client.get('/api/object', { kind: 'Ingress', namespace: 'default', name })).manifest;
  const shown = await Promise.all(['any', 'snippet', 'rewritten'].map(manifestOf));
  expect(shown.join()).not.toMatch(/canary|418|new\.test/);
});
