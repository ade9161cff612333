import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { locationOf, LoginBrowser, site, specFor } from '#test/support/clients/login-browser.ts';
import type { FilterRun } from '#test/support/harness/filter-run.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';

let login: LoginServer;

beforeAll(async () => void (login = await LoginServer.start()));
afterEach(() => {
  vi.restoreAllMocks();
  login.deviations.clear();
});
afterAll(() => login[Symbol.asyncDispose]());

const page = { 'Sec-Fetch-Mode': 'navigate', Accept: 'text/html,*/*;q=0.8' };
const open = async (spec: object = {}): Promise<LoginBrowser> => {
  const browser = await LoginBrowser.open(login, { ...specFor(login), ...spec });
  // The filter responds with 503 until it has discovered the provider.
  await expect.poll(async () => (await browser.get('/', {}, { authority: 'shop.test' })).response?.status).toBe(302);
  browser.cookies.clear();
  return browser;
};
/** The callback URL to which the provider sends the browser. */
const answerTo = (run: FilterRun): Promise<string> => login.logIn(locationOf(run));

describe('the way back', () => {
  it('works for fifty tabs that start together, and later logins add no cookies', async () => {
    const browser = await open();
    const tabs = Array.from({ length: 50 }, (_, tab) => `${site}/ticket/${tab}?tab=notes`);
    const started = await Promise.all(tabs.map((tab) => browser.get(tab)));
    const count = browser.cookies.size;
    for (let later = 0; later < 20; later++) await browser.get('/other');
    expect(browser.cookies.size).toBe(count);
    expect([...browser.cookies].flat().join('').length).toBeLessThan(6000);
    const reached = [];
    for (const [tab, run] of started.entries()) {
      // The provider is only needed for the first tab, because the others find its session.
      const state = new URL(locationOf(run)).searchParams.get('state');
      reached.push(locationOf(await browser.get(tab === 0 ? await answerTo(run) : `/callback?code=x&state=${state}`)));
    }
    expect(reached).toEqual(tabs);
    expect((await browser.get('/')).result).toBe('');
  });

  it('works without the cookies of the start, by a new login that does not use the code', async () => {
    const [ada, eve] = [await open(), await open()];
    const started = await ada.get('/secret-page');
    expect(locationOf(started)).not.toContain('secret');
    await eve.get('/own-page');
    login.asked.length = 0;
    const retry = await eve.get(await answerTo(started));
    expect(login.asked).not.toContain('/token');
    expect(locationOf(await eve.get(await answerTo(retry)))).toBe(`${site}/secret-page`);
  });

  it('works without the cookies of the start for a user with a session, who stays the same user', async () => {
    const [ada, eve] = [await open(), await open()];
    await ada.logIn();
    const answer = await login.logIn(locationOf(await eve.get('//other.test/7')), 'eve');
    login.asked.length = 0;
    expect(locationOf(await ada.get(answer))).toBe(`${site}//other.test/7`);
    expect(login.asked).toEqual([]);
  });

  it('ends on a page with a link if the browser keeps no cookies', async () => {
    const browser = await open();
    let run = await browser.get('/pages/7');
    for (const status of [302, 403]) {
      browser.cookies.clear();
      run = await browser.get(await answerTo(run), page);
      expect(run.response?.status).toBe(status);
    }
    expect(run.text).toContain(`href="${site}/pages/7"`);
  });

  it('outlasts an hour on the login page, whose code is not used', async () => {
    const browser = await open();
    const answer = await answerTo(await browser.get('/orders?page=2'));
    const now = Date.now();
    vi.spyOn(Date, 'now').mockReturnValue(now + 3_600_000);
    for (const name of browser.cookies.keys()) if (name.includes('-login-')) browser.cookies.delete(name);
    const retry = await browser.get(answer);
    expect(browser.events).toEqual([]);
    expect(locationOf(await browser.get(await answerTo(retry)))).toBe(`${site}/orders?page=2`);
  });

  it.each([0, 600, 1500, 5000])(
    'with a query of %i characters keeps the state and each cookie short',
    async (length) => {
      const browser = await open();
      const run = await browser.get(`/search?${randomBytes(length).toString('base64url').slice(0, length)}`);
      expect(new URL(locationOf(run)).searchParams.get('state')?.length).toBeLessThanOrEqual(1024);
      for (const cookie of run.response?.headers.getAll('set-cookie') ?? []) expect(cookie.length).toBeLessThan(4096);
    },
  );
});

describe('a failed login', () => {
  it.each<[string, number, () => void, (answer: string) => string]>([
    ['an outage', 503, () => login.fail('/token', 504), (answer) => answer],
    ['a refusal', 403, () => {}, (answer) => answer.replace(/code=[^&]*/, 'error=<script>')],
    ['an invalid response', 401, () => {}, (answer) => answer.replace(/iss=[^&]*/, 'iss=https://other.test')],
  ])('after %s gets a page with %i, and a reload mends it', async (_, status, fail, change) => {
    const browser = await open();
    browser.before = (ctx) => void (ctx.shared.requestId = 'id-<7>');
    const answer = change(await answerTo(await browser.get('/orders?a=1&b="2"')));
    fail();
    const failed = await browser.get(answer, page);
    const { text } = failed;
    expect(failed.response?.status).toBe(status);
    expect(text).toContain(`<a href="${site}/orders?a=1&#38;b=&#34;2&#34;">Try again</a>`);
    expect(text).toContain('id-&#60;7&#62;');
    expect(text).not.toContain('script');
    login.deviations.clear();
    const back = await browser.get(await answerTo(await browser.get(answer, page)));
    expect(locationOf(back)).toBe(`${site}/orders?a=1&b="2"`);
    expect(browser.events).toEqual(['login_failed', 'logged_in']);
  });

  it('is repeated once if the code is refused, and never in a loop', async () => {
    const browser = await open();
    login.fail('/token', 400, { error: 'invalid_grant' });
    const statuses = [];
    let run = await browser.get('/orders');
    while (run.response?.status === 302 && statuses.length < 5) {
      run = await browser.get(await answerTo(run), page);
      statuses.push(run.response?.status);
    }
    expect(statuses).toEqual([302, 401]);
  });

  it('leads to its page if another tab has logged in meanwhile', async () => {
    const browser = await open();
    const answer = await answerTo(await browser.get('/first'));
    await browser.logIn('/second');
    const expired = answer.replace(/code=[^&]*/, 'error=temporarily_unavailable');
    expect(locationOf(await browser.get(expired, page))).toBe(`${site}/first`);
  });
});

describe('a request without a session', () => {
  const browserAgent = {
    'User-Agent': 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/150',
  };
  const firefoxAgent = { 'User-Agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' };

  it.each<[string, Record<string, string>, number]>([
    ['a page behind a service worker', { ...page, 'Sec-Fetch-Mode': 'same-origin' }, 302],
    ['a page over plain HTTP', { ...browserAgent, Accept: page.Accept }, 302],
    ['curl', { 'User-Agent': 'curl/8.5.0', Accept: '*/*' }, 302],
    ['a link in Word', { 'User-Agent': 'Mozilla/4.0 (compatible; ms-office; MSOffice 16)', Accept: '*/*' }, 302],
    ['PowerShell', { 'User-Agent': 'Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.1' }, 302],
    ['a script of the same origin', { 'Sec-Fetch-Mode': 'same-origin', Accept: '*/*' }, 401],
    ['a script that asks for HTML', { ...page, 'Sec-Fetch-Mode': 'cors' }, 401],
    ['a script over plain HTTP', { ...browserAgent, Accept: '*/*' }, 401],
    ['a script of Firefox over plain HTTP', { ...firefoxAgent, Accept: '*/*' }, 401],
    ['an image over plain HTTP', { Accept: 'image/avif,*/*;q=0.8' }, 401],
    ['a WebSocket', { ...browserAgent, Upgrade: 'websocket' }, 401],
  ])('from %s gets %3$i', async (_, headers, status) => {
    const run = await (await open()).get('/', headers);
    expect({ status: run.response?.status, text: run.text }).toEqual({ status, text: '' });
  });

  it('loses the headers that name a user, in case the flow goes on', async () => {
    const { ctx } = await (await open()).get('/', { 'X-User-Info': 'forged', X_Access_Token: 'forged' });
    expect(ctx.request?.headers.names).toEqual([]);
  });
});

describe('a new key', () => {
  it("deletes this filter's former session at the next login, and no other", async () => {
    const [browser, other] = [await open(), await LoginBrowser.open(login, specFor(login), undefined, 'other')];
    await browser.logIn();
    await other.logIn();
    const [[former], [foreign]] = [browser.sessionCookie, other.sessionCookie];
    for (const [name, value] of other.cookies) browser.cookies.set(name, value);
    await browser.edit({ ...specFor(login), scopes: ['openid'] });
    await browser.logIn();
    expect({ former: browser.cookies.has(former), foreign: browser.cookies.has(foreign) }).toEqual({
      former: false,
      foreign: true,
    });
    expect((await browser.get('/')).ctx.request?.headers.has('cookie')).toBe(false);
  });
});

describe('cookieDomain', () => {
  const at = (authority: string) => ({ authority });

  it('returns to the host that began the login, and sets all cookies for the domain', async () => {
    const browser = await open({ cookieDomain: '.Shop.test' });
    const started = await browser.get('/wiki?page=2', {}, at('wiki.shop.test'));
    const back = await browser.get(await answerTo(started), {}, at('shop.test'));
    expect(locationOf(back)).toBe('https://wiki.shop.test/wiki?page=2');
    for (const cookie of [started, back].flatMap(({ response }) => response?.headers.getAll('set-cookie') ?? []))
      expect(cookie).toMatch(/; Domain=shop\.test; HttpOnly; SameSite=Lax; Secure$/);
    const { ctx } = await browser.get('/jobs', {}, at('ci.shop.test'));
    expect(ctx.request?.headers.get('x-origin-request-url')).toBe('https://ci.shop.test/jobs');
  });

  it.each([
    ['http', {}, ''],
    ['https', {}, ':8080'],
    ['http', { 'Sec-Fetch-Mode': 'navigate' }, ':8080'],
    ['http', { 'X-Forwarded-Proto': 'https' }, ':8080'],
  ] as const)('only returns to a port that the browser reached with TLS: %s, %j', async (scheme, headers, port) => {
    const browser = await open({ cookieDomain: 'shop.test' });
    const started = await browser.get('/wiki', headers, { ...at('wiki.shop.test:8080'), scheme });
    const back = await browser.get(await answerTo(started), {}, at('shop.test'));
    expect(locationOf(back)).toBe(`https://wiki.shop.test${port}/wiki`);
  });

  it("leaves a tool's own callback to the tool, behind the login", async () => {
    const [browser, target] = [await open({ cookieDomain: 'shop.test' }), '/callback?code=4f2a&state=77c1'];
    const started = await browser.get(target, {}, at('ci.shop.test'));
    // A load balancer has changed the host of the login's callback.
    const back = await browser.get(await answerTo(started), {}, at('inner.shop.test'));
    expect(locationOf(back)).toBe(`https://ci.shop.test${target}`);
    expect((await browser.get(target, {}, at('ci.shop.test'))).result).toBe('');
    expect((await browser.get(target, {}, at('Shop.test:443'))).result).toBe('oidcFiltered');
  });

  it.each(['evil.test', 'evilshop.test', 'shop.test.evil.test', 'shop.test@evil.test', 'evil.test#.shop.test'])(
    'begins no login for the host %s',
    async (host) => {
      const run = await (await open({ cookieDomain: 'shop.test' })).get('/', page, at(host));
      expect({ status: run.response?.status, location: locationOf(run) }).toEqual({ status: 403, location: '' });
    },
  );

  it('accepts no session from before it was set', async () => {
    const browser = await open();
    await browser.logIn();
    await browser.edit({ ...specFor(login), cookieDomain: 'shop.test' });
    expect((await browser.get('/', {}, at('shop.test'))).response?.status).toBe(302);
  });
});
