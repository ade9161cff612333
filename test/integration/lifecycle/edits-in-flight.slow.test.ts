// Crosses edits with the places where a request can wait. A request that was routed before an edit must end wholly as the
// former version says, and a request that was still queued wholly as the new version says.

import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { queryObjects } from 'node:v8';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import { ownGroup } from '#operator/resources/index.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { UpstreamInstance } from '#proxy/upstream/upstream-instance.ts';
import { get, KeptConnection, post } from '#test/support/clients/answers.ts';
import { attaching, edgeGateway, edgeRoute, keyCheck } from '#test/support/fixtures/attached.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, proxying } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoSocket } from '#test/support/servers/echo-socket.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

type Fields = Readonly<Record<string, unknown>>;

const resources = new AsyncDisposableStack();
const ports = { gateway: 0, first: 0, second: 0 };
let world: World;
/** By the header X-Wait of the client's request: the server and the key of each call that the request has caused. */
const calls = new Map<string, string[]>();
/** By X-Wait: ends the call that a server is holding. */
const held = new Map<string, () => void>();

/** A server holds the call whose path is the request's X-Wait. The held call to `/retry` fails. */
const serverNamed = (name: string) => (request: IncomingMessage, response: ServerResponse) => {
  const wait = String(request.headers['x-wait']);
  calls.set(wait, [...(calls.get(wait) ?? []), `${name} ${String(request.headers['x-key'])}`]);
  const respond = (status: number) =>
    response.writeHead(status, { 'Content-Type': 'application/json' }).end(`"${name}"`);
  request.resume().on('end', () => {
    if (request.url === `/${wait}` && !held.has(wait)) held.set(wait, () => respond(wait === 'retry' ? 503 : 200));
    else respond(200);
  });
};

beforeAll(async () => {
  ports.gateway = await reservePort();
  for (const name of ['first', 'second'] as const)
    ports[name] = resources.use(await serveLocally(serverNamed(name))).port;
  const operatorFlags = { 'ingress-ports': `${ports.gateway},${await reservePort()}` };
  world = resources.use(await startWorld({ manifests: {}, operatorFlags }));
});
afterAll(() => resources.disposeAsync());

let applied: readonly RawObject[] = [];

/** Replaces the test's objects in the store, because a file that loses objects is only accepted after half a second. */
async function apply(objects: readonly Fields[]): Promise<void> {
  const { store, loop } = world.control;
  const wanted = objectsFromYaml(manifest(...objects));
  const unwanted = applied.filter((known) => !wanted.some((one) => keyOf(one) === keyOf(known)));
  applied = wanted;
  store.apply([
    ...wanted.map((one) => ({ type: 'upsert', object: one }) as const),
    ...unwanted.map((key) => ({ type: 'delete', key }) as const),
  ]);
  await loop.settled();
  await world.applied();
  const findings = [...world.control.compiler.diagnostics().values()].flat();
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
}

async function begin(objects: readonly Fields[]): Promise<void> {
  calls.clear();
  held.clear();
  await apply(objects);
}

const waitingFor = (wait: string, ...fields: string[]) =>
  get(wait === 'retry' ? '/retry' : '/', 'one', `X-Wait: ${wait}`, ...fields);
const send = (wait: string) => world.ask(ports.gateway, waitingFor(wait));
const served = (...paths: Fields[]) =>
  object('HTTPServer', 'web', { port: ports.gateway, rules: [{ host: 'one', paths }] });
const extension = (name: string) => ({
  type: 'ExtensionRef',
  extensionRef: { group: ownGroup, kind: 'Pipeline', name },
});
const login = (port = ports.first) => ({
  name: 'login',
  kind: 'ForwardAuth',
  url: `http://127.0.0.1:${port}/login`,
  timeout: '100s',
});
const setsKey = (key: string) => ({ name: 'key', kind: 'RequestAdaptor', header: { add: { 'X-Key': key } } });
const untilFreed = () => expect.poll(() => world.metrics()).toContain('easegress_proxy_retired_pipelines 0');

/** Sends a request that stays in the queue of a busy thread until the returned function is called. */
async function queueRequest() {
  using _isBusy = vi.spyOn(Backlog.prototype, 'admits').mockReturnValue(false);
  using add = vi.spyOn(Backlog.prototype, 'add').mockImplementation(() => {});
  const answer = send('queue');
  await expect.poll(() => add.mock.calls.length, { interval: 5 }).toBe(1);
  const [queue, work] = add.mock.calls[0] as Parameters<Backlog['add']>;
  const backlog = add.mock.contexts[0] as Backlog;
  return () => {
    backlog.admits(performance.now());
    backlog.add(queue, work);
    return answer;
  };
}

const original = {
  filter: 'shop',
  rule: 'shop',
  port: 'http',
  service: 'shop',
  server: 'first' as 'first' | 'second',
  hasOtherPool: false,
  hasOtherRule: false,
  retries: true,
  isSticky: false,
};
type Version = typeof original;

/** The same site for each kind of route. Each server has a key of its own. */
function site(kind: string, version: Version): Fields[] {
  const { filter, rule, port, service: name, server, retries } = version;
  const [ofService, slice] = service(name, ports[server]);
  const pool = { service: { name, port } };
  const otherPool = { service: { name: 'other', port: 80 }, filter: { headers: { 'X-Other': { exact: 'yes' } } } };
  const proxy = (called: string, settings = {}) => ({
    name: called,
    kind: 'Proxy',
    pools: [...(version.hasOtherPool ? [otherPool] : []), { ...pool, ...settings }],
  });
  const headers = { 'X-Key': { valueFrom: { secretKeyRef: { name: 'key', key: 'key' } } } };
  const step = (path: string) => ({
    filter,
    namespace: path,
    request: { path: `/${path}`, headers, copyHeaders: ['X-Wait'] },
  });
  const branches = [[step('branch'), step('last')], [step('beside')]];
  const flow = [{ filter: 'key' }, { filter: 'login' }, step('step'), { parallel: { branches } }];
  const filters = [setsKey(server), login(ports[server]), proxy(filter)];
  const retry = { maxAttempts: 2, waitDuration: '1ms' };
  const settings = {
    bufferRequests: true,
    ...(version.isSticky && { loadBalance: { stickySession: { mode: 'DurationBased' } } }),
  };
  const common = [
    { ...ofService, spec: { ports: [{ name: port, port: 80 }] } },
    { ...slice, ports: [{ name: port, port: ports[server] }] },
    ...service('other', ports.second),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'key' }, stringData: { key: server } },
  ];
  const withOtherRule = (other: Fields, own: Fields) => (version.hasOtherRule ? [other, own] : [own]);
  if (kind === 'Pipeline') {
    const main = proxy(`${filter}-main`, { ...settings, ...(retries && { retryPolicy: 'again' }) });
    const resilience = retries ? [{ name: 'again', kind: 'Retry', ...retry }] : [];
    return [
      ...common,
      proxying('other', ports.second),
      pipeline(rule, [...filters, main], { flow: [...flow, { filter: main.name }], resilience }),
      served(...withOtherRule({ path: '/other', backend: 'other' }, { pathPrefix: '/', backend: rule })),
    ];
  }
  const policy = (called: string, spec: Fields) => object('BackendPolicy', called, spec);
  const attached = [
    ...common,
    pipeline('waits', filters, { flow }),
    policy('bodies', { targetRefs: [{ kind, name: rule }], ...settings }),
    ...(retries ? [policy('retries', { targetRefs: [{ kind: 'Service', name }], retry })] : []),
  ];
  if (kind === 'Ingress') {
    const to = (path: string, backend: Fields) => ({ path, pathType: 'Prefix', backend: { service: backend } });
    const paths = withOtherRule(
      to('/other', { name: 'other', port: { number: 80 } }),
      to('/', { name, port: { name: port } }),
    );
    return [...attached, ingress(rule, { rules: [{ host: 'one', http: { paths } }] }, attaching('Pipeline/waits'))];
  }
  const rules = withOtherRule(
    { matches: [{ path: { value: '/other' } }], backendRefs: [{ name: 'other', port: 80 }] },
    { name: rule, filters: [extension('waits')], backendRefs: [{ name, port: 80 }] },
  );
  const route = gatewayObject('HTTPRoute', { name: rule }, { parentRefs: [{ name: 'edge' }], rules });
  return [...attached, edgeGateway(ports.gateway), route];
}

describe.each(['Ingress', 'HTTPRoute', 'Pipeline'])('the waiting requests of an edited %s', (kind) => {
  it.each<[string, Partial<Version>]>([
    ['a filter is renamed', { filter: 'renamed' }],
    ['the rule is renamed', { rule: 'renamed' }],
    ['the port is renamed', { port: 'web' }],
    ['the Service is renamed', { service: 'renamed' }],
    ['a pool is inserted', { hasOtherPool: true }],
    ['a rule is inserted', { hasOtherRule: true }],
    ['the server changes with its Secret', { service: 'moved', server: 'second' }],
    ['a policy is added', { isSticky: true }],
    ['a policy is removed', { retries: false }],
  ])('end as they began when %s', async (_, edit) => {
    const edited = { ...original, ...edit };
    await begin(site(kind, original));
    const waits = ['login', 'step', 'branch', 'retry'];
    const answers = waits.map(send);
    await using upload = new KeptConnection(ports.gateway);
    answers.push(upload.ask('PUT / HTTP/1.1\r\nHost: one\r\nX-Wait: upload\r\nContent-Length: 2\r\n\r\na'));
    await expect.poll(() => [held.size, calls.get('upload')?.length], { interval: 5 }).toEqual([waits.length, 5]);
    const dequeue = await queueRequest();

    await apply(site(kind, edited));
    expect((await dequeue()).headers.has('set-cookie')).toBe(edited.isSticky);
    for (const release of held.values()) release();
    upload.raw.send('b');

    expect(
      (await Promise.all(answers)).map(({ status, body, headers }) => [status, body, headers.has('set-cookie')]),
    ).toEqual(answers.map(() => [200, '"first"', false]));
    const expected = (wait: string, server: string) => [
      wait,
      Array(wait === 'retry' ? 7 : 6).fill(`${server} ${server}`),
    ];
    expect(Object.fromEntries(calls)).toEqual(
      Object.fromEntries([
        ...[...waits, 'upload'].map((wait) => expected(wait, 'first')),
        expected('queue', edited.server),
      ]),
    );
    await untilFreed();
  });
});

/** Sends a request that waits for its login while the objects are replaced. */
async function across(before: Fields[], after: Fields[], request = waitingFor('login')): Promise<string> {
  await begin(before);
  const answer = world.ask(ports.gateway, request);
  await expect.poll(() => held.size, { interval: 5 }).toBe(1);
  await apply(after);
  held.get('login')?.();
  const { status, body } = await answer;
  await untilFreed();
  return `${status} ${body}`;
}

describe('a request that waits for its login', () => {
  const app = (...filters: Fields[]) => [
    served({ backend: 'app' }),
    pipeline('app', [login(), ...filters]),
    ...service('first', ports.first),
    ...service('second', ports.second),
  ];
  const poolOf = (name: string) => ({ service: { name, port: 80 } });
  const proxy = (name: string, pool = {}) => ({ name: 'proxy', kind: 'Proxy', pools: [{ ...poolOf(name), ...pool }] });

  it.each<[string, (server: string) => Fields[], string]>([
    ['the pool behind its cache', (name) => [proxy(name, { memoryCache: { expiration: '1m' } })], '200 "first"'],
    [
      'the Service of its error page',
      (name) => [
        { name: 'pages', kind: 'ErrorPages', pages: [poolOf(name)] },
        { name: 'check', ...keyCheck },
      ],
      '400 "first"',
    ],
  ])('keeps %s', async (_, filters, outcome) => {
    expect(await across(app(...filters('first')), app(...filters('second')))).toBe(outcome);
  });

  it('keeps its AI provider', async () => {
    const provider = (port: number) => ({
      name: 'p',
      providerType: 'openai',
      baseURL: `http://127.0.0.1:${port}`,
      apiKey: 'key',
    });
    const asking = (port: number) => [
      object('AIGatewayController', 'ai', { providers: [provider(port)] }),
      ...app({ name: 'ai', kind: 'AIGatewayProxy', providerName: 'p' }),
    ];
    const request = post('/v1/chat/completions', '{"model":"m","messages":[]}', 'X-Wait: login').replace(
      'a.test',
      'one',
    );
    await across(asking(ports.first), asking(ports.second), request);
    expect([...calls.values()].flat()).toEqual(['first undefined', 'first undefined']);
  });

  it('keeps its function, although no route calls that function any more', async () => {
    const functions = ['first', 'second'].map((name) =>
      object('FunctionSpec', name, {
        runtime: 'inline',
        route: { visibility: 'none' },
        source: { inline: `export default () => new Response('${name}')` },
      }),
    );
    const calling = (name: string) => [...functions, ...app({ name: 'call', kind: 'Function', function: name })];
    await apply(calling('first'));
    await expect.poll(async () => (await send('warm')).body).toBe('first');
    expect(await across(calling('first'), calling('second'))).toBe('200 first');
  });

  it('keeps its mirror', async () => {
    const mirrored = (name: string) => app({ name: 'mirror', kind: 'Mirror', pools: [poolOf(name)] }, proxy('first'));
    await across(mirrored('first'), mirrored('second'), waitingFor('login', 'X-Key: key'));
    await expect.poll(() => calls.get('login')).toEqual(Array(3).fill('first key'));
  });

  it('keeps the Consumers if its route stops using them, but not a withdrawn key', async () => {
    const guarded = app({ name: 'who', kind: 'ConsumerAuth' }, proxy('first'));
    const [ada, key] = [consumer('ada'), waitingFor('login', 'X-Api-Key: key-of-ada')];
    expect(await across([ada, ...guarded], [ada, ...app(proxy('second'))], key)).toBe('200 "first"');
    expect(await across([ada, ...guarded], guarded, key)).toMatch(/^401/);
  });
});

describe('a request in the filters of its listener, which is not routed yet,', () => {
  const gateway = (...filters: Fields[]) => {
    const requests = filters.length === 0 ? [] : [extension('guard')];
    const listeners = [{ name: 'one', hostname: 'one', protocol: 'HTTP', port: ports.gateway, filters: { requests } }];
    return [
      gatewayObject('Gateway', { name: 'edge' }, { gatewayClassName: 'easegress', listeners }),
      ...requests.map(() => pipeline('guard', filters)),
      ...service('app', ports.first),
    ];
  };
  const before = () => [...gateway(setsKey('old'), login()), edgeRoute('app')];

  it.each<[string, () => Fields[], string[]]>([
    ['are edited', () => gateway(setsKey('new'), login()), ['first old', 'first new', 'first new']],
    ['are removed', () => gateway(), ['first old', 'first undefined']],
    ['stay, and only the route is edited', () => gateway(setsKey('old'), login()), ['first old', 'first old']],
  ])('ends as the new version says if those filters %s', async (_, after, expected) => {
    expect(await across(before(), [...after(), edgeRoute('renamed')])).toBe('200 "first"');
    expect(calls.get('login')).toEqual(expected);
  });

  it.each([
    ['first', ['first step', 'first old', 'first new', 'first new']],
    ['second', ['first step', 'first old', 'second step', 'first new', 'first new']],
  ] as const)('is counted and rewritten once, and sends a POST once to the %s server', async (server, expected) => {
    const guarded = (key: string, port: number) => {
      const policy = { name: server, limitForPeriod: 1, limitRefreshPeriod: '1h', timeoutDuration: '0s' };
      const filters = [
        { name: 'limit', kind: 'RateLimiter', policies: [policy], urls: [{ url: { prefix: '/' }, policyRef: server }] },
        {
          name: 'audit',
          kind: 'Proxy',
          pools: [{ servers: [{ url: `http://127.0.0.1:${port}` }], timeout: key === 'old' ? '1m' : '2m' }],
        },
        { ...setsKey(key), path: { addPrefix: '/v1' } },
        login(),
      ];
      const request = { method: 'POST', path: '/', headers: { 'X-Key': 'step' }, copyHeaders: ['X-Wait'] };
      const flow = [
        { filter: 'limit' },
        { filter: 'audit', namespace: 'audit', request },
        { filter: 'key' },
        { filter: 'login' },
      ];
      return [
        ...gateway(...filters).with(1, pipeline('guard', filters, { flow })),
        edgeRoute('app', { matches: [{ path: { type: 'Exact', value: '/v1/' } }] }),
      ];
    };
    expect(await across(guarded('old', ports.first), guarded('new', ports[server]))).toBe('200 "first"');
    expect(calls.get('login')).toEqual(expected);
    expect((await send('next')).status).toBe(429);
  });

  const wrapsBody = { template: 'body: "({{ .req.Body }})"' };
  const readsBody = { template: 'header: {set: {X-Size: "{{ len .req.Body }}"}}' };
  const long = 'a'.repeat(100_000);

  it.each([
    ['has its body changed once', wrapsBody, wrapsBody, 'a', '200 (a)'],
    ['gets back a body that only the former filters replace', { body: 'b' }, readsBody, long, `200 ${long}`],
    ['keeps a long body that the filters only read', readsBody, readsBody, long, `200 ${long}`],
    ['is refused if a changed body is too long to be restored', wrapsBody, wrapsBody, long, '503 '],
  ])('%s', async (...[, former, current, body, expected]) => {
    using echo = await serveLocally((request, response) => void text(request).then((all) => response.end(all)));
    const adapting = (key: string, settings: Fields) => [
      ...gateway({ name: 'body', kind: 'RequestAdaptor', ...settings }, setsKey(key), login()),
      ...service('echo', echo.port),
      edgeRoute('app', { backendRefs: [{ name: 'echo', port: 80 }] }),
    ];
    const request = post('/', body, 'X-Wait: login').replace('a.test', 'one');
    expect(await across(adapting('old', former), adapting('new', current), request)).toBe(expected);
  });

  it('cannot miss a check that moves from its route to the listener', async () => {
    const check = { name: 'check', ...keyCheck };
    const ofRoute = [
      ...gateway(login()),
      pipeline('check', [check]),
      edgeRoute('app', { filters: [extension('check')] }),
    ];
    expect(await across(ofRoute, [...gateway(login(), check), edgeRoute('app')])).toMatch(/^400/);
  });
});

it('an open WebSocket keeps no later version of its pool in memory', async () => {
  await using echo = await startEchoSocket();
  const edit = (seconds: number) =>
    apply([served({ backend: 'app' }), proxying('app', echo.port, { timeout: `${seconds}s` })]);
  await edit(100);
  const socket = new WebSocket(`ws://127.0.0.1:${ports.gateway}`, { headers: { Host: 'one' } });
  await once(socket, 'open');
  await edit(101);
  const instances = () => queryObjects(UpstreamInstance, { format: 'count' });
  const before = instances();
  for (let seconds = 102; seconds < 112; seconds++) await edit(seconds);
  expect(instances()).toBeLessThanOrEqual(before);
  socket.send('still open');
  expect(String((await once(socket, 'message'))[0])).toBe('still open');
  socket.terminate();
});
