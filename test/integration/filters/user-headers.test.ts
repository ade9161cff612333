// The headers in which filters name the user never arrive as the client sent them, whichever way the request takes.

import { afterAll, expect, it } from 'vitest';
import { attaching } from '#test/support/fixtures/attached.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, route, server } from '#test/support/fixtures/manifests.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

type Fields = Readonly<Record<string, unknown>>;
type Headers = Readonly<Record<string, string>>;

const [port, ingressPort, gatewayPort] = [await reservePort(), await reservePort(), await reservePort()];
/** The values of `X-Tenant` that the authentication server has got. */
let asked: unknown[] = [];
const held = Promise.withResolvers<() => void>();
const app = await serveLocally(({ url, headers }, response) => {
  if (url === '/held') return held.resolve(() => response.end('{}'));
  if (url?.startsWith('/verify') === true) {
    asked.push(headers['x-tenant']);
    response.writeHead(
      headers['x-tenant'] === 'closed' ? 403 : 200,
      url === '/verify' ? { 'X-Tenant': 'checked' } : {},
    );
  }
  const shown = Object.entries(headers).filter(([name]) =>
    /^(?!x-forw|x-real|x-req|x-scheme)x|^authorization/.test(name),
  );
  response.end(JSON.stringify(Object.fromEntries(shown)));
});

const appUrl = `http://127.0.0.1:${app.port}`;
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: appUrl }] }] };
const password = { kind: 'Validator', basicAuth: { users: 'ada:{PLAIN}word' } };
const ada = { Authorization: `Basic ${btoa('ada:word')}` };
const lookup = (headerKey: string, target: string) => ({
  kind: 'HeaderLookup',
  headerKey,
  data: 'ada: {value: gold}',
  headerSetters: [{ etcdKey: 'value', headerKey: target }],
});
const verify = (path = '/verify') => ({
  kind: 'ForwardAuth',
  url: appUrl + path,
  copyHeaders: ['X-Tenant', 'Authorization'],
});
const rewriter = (...actions: Fields[]) => ({ kind: 'Rewriter', steps: [{ do: actions }] });
const named = (filters: readonly Fields[]) => filters.map((filter, index) => ({ name: `f${index}`, ...filter }));
const passing = (...filters: Fields[]) => ({ filters: [...named(filters), proxy] });
/** Jumps over the first filter. */
function skipping(...filters: Fields[]) {
  const all = [{ name: 'skip', ...rewriter({ result: 'result0' }) }, ...named(filters), proxy];
  const flow = all.map(({ name }) => ({ filter: name, ...(name === 'skip' && { jumpIf: { result0: all[2]?.name } }) }));
  return { filters: all, flow };
}

const pipelines: Readonly<Record<string, Fields>> = {
  plain: passing(),
  password: skipping(password),
  token: skipping({
    kind: 'Validator',
    jwt: { algorithm: 'HS256', secret: '07'.repeat(32) },
    claimHeaders: { 'X-User': 'sub' },
  }),
  consumer: skipping({ kind: 'ConsumerAuth' }),
  certificate: skipping({ kind: 'CertExtractor', target: 'subject', field: 'CommonName', headerKey: 'X-Device' }),
  external: skipping(verify()),
  lookup: passing(lookup('X-Tenant', 'X-Plan')),
  ownKey: passing(lookup('X-Tenant', 'X-Tenant')),
  byUser: skipping(password, lookup('X-AUTH-USER', 'X-Plan')),
  swapsKey: passing({ kind: 'ConsumerAuth' }, lookup('X-Consumer', 'X-Api-Key')),
  asks: passing(verify()),
  optional: { ...passing(verify()), flow: [{ filter: 'f0', jumpIf: { denied: 'proxy' } }, { filter: 'proxy' }] },
  twice: passing(verify('/verify/quietly'), verify()),
  deleted: passing({ kind: 'RequestAdaptor', header: { del: ['X-Tenant'] } }, verify()),
  starred: passing(rewriter({ requestHeader: { name: 'X-Ten*', value: '' } }), verify()),
};
const onGateway = (host: string, name: string) =>
  gatewayObject(
    'HTTPRoute',
    { name: host },
    {
      parentRefs: [{ name: 'edge' }],
      hostnames: [host],
      rules: [{ backendRefs: [{ group: 'easegress.megaease.com', kind: 'Pipeline', name: name.toLowerCase() }] }],
    },
  );
const listener = (name: string) => ({
  name,
  hostname: name,
  protocol: 'HTTP',
  port: gatewayPort,
  filters: {
    requests: [{ type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind: 'Filter', name } }],
  },
});
const rerouting = attaching('Filter/verifies', {
  'nginx.ingress.kubernetes.io/configuration-snippet': 'rewrite ^/old /new last;',
});
const world = await startWorld({
  threads: 0,
  operatorFlags: {
    'ingress-ports': `${ingressPort},${await reservePort()}`,
    'nginx-class': 'nginx',
    'nginx-snippets': 'true',
  },
  manifests: {
    'all.yaml': manifest(
      server('web', port, [
        ...Object.keys(pipelines).map((name) => route(`/${name}`, name.toLowerCase())),
        route('/set', 'lookup', { setHeaders: { 'X-Plan': 'free' } }),
      ]),
      ...Object.entries(pipelines).map(([name, spec]) => object('Pipeline', name.toLowerCase(), spec)),
      consumer('ada'),
      object('Filter', 'verifies', password),
      object('Filter', 'looks', lookup('X-Tenant', 'X-Plan')),
      object('Filter', 'sets', { kind: 'RequestAdaptor', header: { set: { 'X-Plan': 'free' } } }),
      ...service('app', app.port),
      ingress('both', { rules: [hostRule('both', { '/': 'app' })] }, attaching('Filter/verifies, Pipeline/password')),
      ingress('old', { ingressClassName: 'nginx', rules: [hostRule('moved', { '/old': 'app' })] }, rerouting),
      ingress(
        'new',
        { ingressClassName: 'nginx', rules: [hostRule('moved', { '/new': 'app' })] },
        attaching('Filter/looks'),
      ),
      gatewayObject(
        'Gateway',
        { name: 'edge' },
        { gatewayClassName: 'easegress', listeners: ['verifies', 'looks', 'sets'].map(listener) },
      ),
      onGateway('verifies', 'password'),
      onGateway('looks', 'password'),
      onGateway('sets', 'lookup'),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  app[Symbol.dispose]();
});

async function arriving(target: string, headers: Headers, at = port, host = 'any'): Promise<unknown> {
  const lines = Object.entries({ Host: host, Connection: 'close', ...headers }).map((pair) => pair.join(': '));
  const { status, body } = await world.ask(at, `GET ${target} HTTP/1.1\r\n${lines.join('\r\n')}\r\n\r\n`);
  return status === 200 ? JSON.parse(body) : status;
}

it.each([
  ['password', 'X-AUTH-USER'],
  ['token', 'X-User'],
  ['consumer', 'X-Consumer'],
  ['certificate', 'X-Device'],
  ['external', 'X-Tenant'],
  ['lookup', 'X-Plan'],
])('/%s removes every spelling of %s, and nothing else', async (name, header) => {
  const forged = { [header]: 'admin', [header.toLowerCase()]: 'root', [header.replaceAll('-', '_')]: 'admin' };
  const others = { authorization: 'Bearer hook', 'x-other': '1' };
  expect(await arriving(`/${name}`, { ...forged, ...others })).toEqual(others);
  expect(await arriving('/plain', { [header]: 'admin' })).toEqual({ [header.toLowerCase()]: 'admin' });
});

it.each<[string, string, Headers, Headers]>([
  ['a lookup keeps a key that it replaces', '/ownKey', { 'X-Tenant': 'ada' }, { 'x-tenant': 'gold' }],
  ['a key that a skipped filter would set is removed', '/byUser', { 'X-AUTH-USER': 'ada' }, {}],
  [
    'a credential that a later lookup replaces is checked',
    '/swapsKey',
    { 'X-Api-Key': 'key-of-ada' },
    { 'x-api-key': 'gold', 'x-consumer': 'ada' },
  ],
  ["the route's own value stays", '/set', { 'X-Plan': 'gold' }, { 'x-plan': 'free' }],
])('%s', async (_, target, sent, expected) => {
  expect(await arriving(target, sent)).toEqual(expected);
});

it.each<[string, string, unknown[], Headers]>([
  ['asks', 'red', ['red'], { 'x-tenant': 'checked' }],
  ['optional', 'closed', ['closed'], {}],
  ['twice', 'red', ['red', undefined], { 'x-tenant': 'checked' }],
  ['deleted', 'red', [undefined], { 'x-tenant': 'checked' }],
  ['starred', 'red', [undefined], { 'x-tenant': 'checked' }],
])('on /%s, an authentication server gets the tenant %s as %j', async (name, tenant, seen, expected) => {
  asked = [];
  expect({ backend: await arriving(`/${name}`, { 'X-Tenant': tenant }), asked }).toEqual({
    backend: expected,
    asked: seen,
  });
});

it('keeps the user whom an earlier pipeline of the route has verified', async () => {
  expect(await arriving('/', { ...ada, 'X-AUTH-USER': 'admin' }, ingressPort, 'both')).toMatchObject({
    'x-auth-user': 'ada',
  });
});

it('still removes them after a pool was edited while a request was running', async () => {
  const own = await reservePort();
  const withTimeout = (timeout: string) =>
    manifest(
      server('edited', own, [route('/', 'edited')]),
      object('Pipeline', 'edited', {
        filters: [...named([lookup('X-Tenant', 'X-Plan')]), { ...proxy, pools: [{ ...proxy.pools[0], timeout }] }],
      }),
    );
  await world.write('edited.yaml', withTimeout('1m'));
  const running = arriving('/held', {}, own);
  const respond = await held.promise;
  await world.write('edited.yaml', withTimeout('2m'));
  respond();
  await running;
  expect(await arriving('/', { 'X-Plan': 'gold' }, own)).toEqual({});
});

it('removes the headers of both routes after a rerouting', async () => {
  const forged = { 'X-AUTH-USER': 'admin', 'X-Plan': 'gold' };
  expect(await arriving('/old', { ...ada, ...forged }, ingressPort, 'moved')).toEqual({
    authorization: ada.Authorization,
  });
});

it("keeps what the filters of a listener have set, and removes the client's copies for listener and route", async () => {
  const at = (host: string, headers: Headers) => arriving('/', headers, gatewayPort, host);
  expect(await at('verifies', { ...ada, 'X-AUTH-USER': 'ada' })).toMatchObject({ 'x-auth-user': 'ada' });
  expect(await at('looks', { 'X-AUTH-USER': 'admin', 'X-Plan': 'gold' })).toEqual({});
  expect(await at('sets', { 'X-Plan': 'gold' })).toEqual({ 'x-plan': 'free' });
});
