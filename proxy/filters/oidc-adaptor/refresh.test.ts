import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { FilterRun } from '#test/support/harness/filter-run.ts';
import { locationOf, LoginBrowser, specFor } from '#test/support/clients/login-browser.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';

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
const groupsOf = ({ ctx }: FilterRun): unknown => ctx.verifiedClaims?.values['groups'];
const userInfoCount = (): number => login.asked.filter((path) => path === '/me').length;
const refreshCount = (): number => login.asked.filter((path) => path === '/token').length;

describe('a session with a refresh token', () => {
  it('gets new tokens once for all concurrent requests, each time they expire', async () => {
    const browser = await loggedIn();
    const tokens = new Set([tokenOf(await browser.get('/'))]);
    for (minutes of [11, 22]) {
      const runs = await Promise.all([1, 2, 3].map(() => browser.get('/api', { 'Sec-Fetch-Mode': 'cors' })));
      const late = await browser.get('/');
      expect(browser.respond(late).get('cache-control')).toBe('no-store');
      const next = await browser.get('/');
      expect(browser.respond(next).has('set-cookie')).toBe(false);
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
    expect(browser.respond(await browser.get('/')).get('set-cookie')).toContain('Max-Age=240;');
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

describe('a logout', () => {
  it('is not undone by a slow response, or by a request that was already on its way', async () => {
    const [browser, other] = [await loggedIn({ logoutPath: '/logout' }), await loggedIn({ logoutPath: '/logout' })];
    const old = new Map(browser.cookies);
    minutes = 11;
    const slow = await browser.get('/report');
    browser.respond(await browser.get('/'));
    await browser.get('/logout');
    minutes = 15;
    expect(browser.respond(slow).has('set-cookie')).toBe(false);
    for (const [name, value] of old) browser.cookies.set(name, value);
    expect((await browser.get('/')).response?.status).toBe(302);
    expect(other.respond(await other.get('/')).has('set-cookie')).toBe(true);
    expect(browser.events).toEqual(['logged_in', 'refreshed', 'logged_out']);
  });

  it('does not affect the next login of the same user', async () => {
    const browser = await loggedIn({ logoutPath: '/logout' });
    await browser.get('/logout');
    minutes = 1;
    await browser.logIn();
    minutes = 12;
    expect(browser.respond(await browser.get('/')).has('set-cookie')).toBe(true);
  });
});

describe('maxSessionDuration', () => {
  it('ends a session that is still refreshed, also if it is added after the login', async () => {
    const browser = await loggedIn();
    await browser.edit({ ...specFor(login), maxSessionDuration: '15m' });
    minutes = 11;
    expect(browser.respond(await browser.get('/')).has('set-cookie')).toBe(true);
    minutes = 14.9;
    expect((await browser.get('/')).result).toBe('');
    minutes = 15;
    expect((await browser.get('/')).response?.status).toBe(302);
  });

  it('keeps nobody in whom the provider refuses', async () => {
    const browser = await loggedIn({ maxSessionDuration: '8h' });
    login.fail('/token', 400, { error: 'invalid_grant' });
    minutes = 11;
    expect((await browser.get('/')).response?.status).toBe(302);
  });
});

describe('a provider that is slow to refresh', () => {
  /** Holds the responses of an endpoint until the returned function is called. */
  function hold(path: string): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    login.deviations.set(path, (_, next) => promise.then(next));
    return resolve;
  }

  it.each([
    { spec: {}, due: 9.9, waitMs: 5000 },
    { spec: { sessionDuration: '8h' }, due: 11, waitMs: 5000 },
  ])('delays a valid session once, by $waitMs ms, and its tokens are not lost', async ({ spec, due, waitMs }) => {
    const browser = await loggedIn(spec);
    const [old, release] = [tokenOf(await browser.get('/')), hold('/token')];
    minutes = due;
    const waiting = browser.get('/');
    await expect.poll(refreshCount).toBe(1);
    browser.deps.clock.advance(waitMs);
    expect([tokenOf(await waiting), tokenOf(await browser.get('/'))]).toEqual([old, old]);
    release();
    await expect.poll(() => browser.events).toContain('refreshed');
    // The browser returns after the late tokens have expired too. Its own refresh token is spent by now.
    minutes = due + 20;
    browser.deps.clock.advance(20 * 60_000);
    const later = await browser.get('/');
    expect({ result: later.result, refreshes: refreshCount() }).toEqual({ result: '', refreshes: 2 });
    expect(tokenOf(later)).not.toBe(old);
    browser.respond(later);
    expect(browser.respond(await browser.get('/')).has('set-cookie')).toBe(false);
  });

  it.each([
    { spec: {}, due: 9.9, waitMs: 500 },
    { spec: { sessionDuration: '8h' }, due: 11, waitMs: 1500 },
  ])('delays a session by only $waitMs ms if servers get no tokens', async ({ spec, due, waitMs }) => {
    const browser = await loggedIn({ ...spec, forwardTokens: false });
    hold('/token');
    minutes = due;
    const waiting = browser.get('/');
    await expect.poll(refreshCount).toBe(1);
    browser.deps.clock.advance(waitMs);
    expect((await waiting).result).toBe('');
  });

  it.each(['/token', '/jwks', '/me'])('at %s does not make servers get the former token', async (path) => {
    const browser = await loggedIn();
    const [old, release] = [tokenOf(await browser.get('/')), hold(path)];
    minutes = 9.9;
    browser.deps.clock.advance(minutes * 60_000);
    const waiting = browser.get('/');
    await expect.poll(() => login.asked).toContain(path);
    browser.deps.clock.advance(path === '/token' ? 4900 : 500);
    if (path === '/token') release();
    expect([old, undefined]).not.toContain(tokenOf(await waiting));
  });

  /** Returns a browser whose cookies have new tokens, but the former groups. */
  async function refreshedBeforeUserInfo(): Promise<{ browser: LoginBrowser; release: () => void }> {
    login.groups = { userinfo: ['admins'] };
    const [browser, release] = [await loggedIn(), hold('/me')];
    login.groups = { userinfo: ['staff'] };
    minutes = 9.9;
    const waiting = browser.get('/');
    await expect.poll(userInfoCount).toBe(1);
    browser.deps.clock.advance(500);
    browser.respond(await waiting);
    expect(groupsOf(await waiting)).toEqual(['admins']);
    return { browser, release };
  }

  it('still takes a group away once UserInfo has responded', async () => {
    const { browser, release } = await refreshedBeforeUserInfo();
    release();
    expect(groupsOf(await browser.get('/'))).toEqual(['staff']);
    expect(login.asked.filter((path) => path !== '/jwks')).toEqual(['/token', '/me']);
  });

  it('does not carry former groups through a second refresh', async () => {
    const { browser, release } = await refreshedBeforeUserInfo();
    minutes = 19.8;
    const waiting = browser.get('/');
    await expect.poll(userInfoCount).toBe(2);
    browser.deps.clock.advance(1000);
    release();
    expect(groupsOf(await waiting)).toEqual(['staff']);
  });

  it('is not awaited in a known outage', async () => {
    const browser = await loggedIn();
    login.fail('/token', 502);
    minutes = 9.9;
    const old = tokenOf(await browser.get('/'));
    hold('/token');
    browser.deps.clock.advance(6000);
    expect(tokenOf(await browser.get('/'))).toBe(old);
  });

  it('is awaited by a session whose tokens have expired', async () => {
    const browser = await loggedIn();
    const release = hold('/token');
    minutes = 11;
    const waiting = browser.get('/');
    await expect.poll(refreshCount).toBe(1);
    browser.deps.clock.advance(4000);
    release();
    expect(browser.respond(await waiting).has('set-cookie')).toBe(true);
  });
});

describe('a login during an outage of UserInfo', () => {
  it.each([true, false])('gets its groups seconds after the outage; refresh token: %s', async (hasRefreshToken) => {
    login.issuesRefreshTokens = hasRefreshToken;
    login.groups = { userinfo: ['admins'] };
    login.fail('/me', 503);
    const browser = await loggedIn();
    for (let request = 0; request < 3; request++) expect((await browser.get('/')).result).toBe('');
    login.deviations.clear();
    browser.deps.clock.advance(5000);
    browser.respond(await browser.get('/'));
    browser.deps.clock.advance(120_000);
    expect(groupsOf(await browser.get('/'))).toEqual(['admins']);
    expect(login.asked).toEqual(['/me', '/me']);
  });

  it('does not retry right after the retry of another session has failed', async () => {
    login.fail('/me', 503);
    const [browser, other] = [await loggedIn(), await loggedIn()];
    await browser.get('/');
    browser.cookies.set(...other.sessionCookie);
    expect({ result: (await browser.get('/')).result, calls: userInfoCount() }).toEqual({ result: '', calls: 1 });
  });

  it('does not retry after a refusal', async () => {
    login.fail('/me', 403);
    await (await loggedIn()).get('/');
    expect(login.asked).toEqual([]);
  });
});

describe('the claims after a refresh', () => {
  it('come from UserInfo if there is no new ID token', async () => {
    login.groups = { id_token: ['staff', 'admins'], userinfo: ['staff', 'admins'] };
    const browser = await loggedIn();
    login.edit('/token', (json) => ({ ...json, id_token: undefined }));
    login.groups = { userinfo: ['staff'] };
    minutes = 11;
    expect(groupsOf(await browser.get('/'))).toEqual(['staff']);
  });

  it('follow a provider without ID tokens, and survive its outage', async () => {
    const { discovery: _, ...client } = specFor(login);
    const [authorizationEndpoint, tokenEndpoint, userinfoEndpoint] = ['auth', 'token', 'user'].map(
      (path) => `${login.issuer}/${path}`,
    );
    const urls = { authorizationEndpoint, tokenEndpoint, userinfoEndpoint };
    const browser = await LoginBrowser.open(login, { ...client, ...urls, scopes: ['profile'] });
    login.fail('/user', 200, { id: 7, groups: ['admins'] });
    await browser.logIn();
    const groupsAt = async (time: number, status: number, body: unknown): Promise<unknown> => {
      login.fail('/user', status, body);
      minutes = time;
      const run = await browser.get('/');
      browser.respond(run);
      return groupsOf(run);
    };
    expect(await groupsAt(11, 200, { id: 7, groups: ['staff'] })).toEqual(['staff']);
    expect(await groupsAt(22, 502, '<html>')).toEqual(['staff']);
    expect(await groupsAt(33, 200, { ok: false, error: 'ratelimited' })).toEqual(['staff']);
    // Nothing else names the user, so a refusal needs a new login.
    login.fail('/user', 403, {});
    minutes = 44;
    expect(locationOf(await browser.get('/'))).toContain(`${login.issuer}/auth`);
  });
});

describe('a new signing key', () => {
  const keyFetches = (): number => login.asked.filter((path) => path === '/jwks').length;

  it.each(['second', 'first'])('with the ID %s is fetched after a pause, and fails no login', async (kid) => {
    const browser = await loggedIn();
    await login.exchangeKey(kid);
    browser.cookies.clear();
    const returning = browser.logIn('/orders');
    await expect.poll(refreshCount).toBe(1);
    await expect.poll(() => (browser.deps.clock.advance(1000), keyFetches())).toBe(1);
    expect(locationOf(await returning)).toBe('https://shop.test/orders');
  });

  it('is not looked for while the known keys fit, and the known keys serve while the key set fails', async () => {
    const browser = await loggedIn();
    browser.cookies.clear();
    await browser.logIn();
    expect(keyFetches()).toBe(0);
    login.fail('/jwks', 502);
    browser.deps.clock.advance(6 * 60_000);
    minutes = 11;
    expect({ result: (await browser.get('/')).result, fetches: keyFetches() }).toEqual({ result: '', fetches: 1 });
  });

  it('that the key set does not have yet is an outage, and admits nobody', async () => {
    login.edit('/jwks', ({ keys }) => ({ keys: (keys as object[]).map((key) => ({ ...key, kid: 'former' })) }));
    const browser = await LoginBrowser.open(login);
    expect((await browser.logIn()).response?.status).toBe(503);
  });
});

describe('authorizationParams', () => {
  it('are added to the login URL, but replace nothing', async () => {
    const authorizationParams = { audience: `a&${'b'.repeat(1000)}`, state: 'fixed', client_id: 'other' };
    const browser = await LoginBrowser.open(login, { ...specFor(login), authorizationParams });
    expect(Object.fromEntries(new URL(locationOf(await browser.ask('/'))).searchParams)).toMatchObject({
      audience: authorizationParams.audience,
      state: expect.stringMatching(/^[\w-]{64,}$/),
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
