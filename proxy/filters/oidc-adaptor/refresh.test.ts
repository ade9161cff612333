import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { FilterRun } from '#test/support/harness/filter-run.ts';
import { locationOf, LoginBrowser, specFor } from '#test/support/clients/login-browser.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';

let login: LoginServer;
let minutes = 0;

beforeEach(async () => {
  login = await LoginServer.start();
  login.issuesRefreshTokens = true;
  minutes = 0;
  const now = Date.now();
  vi.spyOn(Date, 'now').mockImplementation(() => now + minutes * 60_000);
});
afterEach(async () => {
  vi.restoreAllMocks();
  await login[Symbol.asyncDispose]();
});

async function loggedIn(spec: object = {}): Promise<LoginBrowser> {
  const browser = await LoginBrowser.open(login, { ...specFor(login), ...spec });
  await browser.logIn();
  login.asked.length = 0;
  return browser;
}

const tokenOf = ({ ctx }: FilterRun): string | undefined => ctx.request?.headers.get('x-access-token');
const refreshCount = (): number => login.asked.filter((path) => path === '/token').length;

/** Completes the request with a cacheable response of a server. */
function respond(browser: LoginBrowser, { ctx }: FilterRun): HeaderList {
  const headers = HeaderList.of(['Cache-Control', 'public, max-age=60']);
  ctx.runResponseHooks({ status: 200, reason: '', headers, body: null });
  browser.store(headers);
  return headers;
}

describe('a session with a refresh token', () => {
  it('gets new tokens once for all concurrent requests, each time they expire', async () => {
    const browser = await loggedIn();
    const tokens = new Set([tokenOf(await browser.get('/'))]);
    for (minutes of [11, 22]) {
      const runs = await Promise.all([1, 2, 3].map(() => browser.get('/api', { 'Sec-Fetch-Mode': 'cors' })));
      const late = await browser.get('/');
      expect(respond(browser, late).get('cache-control')).toBe('no-store');
      const next = await browser.get('/');
      expect(respond(browser, next).has('set-cookie')).toBe(false);
      for (const run of [...runs, late, next]) tokens.add(tokenOf(run));
    }
    expect([...tokens]).toEqual(Array(3).fill(expect.any(String)));
    expect(refreshCount()).toBe(2);
  });

  it('ends when the provider refuses the refresh', async () => {
    const browser = await loggedIn();
    const stale = new Map(browser.cookies);
    minutes = 11;
    await browser.get('/');
    minutes = 13;
    expect(browser.cookies).toEqual(stale);
    expect(locationOf(await browser.get('/'))).toContain(`${login.issuer}/auth`);
    expect((await browser.get('/', { 'Sec-Fetch-Mode': 'cors' })).response?.status).toBe(401);
    expect([refreshCount(), browser.warnings]).toEqual([2, []]);
  });

  it('is only usable until its tokens expire while the provider is down', async () => {
    const browser = await loggedIn();
    login.answerWith(502, '<html>');
    minutes = 9.9;
    expect([(await browser.get('/')).result, (await browser.get('/')).result, refreshCount()]).toEqual(['', '', 1]);
    minutes = 11;
    expect((await browser.get('/')).response?.status).toBe(503);
    expect(browser.warnings).toHaveLength(1);
  });

  it('is not extended beyond sessionDuration', async () => {
    const browser = await loggedIn({ sessionDuration: '15m' });
    minutes = 11;
    expect(respond(browser, await browser.get('/')).get('set-cookie')).toContain('Max-Age=240;');
    minutes = 16;
    expect((await browser.get('/')).response?.status).toBe(302);
  });

  it('ends at logoutPath', async () => {
    const browser = await loggedIn({ logoutPath: '/logout' });
    const page = new URL(locationOf(await browser.get('/logout')));
    expect([page.pathname, page.searchParams.has('id_token_hint')]).toEqual(['/session/end', true]);
    expect((await browser.get('/')).response?.status).toBe(302);
  });
});

describe('authorizationParams', () => {
  it('are added to the login URL, but replace nothing', async () => {
    const authorizationParams = { audience: `a&${'b'.repeat(1000)}`, state: 'fixed', client_id: 'other' };
    const browser = await LoginBrowser.open(login, { ...specFor(login), authorizationParams });
    expect(Object.fromEntries(new URL(locationOf(await browser.ask('/'))).searchParams)).toMatchObject({
      audience: authorizationParams.audience,
      state: expect.stringMatching(/^[\w-]{43}$/),
      client_id: 'shop',
    });
  });
});

describe('postLogoutRedirectURI', () => {
  const logout = { logoutPath: '/logout', postLogoutRedirectURI: 'https://www.shop.test/bye?a=b' };

  it('is passed to the provider, and can be added without ending sessions', async () => {
    const { cookies } = await loggedIn();
    const browser = await LoginBrowser.open(login, { ...specFor(login), ...logout });
    await browser.ask('/');
    for (const [name, value] of cookies) browser.cookies.set(name, value);
    const { searchParams } = new URL(locationOf(await browser.get('/logout')));
    expect(searchParams.get('post_logout_redirect_uri')).toBe(logout.postLogoutRedirectURI);
    expect(searchParams.has('id_token_hint')).toBe(true);
  });

  it('is the next page if the provider has no logout page', async () => {
    const { discovery: _, ...client } = specFor(login);
    const [authorizationEndpoint, tokenEndpoint, userinfoEndpoint] = Array<string>(3).fill(login.issuer);
    const urls = { authorizationEndpoint, tokenEndpoint, userinfoEndpoint };
    const browser = await LoginBrowser.open(login, { ...client, ...urls, ...logout });
    expect(locationOf(await browser.get('/logout'))).toBe(logout.postLogoutRedirectURI);
  });
});
