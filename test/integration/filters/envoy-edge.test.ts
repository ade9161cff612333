// Routes that stand in for Envoy: the authorization server and the backend get one normal path, and no forged header.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { gatewayApiObject, hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const authServer = createServer(({ url = '', headers }, response) => {
  response
    .writeHead(url.startsWith('/api/admin') ? 403 : 200, {
      'X-Asked': `${url} ${String(headers['x-envoy-external-address'])}`,
      'X-Envoy-Auth-Headers-To-Remove': 'Authorization, host',
    })
    .end();
});

const own = (kind: string, name: string, spec: object) => ({
  apiVersion: 'easegress.megaease.com/v1alpha1',
  kind,
  metadata: { name },
  spec,
});
const named = (name: string) => ({
  type: 'ExtensionRef',
  extensionRef: { group: 'easegress.megaease.com', kind: 'Filter', name },
});
const http = { allowedHeaders: ['X-Envoy-External-Address'], allowedResponseHeaders: ['X-Asked'] };
const login = {
  type: 'ExternalAuth',
  externalAuth: { protocol: 'HTTP', backendRef: { name: 'auth', port: 80 }, http },
};
const rule = (...filters: object[]) => ({ filters, backendRefs: [{ name: 'app', port: 80 }] });
const rewrite = { type: 'URLRewrite', urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/v1' } } };
const inner = (name: string) => ({
  matches: [{ headers: [{ name, value: 'true' }] }],
  backendRefs: [
    {
      name: 'app',
      port: 80,
      filters: [{ type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: 'Inner', value: '1' }] } }],
    },
  ],
  filters: [named('early')],
});

const stack = new AsyncDisposableStack();
let ask: (host: string, target: string, ...fields: string[]) => ReturnType<NginxWorld['ask']>;
let behindBalancer: NginxWorld;

beforeAll(async () => {
  await listen(stack.use(authServer));
  const port = await reservePort();
  const listeners = [
    { name: 'http', protocol: 'HTTP', port },
    { name: 'guarded', protocol: 'HTTP', port, hostname: 'listener', filters: { requests: [login] } },
  ];
  const app = stack.use(await startEchoUpstream('app'));
  const objects = [
    ...service('app', app.port),
    ...service('auth', (authServer.address() as AddressInfo).port),
    gatewayApiObject('Gateway', 'edge', { gatewayClassName: 'easegress', listeners }),
    own('Filter', 'keep', { kind: 'EnvoyEdge', escapedSlashes: 'keep', mergeSlashes: false, underscores: 'drop' }),
    own('Filter', 'early', {
      kind: 'EnvoyEdge',
      escapedSlashes: 'reject',
      header: { del: ['X-Staff'], add: { Zone: 'a' } },
    }),
    own('Pipeline', 'branch', {
      flow: [
        { parallel: { branches: [[{ filter: 'edge', namespace: 'copy' }]] } },
        { filter: 'cache' },
        { filter: 'proxy' },
      ],
      filters: [
        { name: 'edge', kind: 'EnvoyEdge' },
        { name: 'cache', kind: 'Cache', memoryCache: { expiration: '1m' } },
        { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${app.port}` }] }] },
      ],
    }),
    hostRoute('branch', {
      rules: [{ backendRefs: [{ group: 'easegress.megaease.com', kind: 'Pipeline', name: 'branch' }] }],
    }),
    hostRoute('plain'),
    hostRoute('listener'),
    hostRoute('login', { rules: [rule(login)] }),
    hostRoute('rewritten', { rules: [{ ...rule(rewrite, login), matches: [{ path: { value: '/api' } }] }] }),
    hostRoute('keep', { rules: [rule(login, named('keep'))] }),
    hostRoute('early', { rules: [inner('X-Staff'), inner('X-Envoy-Internal'), rule(named('early'))] }),
  ];
  const world = stack.use(await startWorld({ manifests: { 'all.yaml': manifest(...objects) } }));
  ask = (host, target, ...fields) => world.ask(port, get(target, host, ...fields));
  const annotations = { 'easegress.ingress.kubernetes.io/filters': 'Filter/edge' };
  behindBalancer = stack.use(
    await startNginxWorld([
      own('Filter', 'edge', { kind: 'EnvoyEdge' }),
      nginxIngress('shop', {}, { annotations }),
      own('Filter', 'trusting', { kind: 'EnvoyEdge', keepPeerHeaders: true }),
      nginxIngress('trusting', {}, { annotations: { 'easegress.ingress.kubernetes.io/filters': 'Filter/trusting' } }),
    ]),
  );
});

afterAll(() => stack.disposeAsync());

it.each(['login', 'listener', 'rewritten'])('lets no spelling pass the rule of the server on %s', async (host) => {
  for (const path of ['/api/%61dmin', '/api//admin', '//api/admin', '/api/./admin', '/api/x/..;/admin'])
    expect([path, (await ask(host, path)).status]).toEqual([path, 403]);
  const { status, headers } = await ask(host, '/api%2Fadmin?a=%2F');
  expect([status, headers.get('location')]).toEqual([307, ['/api/admin?a=%2F']]);
});

it.each([
  ['login', '/api//%69tems?%61', '/api/items?%61', '/api/items?%61'],
  ['listener', '/api//%69tems', '/api/items', '/api/items'],
  ['rewritten', '/%61pi//%69tems', '/api/items', '/v1/items'],
  ['keep', '/api//a%2Fb', '/api//a%2Fb', '/api//a%2Fb'],
])('sends the server and the backend of %s the normal form of %s', async (host, sent, asked, served) => {
  const { url, headers } = seenBy(await ask(host, sent, 'X-Envoy-External-Address: 10.0.0.1'));
  expect([headers['x-asked'], url]).toEqual([`${asked} 127.0.0.1`, served]);
});

const forged = ['X-Envoy-Internal: true', 'X_Envoy_Original_Path: /', 'X-Forwarded-Client-Cert: By=me'];
const ownedIn = (headers: object): string[] =>
  Object.keys(headers).filter((name) => /envoy|cert|authorization/.test(name));

it.each(['login', 'listener'])("removes Envoy's headers, and those that the server names, on %s", async (host) => {
  const { headers } = seenBy(await ask(host, '/', ...forged, 'Authorization: secret'));
  expect([ownedIn(headers), headers['host']]).toEqual([['x-envoy-external-address'], host]);
});

it.each(['login', 'listener'])('does not let Connection remove the address of the client on %s', async (host) => {
  const { headers } = seenBy(await ask(host, '/', 'Connection: X-Envoy-External-Address'));
  expect([headers['x-asked'], headers['x-envoy-external-address']]).toEqual(['/ 127.0.0.1', '127.0.0.1']);
});

it('applies to the whole request from a parallel branch', async () => {
  const { url, headers } = seenBy(await ask('branch', '//%61', 'X-Envoy-Internal: true'));
  expect([url, ownedIn(headers)]).toEqual(['/a', ['x-envoy-external-address']]);
});

it('lets the cache store the response for the normal path', async () => {
  await ask('branch', '//%62', 'Try: 1');
  expect(seenBy(await ask('branch', '//%62', 'Try: 2'))).toMatchObject({ url: '/b', headers: { try: '1' } });
});

it('relays the events of a request that was routed again', async () => {
  const { body } = await ask('login', '//%65vents', 'Accept: text/event-stream');
  expect(body.match(/"url":"\/events"/g)).toHaveLength(3);
});

it('leaves other routes alone', async () => {
  expect(seenBy(await ask('plain', '//%61%2F', 'X-Envoy-Internal: true'))).toMatchObject({
    url: '//%61%2F',
    headers: { 'x-envoy-internal': 'true' },
  });
});

it.each(['X-Staff', 'X-Envoy-Internal'])('chooses the route without %s', async (name) => {
  const { headers } = seenBy(await ask('early', '/', `${name}: true`));
  expect([headers['inner'], headers[name.toLowerCase()], headers['zone']]).toEqual([undefined, undefined, 'a']);
});

it('refuses or drops what its settings name', async () => {
  const refused = [await ask('early', '/a%2fb'), await ask('early', '/a%00'), await ask('early', '/', 'X_User: a')];
  expect(refused.map(({ status }) => status)).toEqual([400, 400, 400]);
  expect(seenBy(await ask('keep', '/', 'X_User: a')).headers).not.toHaveProperty('x_user');
});

it.each([
  ['shop', []],
  ['trusting', ['x-forwarded-client-cert']],
])("on %s keeps %j of a trusted peer's headers, and never calls a request internal", async (host, kept) => {
  const fields = ['X-Forwarded-For: 192.0.2.1', 'X-Envoy-External-Address: 10.0.0.1', 'X-Envoy-Internal: true'];
  const { url, headers } = seenBy(await behindBalancer.ask(host, '/%61', ...fields, 'X-Forwarded-Client-Cert: By=a'));
  expect([url, headers['x-envoy-external-address'], ownedIn(headers).toSorted()]).toEqual([
    '/a',
    '192.0.2.1',
    ['x-envoy-external-address', ...kept],
  ]);
});
