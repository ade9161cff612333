// After `easegress convert envoy-gateway`, requests take the routes and count against the limits that they did in Envoy.

import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { get } from '#test/support/clients/answers.ts';
import {
  envoyObject,
  envoyPolicy,
  gatewayApiObject,
  hostRoute,
  routeFilterRef,
} from '#test/support/fixtures/envoy-manifests.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { startConverted } from '#test/support/gateway/converted-world.ts';
import { seenBy } from '#test/support/gateway/nginx-world.ts';
import type { World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const stack = new AsyncDisposableStack();
const { publicKey, privateKey } = await generateKeyPair('ES256');
let world: World;
let port = 0;
const ask = (host: string, target: string, ...fields: string[]) => world.ask(port, get(target, host, ...fields));

const backendRefs = [{ name: 'app', port: 80 }];
const regexp = (value: string) => ({ type: 'RegularExpression', value });
const exact = (...names: string[]) => names.map((name) => ({ name, value: '1' }));
/** By host: the match that wins by default, and the match that wins in Envoy Gateway. */
const rivals: Record<string, readonly Mapping[]> = {
  longer: [{ path: regexp('/.*'), method: 'GET' }, { path: regexp('/a.b/.*') }],
  slash: [{ path: { value: '/a.b' } }, { path: { value: '/a.b/' } }],
  method: [{ method: 'GET' }, { headers: exact('a', 'b') }],
  header: [{ headers: [{ name: 'a', ...regexp('.') }] }, { headers: exact('a') }],
  query: [{ queryParams: [{ name: 'a', ...regexp('.') }] }, { queryParams: exact('a') }],
  grpc: [{ method: { service: 'a.b' } }, { method: { type: 'RegularExpression', method: 'C' } }],
};

beforeAll(async () => {
  port = await reservePort();
  const app = stack.use(await startEchoUpstream('app')).port;
  const filtered = (name: string, spec: Mapping, rule: Mapping = {}) => [
    envoyObject('HTTPRouteFilter', name, spec),
    hostRoute(name, { rules: [{ filters: [routeFilterRef(name)], ...rule }] }),
  ];
  const withPolicy = (kind: string, name: string, spec: Mapping) => [
    hostRoute(name),
    envoyPolicy(kind, `HTTPRoute/${name}`, spec),
  ];
  const limit = (requests: number) => ({ requests, unit: 'Day' });
  const replaceRegexMatch = { pattern: '^/(a)/(.*)', substitution: String.raw`/\2/\1x` };
  world = stack.use(
    await startConverted([
      gatewayApiObject('Gateway', 'edge', {
        gatewayClassName: 'eg',
        listeners: [{ name: 'http', protocol: 'HTTP', port }],
      }),
      ...service('app', app),
      envoyPolicy('ClientTrafficPolicy', 'Gateway/edge', {
        clientIPDetection: { xForwardedFor: { numTrustedHops: 2 } },
        proxyProtocol: { optional: true },
      }),
      ...Object.entries(rivals).map(([host, [first, second]]) => ({
        ...hostRoute(host, {
          rules: [
            { matches: [first], backendRefs },
            { matches: [second], filters: [routeFilterRef('page')] },
          ],
        }),
        kind: host === 'grpc' ? 'GRPCRoute' : 'HTTPRoute',
      })),
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'page' }, data: { 'index.html': 'costs $5' } },
      ...filtered('page', {
        directResponse: {
          header: { set: exact('fixed') },
          body: { type: 'ValueRef', valueRef: { kind: 'ConfigMap', name: 'page' } },
        },
      }),
      envoyObject('Backend', 'nas', { endpoints: [{ fqdn: { hostname: 'localhost', port: app } }] }),
      ...filtered(
        'moved',
        { urlRewrite: { hostname: { type: 'Backend' }, path: { type: 'ReplaceRegexMatch', replaceRegexMatch } } },
        { backendRefs: [{ group: 'gateway.envoyproxy.io', kind: 'Backend', name: 'nas' }] },
      ),
      ...withPolicy('BackendTrafficPolicy', 'limited', {
        rateLimit: {
          local: { rules: [{ limit: limit(1) }, { limit: limit(2), clientSelectors: [{ headers: exact('a') }] }] },
        },
      }),
      ...withPolicy('BackendTrafficPolicy', 'hashed', {
        loadBalancer: { type: 'ConsistentHash', consistentHash: { type: 'Cookie', cookie: { name: 'id', ttl: '1h' } } },
      }),
      ...withPolicy('SecurityPolicy', 'claims', {
        jwt: {
          providers: [{ name: 'idp', localJWKS: { inline: JSON.stringify({ keys: [await exportJWK(publicKey)] }) } }],
        },
        authorization: {
          rules: [
            {
              action: 'Allow',
              principal: { jwt: { provider: 'idp', claims: ['a', 'b'].map((name) => ({ name, values: ['1'] })) } },
            },
          ],
        },
      }),
    ]),
  );
});

afterAll(() => stack.disposeAsync());

it.each(Object.keys(rivals))('orders matches as Envoy Gateway does: %s', async (host) => {
  const answer = await ask(host, '/a.b/C?a=1', 'A: 1', 'B: 1', `Content-Type: application/${host}`);
  expect(answer.headers.get('fixed')).toEqual(['1']);
});

it('responds and rewrites as the HTTPRouteFilters did', async () => {
  expect(await ask('page', '/')).toMatchObject({ status: 200, body: 'costs $5' });
  expect(seenBy(await ask('moved', '/a/b?c'))).toMatchObject({
    url: '/b/ax?c',
    headers: { host: expect.stringMatching(/^localhost/) },
  });
});

it('only counts the requests of no other rule against the default limit', async () => {
  const statuses = [];
  for (const value of '11100') statuses.push((await ask('limited', '/', `A: ${value}`)).status);
  expect(statuses).toEqual([200, 200, 429, 200, 429]);
});

it("leaves the application's cookie alone", async () => {
  expect((await ask('hashed', '/', 'Cookie: id=ada')).headers.get('set-cookie')).toEqual([
    expect.stringMatching(/^lb-id=/),
  ]);
});

it.each([
  [{ a: '1', b: '1' }, 200],
  [{ a: '1' }, 403],
  [{ b: '1' }, 403],
  [{ a: '1', b: '1', exp: 1 }, 401],
])('answers the claims %j with %i', async (claims, status) => {
  const token = await new SignJWT(claims).setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
  expect((await ask('claims', '/', `Authorization: Bearer ${token}`)).status).toBe(status);
});

it('counts hops from the peer in an optional PROXY header', async () => {
  const request = get('/', 'hashed', 'X-Forwarded-For: 10.0.0.1, 192.0.2.7, 192.0.2.8');
  expect(seenBy(await world.ask(port, `PROXY TCP4 192.0.2.9 127.0.0.1 1 80\r\n${request}`)).headers).toMatchObject({
    'x-envoy-external-address': '192.0.2.7',
    'x-forwarded-for': '192.0.2.7, 192.0.2.8, 192.0.2.9',
  });
});
