// The filters of a Gateway's listener, which run before a route is chosen (GEP-5224), on a port that others share.

import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { diffCommand } from '#operator/commands/diff/diff.ts';
import { explainRequest } from '#proxy/runtime/explain/explain.ts';
import { get } from '#test/support/clients/answers.ts';
import { compile } from '#test/support/extensions.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, proxying } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

type Fields = Readonly<Record<string, unknown>>;

const resources = new AsyncDisposableStack();
const group = 'easegress.megaease.com';
let asked: IncomingMessage[] = [];
let world: Awaited<ReturnType<typeof startWorld>>;
let port = 0;
let appPort = 0;
let authPort = 0;
let served = 0;
let received: Fields[] = [];

const auth = (name = 'auth') => ({
  type: 'ExternalAuth',
  externalAuth: { protocol: 'HTTP', backendRef: { name, port: 80 }, http: { allowedResponseHeaders: ['X-Tenant'] } },
});
const extension = (name: string, kind = 'Filter') => ({ type: 'ExtensionRef', extensionRef: { group, kind, name } });
const listener = (hostname: string, ...requests: Fields[]) => ({
  name: hostname.replace('*', 'any'),
  protocol: 'HTTP',
  port,
  hostname,
  filters: { requests },
});
const gateway = (name: string, ...listeners: Fields[]) =>
  gatewayObject(
    'Gateway',
    { name },
    {
      gatewayClassName: 'easegress',
      allowedListeners: { namespaces: { from: 'Same' } },
      listeners,
    },
  );
/** The backend learns which rule has matched. */
const rule = (name: string, match: Fields = {}, backend: Fields = { name: 'app', port: 80 }) => ({
  matches: [match],
  filters: [{ type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: 'X-Rule', value: name }] } }],
  backendRefs: [backend],
});
const route = (host: string, rules: Fields[], parent: Fields = { name: 'edge' }) =>
  gatewayObject('HTTPRoute', { name: host }, { parentRefs: [parent], hostnames: [host], rules });
const ofTenant = (value: string) => rule(value, { headers: [{ name: 'X-Tenant', value }] });
const setsTenant = (value: string) =>
  object('Filter', value, { kind: 'RequestAdaptor', header: { set: { 'X-Tenant': value } } });

function objects(guard: Fields[] = [auth()]): Fields[] {
  const cached = { memoryCache: { expiration: '1m', maxEntryBytes: 1000, codes: [200], methods: ['GET'] } };
  return [
    gateway(
      'edge',
      listener('*.shop.test', ...guard),
      listener('open.shop.test'),
      listener('red.test', extension('blue'), extension('red')),
      listener('blue.test', extension('red'), extension('blue')),
      listener('moved.test', extension('moves'), extension('stamps')),
      listener('stored.test', extension('cache')),
      listener('*.forked.test', extension('checks', 'Pipeline')),
      listener('lost.test', auth('missing')),
    ),
    gateway('other', { name: 'http', protocol: 'HTTP', port }),
    gatewayObject(
      'ListenerSet',
      { name: 'team' },
      { parentRef: { name: 'edge' }, listeners: [listener('team.test', auth())] },
    ),
    route('a.shop.test', [ofTenant('red'), ofTenant('blue')]),
    route('cached.shop.test', [rule('cached', {}, { group, kind: 'Pipeline', name: 'cached' })]),
    route('open.shop.test', [rule('open', { path: { value: '/open' } })]),
    route('red.test', [ofTenant('red'), ofTenant('blue')]),
    route('blue.test', [ofTenant('red'), ofTenant('blue')]),
    route('moved.test', [rule('old', { path: { value: '/old' } }), rule('new', { path: { value: '/new/page' } })]),
    route('stored.test', [ofTenant('red'), ofTenant('blue')]),
    route('a.forked.test', [ofTenant('red'), ofTenant('blue')]),
    route('both.forked.test', [
      { ...rule('both', {}, { group, kind: 'Pipeline', name: 'both' }), matches: ofTenant('red').matches },
    ]),
    object('Pipeline', 'checks', {
      filters: [
        { name: 'login', kind: 'ForwardAuth', url: `http://127.0.0.1:${authPort}/`, copyHeaders: ['X-Tenant'] },
        { name: 'key', kind: 'Validator', headers: { 'X-Key': { values: ['good'] } } },
      ],
      flow: [
        {
          parallel: { branches: [[{ filter: 'login', namespace: 'DEFAULT' }], [{ filter: 'key', namespace: 'key' }]] },
        },
      ],
    }),
    object('Pipeline', 'both', {
      filters: ['one', 'two'].map((name) => ({
        name,
        kind: 'Proxy',
        pools: [{ servers: [{ url: `http://127.0.0.1:${appPort}` }] }],
      })),
      flow: [
        { parallel: { branches: [[{ filter: 'one', namespace: 'DEFAULT' }], [{ filter: 'two', namespace: 'key' }]] } },
      ],
    }),
    route('lost.test', [rule('lost')]),
    route('team.test', [rule('team')], { kind: 'ListenerSet', name: 'team' }),
    route('other.shop.test', [rule('other', { path: { value: '/other' } })], { name: 'other' }),
    ingress('site', { rules: [hostRule('site.shop.test', { '/site': 'app' })] }),
    setsTenant('red'),
    setsTenant('blue'),
    object('Filter', 'moves', { kind: 'RequestAdaptor', host: 'a.shop.test', path: { addPrefix: '/new' } }),
    object('Filter', 'stamps', { kind: 'ResponseAdaptor', finalHeader: { set: { 'X-Stamp': 'listener' } } }),
    object('Filter', 'cache', { kind: 'Cache', memoryCache: { expiration: '1m', codes: [200] } }),
    proxying('cached', appPort, cached),
    ...service('app', appPort),
    ...service('auth', authPort),
  ];
}

beforeAll(async () => {
  // The header Authorization names the tenant.
  const server = await serveLocally((request, response) => {
    asked.push(request);
    const tenant = request.headers.authorization;
    response.writeHead(tenant === undefined ? 401 : 200, { 'X-Tenant': tenant ?? '' }).end('verdict');
  });
  const app = createServer((request, response) => {
    const { url, headers } = request;
    const seen = {
      rule: headers['x-rule'],
      url,
      host: headers.host,
      from: headers['x-forwarded-for'],
      count: ++served,
    };
    let body = '';
    request.on('data', (data) => (body += data));
    request.on('end', () => {
      received.push({ ...seen, body });
      response.end(JSON.stringify({ ...seen, body }));
    });
  });
  app.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    socket.on('error', () => socket.destroy()).pipe(socket);
  });
  [authPort, appPort, port] = [resources.use(server).port, await reservePort(), await reservePort()];
  await once(app.listen(appPort, '127.0.0.1'), 'listening');
  resources.defer(() => app.close().closeAllConnections());
  const operatorFlags = { 'ingress-ports': `${port},${await reservePort()}` };
  world = resources.use(await startWorld({ manifests: { 'all.yaml': manifest(...objects()) }, operatorFlags }));
});
beforeEach(() => void (asked = []));
afterAll(() => resources.disposeAsync());

const visit = (host: string, path: string, ...fields: string[]) => world.ask(port, get(path, host, ...fields));

/** What the backend has seen, or the status if the request did not reach it. */
async function seen(host: string, path: string, ...fields: string[]): Promise<unknown> {
  const { status, body } = await visit(host, path, ...fields);
  return status === 200 ? JSON.parse(body) : status;
}

describe("a listener's filters", () => {
  it('choose the route by what the authorization server says, and not by what the client claims', async () => {
    expect(await seen('a.shop.test', '/', 'Authorization: red')).toMatchObject({ rule: 'red', from: '127.0.0.1' });
    expect(await seen('a.shop.test', '/', 'Authorization: blue', 'X-Tenant: red')).toMatchObject({ rule: 'blue' });
    expect(await seen('a.shop.test', '/', 'Authorization: green', 'X-Tenant: red')).toBe(404);
    expect(await visit('a.shop.test', '/', 'X-Tenant: red')).toMatchObject({ status: 401, body: 'verdict' });
    expect(asked).toHaveLength(4);
  });

  it('run for a host without a route, and in a ListenerSet', async () => {
    expect([await seen('none.shop.test', '/'), await seen('none.shop.test', '/', 'Authorization: red')]).toEqual([
      401, 404,
    ]);
    expect([await seen('team.test', '/'), await seen('team.test', '/', 'Authorization: red')]).toMatchObject([
      401,
      { rule: 'team' },
    ]);
  });

  it('never see the requests of another listener, another Gateway or an Ingress', async () => {
    for (const name of ['open', 'other', 'site']) {
      expect(await seen(`${name}.shop.test`, `/${name}`)).toMatchObject({ url: `/${name}` });
      expect(await seen(`${name}.shop.test`, '/unknown')).toBe(404);
    }
    expect(asked).toEqual([]);
  });

  it('run in the order of their list', async () => {
    expect([await seen('red.test', '/'), await seen('blue.test', '/')]).toMatchObject([
      { rule: 'red' },
      { rule: 'blue' },
    ]);
  });

  it('may change the path but not the host, and see a 404', async () => {
    expect(await seen('moved.test', '/page')).toMatchObject({ rule: 'new', url: '/new/page', host: 'moved.test' });
    const { status, headers } = await visit('moved.test', '/old');
    expect([status, headers.get('x-stamp')]).toEqual([404, ['listener']]);
  });

  it('judge the same path as the route', async () => {
    expect(await seen('team.test', '/public/../admin', 'Authorization: red')).toMatchObject({ url: '/admin' });
    expect(asked.map(({ url }) => url)).toEqual(['/admin']);
    // The path is normalised before the filters run, although only their header selects the route.
    expect(await seen('a.shop.test', '/public/../admin', 'Authorization: red')).toMatchObject({ url: '/admin' });
    expect(asked.map(({ url }) => url)).toEqual(['/admin', '/admin']);
  });

  it('leave the body to the backend', async () => {
    const head =
      'POST / HTTP/1.1\r\nHost: team.test\r\nAuthorization: red\r\nConnection: close\r\nTransfer-Encoding: chunked';
    const { body } = await world.ask(port, `${head}\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n`);
    expect(JSON.parse(body)).toMatchObject({ body: 'abc' });
  });

  it('may run in parallel branches, any of which can refuse the request', async () => {
    const [login, key] = ['Authorization: red', 'X-Key: good'];
    expect(await seen('a.forked.test', '/', login, key, 'X-Tenant: blue')).toMatchObject({ rule: 'red' });
    const before = served;
    expect([await seen('a.forked.test', '/', key, 'X-Tenant: red'), await seen('a.forked.test', '/', login)]).toEqual([
      401, 503,
    ]);
    expect(served).toBe(before);
  });

  it.each([
    ['a.forked.test', ['red']],
    ['both.forked.test', ['both', 'both']],
  ])(
    'leave the body and the headers of the route to the backends of %s after parallel branches',
    async (host, rules) => {
      const head = `POST / HTTP/1.1\r\nHost: ${host}\r\nAuthorization: red\r\nX-Key: good\r\nConnection: close`;
      received = [];
      const { status } = await world.ask(port, `${head}\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n`);
      expect([status, received]).toMatchObject([200, rules.map((name) => ({ rule: name, body: 'abc' }))]);
    },
  );

  it("keep a route's cache from giving one client's response to another", async () => {
    const before = served;
    for (const tenant of ['red', 'blue']) await seen('cached.shop.test', '/', `Authorization: ${tenant}`);
    expect([served - before, await seen('cached.shop.test', '/')]).toEqual([2, 401]);
  });

  it('may cache, for each route apart', async () => {
    const before = served;
    for (const tenant of ['red', 'blue', 'red']) {
      expect(await seen('stored.test', '/', `X-Tenant: ${tenant}`)).toMatchObject({ rule: tenant });
    }
    expect(served - before).toBe(2);
  });

  it('run before a WebSocket opens', async () => {
    const upgrade = [
      'Connection: Upgrade',
      'Upgrade: websocket',
      'Sec-WebSocket-Version: 13',
      'Sec-WebSocket-Key: eA==',
    ];
    const head = ['GET / HTTP/1.1', 'Host: a.shop.test', ...upgrade];
    const socket = connect(port, '127.0.0.1');
    const reply = async (sent: string) => String((socket.write(sent), await once(socket, 'data'))[0]);
    expect(await reply([...head, 'Authorization: red', '', ''].join('\r\n'))).toMatch(/^HTTP\/1.1 101/);
    expect(await reply('frame')).toBe('frame');
    socket.destroy();
    expect((await world.ask(port, [...head, '', ''].join('\r\n'))).status).toBe(401);
  });

  it('close their listener while a reference is unresolved', async () => {
    expect(await seen('lost.test', '/', 'Authorization: red')).toBe(503);
    const { reason, message } = world.condition('Gateway edge', 'ResolvedRefs');
    expect(`${reason} ${message}`).toMatch(
      /^ListenersNotResolved.*filters\.requests\[0\].*default\/missing does not exist/,
    );
  });

  it('are shown by `explain`', () => {
    const { upserts } = compile(objectsFromYaml(manifest(...objects())));
    const all = new Map(upserts.map(({ unit }) => [unit.name, unit]));
    const explained = (host: string) => explainRequest(all, 0, { url: `http://${host}:${port}/` });
    expect(explained('team.test')).toMatchObject({
      answer: expect.stringContaining('filters in ListenerSet default/team run first'),
      pipeline: { flow: expect.arrayContaining([expect.stringContaining('(ForwardAuth)')]) },
    });
    expect(explained('none.shop.test')).toMatchObject({ status: 404, answer: expect.stringContaining('run first') });
    expect(explained('lost.test')).toMatchObject({ status: 503, answer: expect.stringContaining('cannot run') });
  });

  it('count as a protection for `diff`, and can be removed while the gateway runs', async () => {
    const [before, after] = [`${world.dir}/before.yaml`, `${world.manifests}/all.yaml`];
    await writeFile(before, manifest(...objects()));
    await world.write('all.yaml', manifest(...objects([])));
    expect(await seen('a.shop.test', '/', 'X-Tenant: red')).toMatchObject({ rule: 'red' });
    const { out } = await runCommand(diffCommand, ['--from', before, '-f', after]);
    expect(out).toMatch(/less.protected[^]*a\.shop\.test[^]*ForwardAuth/i);
  });
});
