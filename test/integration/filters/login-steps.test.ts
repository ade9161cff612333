// Steps behind an OIDCAdaptor: they read the user's claims, and their servers get no credential that a step does not name.

import { afterAll, beforeEach, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { logInAtGateway, specFor } from '#test/support/clients/login-browser.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const [port, shop, login] = [await reservePort(), await startStepServer(), await LoginServer.start()];
login.groups = { userinfo: ['a b', 'c'] };
const step = (namespace: string, request: object, more = {}) => ({ filter: 'shop', namespace, request, ...more });
const naming = { copyHeaders: ['Cookie', 'X-User'], headers: { 'X-Cookies': '{{ .req.Header.Get "Cookie" }}' } };
const flow = [
  { filter: 'login' },
  step('user', { path: '/users/{{ .claims.sub }}', query: { name: '{{ .claims.name }}' } }),
  step('groups', { path: '/groups/{{ .item }}' }, { each: { in: '.claims.groups' } }),
  step('named', { path: '/named', ...naming }),
  {
    parallel: {
      branches: [[step('left', { path: '/left/{{ .claims.sub }}' })], [step('right', { path: '/right', ...naming })]],
    },
  },
  step('last', { path: '/status/{{ .req.Header.Get "X-Status" | default "200" }}' }),
  { filter: 'join' },
];
const filters = [
  { name: 'login', kind: 'OIDCAdaptor', ...specFor(login), claimHeaders: { 'X-User': 'sub' } },
  { name: 'shop', kind: 'Proxy', pools: [{ servers: [{ url: shop.url }] }] },
  { name: 'join', kind: 'JSONMerger', parts: [{ namespace: 'last' }] },
];
const world = await startWorld({
  via: 'in-process',
  manifests: { 'all.yaml': manifest(server('web', port, [route('/', 'page')]), pipeline('page', filters, { flow })) },
});
const ask = (target: string, ...fields: string[]) => world.ask(port, get(target, 'shop.test', ...fields));
const session = await logInAtGateway(login, ask);
const forged = ['Authorization: Bearer forged', 'X-User: forged', 'X-Access-Token: forged'];

beforeEach(() => void (shop.calls.length = 0));
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await login[Symbol.asyncDispose]();
  shop[Symbol.dispose]();
});

it('runs no step without a session, or during the login', async () => {
  expect((await ask('/', ...forged)).status).toBe(302);
  await logInAtGateway(login, ask);
  expect(shop.lines()).toEqual([]);
});

it('gives the claims of the ID token and of UserInfo to steps, loops and branches', async () => {
  const { status, headers } = await ask('/', session);
  expect([status, headers.get('cache-control')?.join()]).toEqual([200, expect.stringContaining('private')]);
  expect(shop.lines().toSorted()).toEqual([
    'GET /groups/a%20b',
    'GET /groups/c',
    'GET /left/ada',
    'GET /named',
    'GET /right',
    'GET /status/200',
    expect.stringMatching(/^GET \/users\/ada\?name=Ada(?:\+|%20)%C3%9C\.$/),
  ]);
});

it('sends no cookie or token unless a step names it, and never the session', async () => {
  await ask('/', `${session}; cart=7`, ...forged);
  const ordinary = /^(?:host|via|connection|forwarded|x-forwarded-.*|x-request-id|x-real-ip)$/;
  expect(shop.calls).toHaveLength(7);
  for (const { line, headers } of shop.calls) {
    const sent = Object.fromEntries(Object.entries(headers).filter(([name]) => !ordinary.test(name)));
    const named = { cookie: 'cart=7', 'x-cookies': 'cart=7', 'x-user': 'ada' };
    expect([line, sent]).toEqual([line, ['GET /named', 'GET /right'].includes(line) ? named : {}]);
  }
});

it('sends the cookies of a refreshed session although a step fails', async () => {
  login.issuesRefreshTokens = true;
  login.edit('/token', (tokens) => ({ ...tokens, expires_in: 0 }));
  const expired = await logInAtGateway(login, ask);
  login.deviations.clear();
  const { status, headers } = await ask('/', expired, 'X-Status: 500');
  expect([status, headers.get('set-cookie')?.join()]).toEqual([502, expect.stringMatching(/^oidc/)]);
});
