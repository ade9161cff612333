// Logins with unusual providers, which are simulated by editing the responses of a real one.

import { randomBytes, randomUUID } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { FilterRun } from '#test/support/harness/filter-run.ts';
import { locationOf, LoginBrowser, site, specFor } from '#test/support/clients/login-browser.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';

let login: LoginServer;
let minutes = 0;

beforeAll(async () => {
  login = await LoginServer.start();
  login.issuesRefreshTokens = true;
});
beforeEach(() => {
  minutes = 0;
  login.groups = {};
  login.deviations.clear();
  login.asked.length = 0;
  const now = Date.now();
  vi.spyOn(Date, 'now').mockImplementation(() => now + minutes * 60_000);
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => login[Symbol.asyncDispose]());

const discovery = '/.well-known/openid-configuration';
const open = (spec: object = {}): Promise<LoginBrowser> => LoginBrowser.open(login, { ...specFor(login), ...spec });
const statusOf = ({ response }: FilterRun): number | 'passed' => response?.status ?? 'passed';
const callsOf = (path: string): number => login.asked.filter((each) => each === path).length;
const groupIds = (count: number): string[] => Array.from({ length: count }, () => randomUUID());
const noise = (length: number): string => randomBytes(length).toString('base64url').slice(0, length);

async function loggedIn(spec: object = {}): Promise<LoginBrowser> {
  const browser = await open(spec);
  expect(locationOf(await browser.logIn('/orders'))).toBe(`${site}/orders`);
  return browser;
}

async function claimsOf(browser: LoginBrowser): Promise<Record<string, unknown>> {
  const { ctx } = await browser.get('/');
  return JSON.parse(Buffer.from(ctx.request?.headers.get('x-user-info') ?? '', 'base64').toString()) as never;
}

describe('a failure of the token endpoint', () => {
  const refusals: [number, unknown][] = [
    [400, { error: 'invalid_request' }],
    [400, { error: 'interaction_required' }],
    [400, 'expired'],
    [401, { error: 'unauthorized_client' }],
    [403, { error: 'access_denied' }],
    [200, { error: 'bad_refresh_token' }],
  ];
  const outages: [number, unknown][] = [
    [400, { error: 'temporarily_unavailable' }],
    [401, { error: 'invalid_client' }],
    [403, '<html>'],
    [404, { error: 'Not Found' }],
    [429, { error: 'too_many_requests' }],
    [500, { error: 'invalid_grant' }],
    [200, '<html>'],
  ];

  async function statusesAfter(status: number, body: unknown): Promise<unknown[]> {
    const browser = await loggedIn();
    login.fail('/token', status, body);
    const atLogin = statusOf(await (await open()).logIn());
    minutes = 11;
    const atRefresh = statusOf(await browser.get('/'));
    login.deviations.clear();
    minutes = 12;
    return [atLogin, atRefresh, statusOf(await browser.get('/'))];
  }

  it.each(refusals)('with %i %j is a refusal, which ends the session', async (status, body) => {
    expect(await statusesAfter(status, body)).toEqual([401, 302, 302]);
  });

  it.each(outages)('with %i %j is an outage, which the session survives', async (status, body) => {
    expect(await statusesAfter(status, body)).toEqual([503, 503, 'passed']);
  });
});

describe('a client that is registered for basic authentication', () => {
  beforeEach(() => login.requireBasicAuth('/token'));

  it('is refused only once without clientAuthMethod', async () => {
    const browser = await loggedIn();
    minutes = 11;
    expect([statusOf(await browser.get('/')), callsOf('/token'), browser.warnings]).toEqual(['passed', 3, []]);
  });

  it('uses only the method that clientAuthMethod names', async () => {
    await loggedIn({ clientAuthMethod: 'client_secret_basic' });
    const other = await open({ clientAuthMethod: 'client_secret_post' });
    expect([statusOf(await other.logIn()), callsOf('/token')]).toEqual([503, 2]);
    expect(other.warnings).toEqual([expect.stringContaining('`clientAuthMethod`')]);
  });
});

describe('responses', () => {
  const emptyMembers = ({ keys }: Record<string, unknown>) => ({
    keys: [null, ...(keys as object[]).map((key) => ({ ...key, alg: '', use: null, key_ops: [], d: '', x5c: null }))],
  });

  it.each<[string, string, (json: Record<string, unknown>) => unknown]>([
    ['null members', '/token', (json) => ({ ...json, refresh_token: null, expires_in: null, error: null })],
    ['an empty refresh token', '/token', (json) => ({ ...json, refresh_token: '' })],
    ['a list of scopes', '/token', (json) => ({ ...json, scope: ['openid', 'profile'] })],
    ['gzipped keys', '/jwks', (json) => gzipSync(JSON.stringify(json))],
    ['empty members of keys', '/jwks', emptyMembers],
    ['null endpoints', discovery, (json) => ({ ...json, userinfo_endpoint: null, end_session_endpoint: null })],
  ])('may have %s', async (_, path, change) => {
    login.edit(path, change);
    const browser = await loggedIn({ logoutPath: '/logout' });
    expect([statusOf(await browser.get('/')), browser.warnings]).toEqual(['passed', []]);
    expect(statusOf(await browser.get('/logout'))).toBeLessThan(400);
  });

  it('count as an outage if they have no keys, and as a refusal if they have other keys', async () => {
    login.edit('/jwks', () => ({ message: 'maintenance' }));
    expect(statusOf(await (await open()).logIn())).toBe(503);
    login.edit('/jwks', ({ keys }) => ({ keys: (keys as object[]).map((key) => ({ ...key, n: `w${noise(340)}Q` })) }));
    expect(statusOf(await (await open()).logIn())).toBe(401);
  });
});

describe('UserInfo', () => {
  beforeEach(() => void (login.groups = { userinfo: ['admins'] }));

  it('adds claims at the login and at each refresh, but replaces none', async () => {
    login.edit('/me', (json) => ({ ...json, name: 'Eve', aud: 'other' }));
    const browser = await loggedIn();
    expect(await claimsOf(browser)).toMatchObject({ name: 'Ada Ü.', aud: 'shop', groups: ['admins'] });
    login.groups = { userinfo: ['guests'] };
    minutes = 11;
    expect([(await claimsOf(browser))['groups'], callsOf('/me')]).toEqual([['guests'], 2]);
  });

  it('passes long integers on as numbers with all their digits, also after a refresh during an outage', async () => {
    login.fail('/me', 200, '{"sub": "ada", "id": 9007199254740993, "level": 1.0}');
    const browser = await loggedIn();
    const sent = async () => atob((await browser.get('/')).ctx.request?.headers.get('x-user-info') ?? '');
    expect(await sent()).toContain('"id":9007199254740993,"level":1}');
    login.fail('/me', 503, '<html>');
    minutes = 11;
    expect(await sent()).toContain('"id":9007199254740993,"level":1}');
    expect(callsOf('/me')).toBeGreaterThan(1);
  });

  it('is not requested with skipUserInfo', async () => {
    expect([(await claimsOf(await loggedIn({ skipUserInfo: true })))['groups'], callsOf('/me')]).toEqual([
      undefined,
      0,
    ]);
  });

  it.each<[number, unknown, string[] | undefined]>([
    [503, '<html>', ['admins']],
    [200, '<html>', ['admins']],
    [401, { error: 'invalid_token' }, undefined],
    [200, { sub: 'eve', groups: ['root'] }, undefined],
  ])('does not fail the login with %i %j, and a refresh keeps %j', async (status, body, groups) => {
    const before = await loggedIn();
    login.fail('/me', status, body);
    const during = await loggedIn();
    const claims = await claimsOf(during);
    expect([claims['sub'], claims['groups'], during.warnings.length]).toEqual(['ada', undefined, 1]);
    minutes = 11;
    expect((await claimsOf(before))['groups']).toEqual(groups);
  });

  it('is left out if it does not fit into cookies', async () => {
    login.groups = { userinfo: groupIds(1000) };
    const browser = await loggedIn();
    expect([(await claimsOf(browser))['groups'], browser.warnings.length]).toEqual([undefined, 1]);
    minutes = 11;
    expect(statusOf(await browser.get('/'))).toBe('passed');
  });
});

describe('long tokens', () => {
  it('reach the server unchanged with 200 groups in each', async () => {
    const groups = groupIds(200);
    const accessToken = `e30.${Buffer.from(JSON.stringify({ name: 'Ü', groups })).toString('base64url')}.${noise(342)}`;
    let idToken: unknown;
    login.groups = { id_token: groups };
    login.edit('/token', (json) => ({ ...json, access_token: accessToken, id_token: (idToken = json['id_token']) }));
    const browser = await loggedIn({ skipUserInfo: true });
    const headers = (await browser.get('/')).ctx.request?.headers;
    expect([headers?.get('x-access-token'), headers?.get('x-id-token')]).toEqual([accessToken, idToken]);
    expect(await claimsOf(browser)).toMatchObject({ name: 'Ada Ü.', groups });
    expect([...browser.cookies.values()].join('').length).toBeLessThan(8000);
  });

  it('fail the login with a reason if they do not fit', async () => {
    login.groups = { id_token: groupIds(800) };
    const run = await (await open()).logIn();
    expect([statusOf(run), run.ctx.failure?.message]).toEqual([502, expect.stringContaining('too long for cookies')]);
  });
});

describe('the URL that the user requested', () => {
  it.each([1500, 2040, 2050, 10_000])('is kept with a query of %i characters', async (length) => {
    const browser = await open();
    const target = `/search?q=${noise(length)}`;
    await browser.ask(target);
    for (const [name, value] of browser.cookies) expect(name.length + value.length).toBeLessThan(4000);
    expect(locationOf(await browser.logIn(target))).toBe(site + target);
    expect([...browser.cookies.keys()].filter((name) => name.includes('target'))).toEqual([]);
  });

  it('is not mixed up with the long URL of another tab', async () => {
    const browser = await open();
    const first = locationOf(await browser.ask(`/first?${noise(3000)}`));
    await browser.get(`/second?${noise(3000)}`);
    expect(locationOf(await browser.get(await login.logIn(first)))).toBe(`${site}/first`);
  });

  it('is used instead of the rewritten path and host', async () => {
    const browser = await open({ redirectURI: '/callback', logoutPath: '/app/logout' });
    browser.before = (ctx) => {
      ctx.shared.sentAuthority = 'shop.test';
      Object.assign(ctx.request ?? {}, { scheme: 'https', authority: 'inner.test', target: '/' });
    };
    expect(locationOf(await browser.logIn('/app/a?b'))).toBe(`${site}/app/a?b`);
    expect((await browser.get('/app/c')).ctx.request?.headers.get('x-origin-request-url')).toBe(`${site}/app/c`);
    expect(locationOf(await browser.get('/app/logout'))).toContain('/session/end');
  });
});

describe('the logout of a user with many groups', () => {
  it.each([
    { endpoint: 'https://login.microsoftonline.com/t/oauth2/v2.0/logout', groups: 60, hasHint: false },
    { endpoint: 'https://login.microsoftonline.com/t/oauth2/v2.0/logout', groups: 2, hasHint: true },
    { endpoint: 'https://shop.okta.test/logout', groups: 60, hasHint: true },
  ])('at $endpoint with $groups groups has the ID token: $hasHint', async ({ endpoint, groups, hasHint }) => {
    login.groups = { id_token: groupIds(groups) };
    login.edit(discovery, (json) => ({ ...json, end_session_endpoint: endpoint }));
    const browser = await loggedIn({ logoutPath: '/logout' });
    expect(new URL(locationOf(await browser.get('/logout'))).searchParams.has('id_token_hint')).toBe(hasHint);
  });
});

describe('the logout at Cognito', () => {
  async function logOut(spec: object): Promise<object> {
    const endpoint = 'https://shop.auth.eu-west-1.amazoncognito.com/logout';
    login.edit(discovery, (json) => ({ ...json, end_session_endpoint: endpoint }));
    const browser = await loggedIn({ logoutPath: '/logout', ...spec });
    return Object.fromEntries(new URL(locationOf(await browser.get('/logout'))).searchParams);
  }

  it('names the next page as logout_uri', async () => {
    const next = 'https://www.shop.test/bye';
    expect(await logOut({ postLogoutRedirectURI: next })).toEqual({ client_id: 'shop', logout_uri: next });
  });

  it('leads to the login page without a next page', async () => {
    expect(await logOut({})).toMatchObject({
      client_id: 'shop',
      response_type: 'code',
      redirect_uri: `${site}/callback`,
    });
  });
});
