// Logins together with the rest of the gateway: rules on claims, public paths, caches, tokens, Services and the log.

import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { logInAtGateway, specFor } from '#test/support/clients/login-browser.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';

const run = new AsyncDisposableStack();
afterAll(() => run.disposeAsync());
const [port, outerPort, login] = [await reservePort(), await reservePort(), run.use(await LoginServer.start())];
login.groups = { userinfo: ['staff'] };

let served = 0;
const app = createServer(({ headers }, response) => response.end(JSON.stringify({ ...headers, serial: ++served })));
await listen(app);
run.defer(() => app.close().closeAllConnections());
const proxy = (pool = {}) => ({
  name: 'proxy',
  kind: 'Proxy',
  pools: [{ servers: [{ url: `http://127.0.0.1:${(app.address() as AddressInfo).port}` }], ...pool }],
});
const publicPaths = [{ pathPrefix: '/hooks' }];
const oidc = (more = {}) => ({
  name: 'login',
  kind: 'OIDCAdaptor',
  ...specFor(login),
  claimHeaders: { 'X-User': 'sub' },
  ...more,
});
const group = (name: string) => ({ name: 'group', kind: 'Validator', claims: { groups: { values: [name] } } });
const named = { 'X-User': 'client_id' };
const keys = { jwksUrl: `${login.issuer}/jwks` };

const pipelines = [
  pipeline('staff', [
    oidc({ publicPaths, forwardTokens: false, logUser: 'name' }),
    group('staff'),
    proxy({ memoryCache: { expiration: '1m' } }),
  ]),
  pipeline('admins', [oidc({ logoutPath: '/logout' }), group('admins'), proxy()]),
  pipeline('shared', [
    oidc({ publicPaths, claimHeaders: {} }),
    proxy({ memoryCache: { expiration: '1m', shareAuthenticated: true } }),
  ]),
  pipeline('two', [
    oidc(),
    oidc({ name: 'second', cookieName: 'second', redirectURI: 'https://shop.test/other' }),
    proxy(),
  ]),
  pipeline('bearer', [
    oidc({ bearer: 'token' }),
    { name: 'token', kind: 'Validator', oauth2: { jwt: keys } },
    {
      name: 'limit',
      kind: 'RateLimiter',
      policies: [
        { name: 'one', limitForPeriod: 1, limitRefreshPeriod: '1h', timeoutDuration: '0s', limitBy: { claim: 'sub' } },
      ],
      urls: [{ url: { exact: '/limited' }, policyRef: 'one' }],
    },
    proxy(),
  ]),
  pipeline('unverified', [group('staff'), proxy()]),
  pipeline(
    'either',
    [
      {
        name: 'has-token',
        kind: 'Rewriter',
        steps: [{ when: [{ value: '$http_authorization', matches: '(?i)^bearer ' }], do: [{ result: 'result0' }] }],
      },
      oidc(),
      {
        name: 'strip',
        kind: 'RequestAdaptor',
        header: { del: ['X-User-Info', 'X-ID-Token', 'X-Access-Token', 'X-Origin-Request-URL'] },
      },
      { name: 'token', kind: 'Validator', jwt: keys, claimHeaders: named },
      proxy(),
    ],
    {
      flow: [
        { filter: 'has-token', jumpIf: { result0: 'strip' } },
        { filter: 'login', jumpIf: { '': 'proxy' } },
        { filter: 'strip' },
        { filter: 'token' },
        { filter: 'proxy' },
      ],
    },
  ),
  pipeline('inside', [
    {
      name: 'token',
      kind: 'Validator',
      jwt: { jwksUrl: 'https://sso.invalid/jwks', service: { name: 'sso', port: 80 } },
    },
    proxy(),
  ]),
];
const hosts = pipelines.map(({ metadata }) => (metadata as { name: string }).name);
const logFile = path.join(run.use(mkdtempDisposableSync(path.join(tmpdir(), 'login-log-'))).path, 'access.log');
const world = run.use(
  await startWorld({
    via: 'in-process',
    flags: { 'access-log': logFile, 'access-log-format': 'json' },
    manifests: {
      'all.yaml': manifest(
        object('HTTPServer', 'web', { port, rules: hosts.map((host) => ({ host, paths: [route('/', host)] })) }),
        server('outer', outerPort, [route('/', 'unverified')], { globalFilter: 'outer' }),
        object('GlobalFilter', 'outer', { beforePipeline: { filters: [oidc({ publicPaths })] } }),
        ...pipelines,
        ...service('sso', Number(new URL(login.issuer).port)),
      ),
    },
  }),
);
const at =
  (host: string, to = port) =>
  (target: string, ...fields: string[]) =>
    world.ask(to, get(target, host, ...fields));
const received = async (answer: Promise<{ body: unknown }>) =>
  JSON.parse(String((await answer).body)) as Record<string, unknown>;
const forged = ['X-User: boss', 'X_User_Info: boss', 'X-Access-Token: boss'];

describe('claims', () => {
  it('admit a member, whom the server and the log get without tokens', async () => {
    const session = await logInAtGateway(login, at('staff'));
    const headers = await received(at('staff')('/', session, ...forged));
    expect(headers['x-user']).toBe('ada');
    expect(Object.keys(headers).filter((name) => /token|info|cookie/.test(name))).toEqual([]);
    await expect.poll(() => readFileSync(logFile, 'utf8')).toContain(String.raw`"user.id":"Ada \u00dc."`);
  });

  it('show another user a page with a way to log out', async () => {
    const session = await logInAtGateway(login, at('admins'));
    const [page, script] = [
      await at('admins')('/', session, 'Sec-Fetch-Mode: navigate'),
      await at('admins')('/', session),
    ];
    expect({ status: page.status, body: String(page.body) }).toEqual({
      status: 403,
      body: expect.stringContaining('<a href="/logout">Log out</a>'),
    });
    expect({ status: script.status, body: String(script.body) }).toEqual({ status: 403, body: '' });
    expect((await at('admins')('/logout', session)).status).toBe(302);
  });

  it('refuse a request without verified claims, and make the login of another pipeline ignore its public paths', async () => {
    expect((await at('unverified')('/', ...forged)).status).toBe(401);
    const outer = at('shop.test', outerPort);
    expect((await outer('/hooks/push')).status).toBe(302);
    expect((await outer('/hooks/push', await logInAtGateway(login, outer))).status).toBe(200);
  });

  it('refuse a preflight that the login of another pipeline has passed as public', async () => {
    const preflight = get('/hooks/push', 'shop.test', 'Origin: https://a.test', 'Access-Control-Request-Method: PUT');
    expect((await world.ask(outerPort, preflight.replace('GET', 'OPTIONS'))).status).toBe(401);
  });
});

describe('a public path', () => {
  it('names no user, and is cached for everybody, while other paths are not', async () => {
    const ask = at('staff');
    const session = await logInAtGateway(login, ask);
    const first = await received(ask('/hooks/push', session, 'X-User: boss', 'X-User-Info: boss'));
    expect(Object.keys(first).filter((name) => /user|cookie|origin/.test(name))).toEqual([]);
    expect((await received(ask('/hooks/push')))['serial']).toBe(first['serial']);
    expect((await received(ask('/page', session)))['serial']).not.toBe(
      (await received(ask('/page', session)))['serial'],
    );
    expect((await ask('/hooks/..%2fpage')).status).not.toBe(200);
  });

  it('shares no cached response with the paths behind the login', async () => {
    const ask = at('shared');
    const session = await logInAtGateway(login, ask);
    expect((await received(ask('/page', session)))['serial']).toBe((await received(ask('/page', session)))['serial']);
    expect([(await ask('/page')).status, (await ask('/hooks/../page')).status]).toEqual([302, 302]);
  });
});

it('lets a second login read its session, and sends the server the cookies of neither', async () => {
  const first = await logInAtGateway(login, at('two'));
  const withFirst = (target: string, ...fields: string[]) => at('two')(target, first, ...fields);
  const second = await logInAtGateway(login, withFirst);
  expect((await received(withFirst('/', second, 'Cookie: theme=dark')))['cookie']).toBe('theme=dark');
});

it('takes a token or a login on one route', async () => {
  const ask = at('either');
  const program = await received(ask('/', `Authorization: Bearer ${await login.token('jwt')}`, ...forged));
  expect({ user: program['x-user'], forged: Object.values(program).includes('boss') }).toEqual({
    user: 'app',
    forged: false,
  });
  const session = await logInAtGateway(login, ask);
  expect((await received(ask('/', session)))['x-user']).toBe('ada');
  expect((await ask('/', session, 'Authorization: Bearer wrong')).status).toBe(401);
});

describe('bearer', () => {
  const ask = at('bearer');

  it("passes a session with a tool's own token, and gives that token alone the Validator's refusal", async () => {
    const own = ['Authorization: bearer of-the-tool', 'X_Authenticated_Userid: boss'];
    const headers = await received(ask('/', await logInAtGateway(login, ask), ...own));
    expect(headers).toMatchObject({ 'x-user': 'ada', authorization: 'bearer of-the-tool' });
    expect(Object.values(headers)).not.toContain('boss');
    expect((await ask('/', ...own)).headers.get('www-authenticate')).toEqual(['Bearer error="invalid_token"']);
    expect((await ask('/', 'Authorization: Basic YTpi')).status).toBe(302);
  });

  it('gives each user and program at one address a limit of its own', async () => {
    const clients = [
      await logInAtGateway(login, ask),
      await logInAtGateway(login, ask, 'bob'),
      `Authorization: Bearer ${await login.token('jwt')}`,
    ];
    for (const client of clients)
      expect([(await ask('/limited', client)).status, (await ask('/limited', client)).status]).toEqual([200, 429]);
  });

  it('keeps sessions when it is added, and follows an edit of only the Validator', async () => {
    const own = await reservePort();
    const write = (...filters: Record<string, unknown>[]) =>
      world.write(
        'edited.yaml',
        manifest(pipeline('edited', [...filters, proxy()]), server('edited', own, [route('/', 'edited')])),
      );
    await write(oidc());
    const edited = at('shop.test', own);
    const [session, token] = [await logInAtGateway(login, edited), `Authorization: Bearer ${await login.token('jwt')}`];
    for (const [audience, status] of [
      [login.audience, 200],
      ['other', 401],
    ]) {
      await write(oidc({ bearer: 'token' }), {
        name: 'token',
        kind: 'Validator',
        jwt: { ...keys, audiences: [audience] },
      });
      await expect.poll(async () => (await edited('/', token)).status).toBe(status);
      expect((await edited('/', session)).status).toBe(200);
    }
  });
});

it('fetches keys from a Service, with the public host and scheme', async () => {
  const seen: string[] = [];
  login.deviations.set(
    '/jwks',
    (call, next) => (seen.push(`${call.get('x-forwarded-proto')} ${call.get('host')}`), next()),
  );
  const edited = pipeline('inside', [
    {
      name: 'token',
      kind: 'Validator',
      jwt: { jwksUrl: 'https://sso.invalid:8443/jwks', service: { name: 'sso', port: 80 } },
    },
    proxy(),
  ]);
  const bearer = `Authorization: Bearer ${await login.token('jwt')}`;
  expect((await at('inside')('/', bearer)).status).toBe(200);
  await world.write(
    'more.yaml',
    manifest({ ...edited, metadata: { name: 'more' } }, server('more', await reservePort(), [route('/', 'more')])),
  );
  await expect.poll(() => seen).toEqual(['https sso.invalid:8443']);
  expect(world.logs.filter(({ message }) => message.includes('background fetch'))).toEqual([]);
});
