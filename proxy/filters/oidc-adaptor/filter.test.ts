import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Outbound } from '#proxy/common/process/outbound.ts';
import type { FilterRun } from '#test/support/harness/filter-run.ts';
import { locationOf, LoginBrowser, site, specFor } from '#test/support/clients/login-browser.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { oidcAdaptor } from './filter.ts';

let login: LoginServer;

beforeAll(async () => {
  login = await LoginServer.start();
});
afterAll(() => login[Symbol.asyncDispose]());

const open = (spec?: Record<string, unknown>, outbound?: Outbound, pipeline?: string): Promise<LoginBrowser> =>
  LoginBrowser.open(login, spec, outbound, pipeline);
const statusOf = ({ result, response }: FilterRun): unknown[] => [result, response?.status ?? null];
const passed = ['', null];

describe('a user without a session', () => {
  it('logs in and gets the requested page, and the server receives the identity', async () => {
    const browser = await open();
    const back = await browser.logIn();
    expect([...statusOf(back), locationOf(back)]).toEqual(['oidcFiltered', 302, `${site}/orders?page=2`]);

    browser.cookies.set('cart', '7');
    const run = await browser.get('/orders?page=2', { 'X-User-Info': 'forged' });
    expect(statusOf(run)).toEqual(passed);
    const headers = run.ctx.request?.headers;
    const claims = JSON.parse(Buffer.from(headers?.get('x-user-info') ?? '', 'base64').toString()) as object;
    expect(claims).toMatchObject({ sub: 'ada', name: 'Ada Ü.', aud: 'shop' });
    expect(headers?.get('x-id-token')?.split('.')).toHaveLength(3);
    expect(headers?.get('x-access-token')).toMatch(/^[\w-]+$/);
    expect(headers?.get('x-origin-request-url')).toBe(`${site}/orders?page=2`);
    expect(headers?.getAll('cookie')).toEqual(['cart=7']);
  });

  it('has verified claims after the login, in headers and for later filters', async () => {
    const browser = await open({ ...specFor(login), claimHeaders: { 'X-Name': 'name', 'X-Role': 'role' } });
    const forged = { X_Name: 'root', 'X-Role': 'admin' };
    expect((await browser.get('/', forged)).ctx.request?.headers.has('x-role')).toBe(false);
    await browser.logIn();
    const { ctx } = await browser.get('/', forged);
    const sent = ['x-name', 'x_name', 'x-role'].map((name) => ctx.request?.headers.get(name));
    expect(sent).toEqual([Buffer.from('Ada Ü.').toString('latin1'), undefined, undefined]);
    expect(ctx.readClaims()?.parse()).toMatchObject({ iss: login.issuer, sub: 'ada' });
  });

  it('returns to the host of the request if redirectURI is a path', async () => {
    const browser = await open({ ...specFor(login), redirectURI: '/callback' });
    const get = (url: string) => browser.get(url, {}, { scheme: 'https', authority: 'shop.test' });
    await browser.ask('/');
    const back = await get(await login.logIn(locationOf(await get('/orders'))));
    expect(locationOf(back)).toBe(`${site}/orders`);
    expect(back.response?.headers.get('set-cookie')).toMatch(/; Secure$/);
    expect(statusOf(await get('/orders'))).toEqual(passed);
  });

  it('logs in with a client secret from a file that ends with a line break', async () => {
    const browser = await open({ ...specFor(login), clientSecret: `${login.shop.client_secret}\r\n` });
    await browser.logIn();
    expect(statusOf(await browser.get('/'))).toEqual(passed);
  });

  it('starts again if the login cookie is gone, but only once', async () => {
    const browser = await open();
    const comeBack = async (start: FilterRun, keepsCookies: boolean): Promise<FilterRun> => {
      if (!keepsCookies) browser.cookies.clear();
      return browser.get(await login.logIn(locationOf(start)));
    };
    const again = await comeBack(await browser.ask('/orders'), false);
    expect(statusOf(await comeBack(again, false))).toEqual(['oidcFiltered', 403]);
    expect(locationOf(await comeBack(await comeBack(await browser.ask('/orders'), false), true))).toBe(
      `${site}/orders`,
    );
    expect(statusOf(await browser.get('/'))).toEqual(passed);
  });

  it('logs in at a provider that signs with the client secret', async () => {
    await using other = await LoginServer.start();
    await other.exchangeKey('unused', 'HS256');
    const browser = await LoginBrowser.open(other);
    await browser.logIn();
    expect(statusOf(await browser.get('/'))).toEqual(passed);
  });

  it('is sent to the login page with everything that protects the login', async () => {
    const run = await (await open()).ask('/');
    const page = new URL(locationOf(run));
    expect(page.origin + page.pathname).toBe(`${login.issuer}/auth`);
    expect(Object.fromEntries(page.searchParams)).toEqual({
      client_id: 'shop',
      redirect_uri: `${site}/callback`,
      response_type: 'code',
      scope: 'openid profile email',
      state: expect.stringMatching(/^[\w-]{64,100}$/),
      nonce: expect.stringMatching(/^[\w-]{43}$/),
      code_challenge: expect.stringMatching(/^[\w-]{43}$/),
      code_challenge_method: 'S256',
    });
    expect(run.response?.headers.get('cache-control')).toBe('no-store');
    expect(run.response?.headers.get('set-cookie')).toMatch(
      /^oidc-[0-9a-f]{8}-login-\d=[\w-]+; Path=\/callback; Max-Age=600; HttpOnly; SameSite=Lax; Secure$/,
    );
  });

  it.each([
    ['//evil.test/', `${site}//evil.test/`],
    ['/\\evil.test', `${site}/\\evil.test`],
  ])('stays on the site after the login for %.20s', async (asked, expected) => {
    expect(locationOf(await (await open()).logIn(asked))).toBe(expected);
  });

  it('gets 401 if the client is a script or otherwise cannot show a login page', async () => {
    const browser = await open();
    await browser.ask('/');
    for (const mode of ['cors', 'no-cors', 'websocket']) {
      const run = await browser.get('/api', { 'Sec-Fetch-Mode': mode, Authorization: 'Bearer x' });
      expect(statusOf(run)).toEqual(['oidcFiltered', 401]);
    }
    expect(statusOf(await browser.get('/', { 'Sec-Fetch-Mode': 'navigate' }))).toEqual(['oidcFiltered', 302]);
  });
});

describe('a session', () => {
  it('ends with its tokens, or after the configured time', async () => {
    const [short, long] = [await open(), await open({ ...specFor(login), sessionDuration: '2h' })];
    await short.logIn();
    await long.logIn();
    const statuses = async () => [(await short.get('/')).result, (await long.get('/')).result];
    const now = Date.now();
    vi.spyOn(Date, 'now').mockImplementation(() => now + minutes * 60_000);
    let minutes = 9;
    expect(await statuses()).toEqual(['', '']);
    minutes = 11;
    expect(await statuses()).toEqual(['oidcFiltered', '']);
    minutes = 121;
    expect(await statuses()).toEqual(['oidcFiltered', 'oidcFiltered']);
    vi.restoreAllMocks();
  });

  it('is not valid for another filter, whatever the two have in common', async () => {
    const browser = await open();
    await browser.logIn();
    const [name, value] = browser.sessionCookie;
    for (const [other, pipeline] of [
      [{ redirectURI: `${site}/other` }, 'line'],
      [{ scopes: ['openid'] }, 'line'],
      [{ clientSecret: 'another' }, 'line'],
      [{}, 'of another tenant'],
    ] as const) {
      const foreign = await open({ ...specFor(login), ...other }, undefined, pipeline);
      const own = (await foreign.ask('/')).response?.headers.get('set-cookie') ?? '';
      foreign.cookies.set(name, value);
      foreign.cookies.set(own.slice(0, own.indexOf('-login')), value);
      expect(statusOf(await foreign.get('/'))).toEqual(['oidcFiltered', 302]);
    }
  });

  it('stays valid if it is from an earlier version, even when newer fields are added', async () => {
    const spec = {
      clientId: 'shop',
      clientSecret: 'secret',
      discovery: 'http://127.0.0.1:1/',
      redirectURI: '/callback',
    };
    const newer = { forwardTokens: true, logUser: 'sub', publicPaths: [{ path: '/a' }], maxSessionDuration: '0s' };
    for (const more of [{}, { clientAuthMethod: 'client_secret_basic', skipUserInfo: true }, newer]) {
      const browser = await open({ ...spec, ...more }, new Outbound(clusterConnectPolicy()));
      browser.cookies.set(
        'oidc-c20b9174',
        '1.y7heCbkzlkdEGj8ZdcGC5ZxPufCxk0SDAVNDen3GxjoX9WMoebL8qeP1Y5m0OJixBgi_YE19aspFtmrhEFouN9v7zk-c89G2v4xcZ_HBRO17axwSKBPqvyJRMy5Sj6BAUZP2IAyLw8tU',
      );
      expect((await browser.get('/')).ctx.request?.headers.get('x-access-token')).toBe('access');
    }
  });

  it('requires a new login if it was tampered with', async () => {
    const browser = await open();
    await browser.logIn();
    // The filter now remembers the session.
    expect(statusOf(await browser.get('/'))).toEqual(passed);
    const [name, value] = browser.sessionCookie;
    const middle = value.length >> 1;
    const flipped = value.slice(0, middle) + (value[middle] === 'A' ? 'B' : 'A') + value.slice(middle + 1);
    for (const changed of [flipped, value.slice(0, -4), '1.', 'x', '']) {
      browser.cookies.set(name, changed);
      expect(statusOf(await browser.get('/')), changed.slice(0, 9)).toEqual(['oidcFiltered', 302]);
    }
    browser.cookies.set(name, value);
    expect(statusOf(await browser.get('/'))).toEqual(passed);
  });
});

describe('a response from the provider', () => {
  it('is valid once, and only in the browser that began the login', async () => {
    const browser = await open();
    const answer = await login.logIn(locationOf(await browser.ask('/orders')));
    const other = await open();
    await other.ask('/');
    other.cookies.clear();
    expect(locationOf(await other.get(answer))).toContain(`${login.issuer}/auth`);
    expect(statusOf(await other.get('/'))).toEqual(['oidcFiltered', 302]);

    const before = new Map(browser.cookies);
    expect(statusOf(await browser.get(answer))).toEqual(['oidcFiltered', 302]);
    login.asked.length = 0;
    expect(locationOf(await browser.get(answer))).toBe(`${site}/orders`);
    expect(login.asked).toEqual([]);
    browser.cookies.clear();
    for (const [name, value] of before) browser.cookies.set(name, value);
    const again = await browser.get(answer);
    expect(locationOf(again)).toContain(`${login.issuer}/auth`);
    expect(again.ctx.shared.tags).toEqual([expect.stringContaining('invalid_grant')]);
  });

  it.each([
    ['of another login', (answer: string) => answer.replace(/state=[^&]*/, '$&x'), 302],
    ['without a state', (answer: string) => answer.replace(/state=[^&]*/, 'state='), 403],
    ['with another code', (answer: string) => answer.replace(/code=[^&]*/, 'code=x'), 302],
    ['of another provider', (answer: string) => answer.replace(/iss=[^&]*/, 'iss=https://evil.test'), 401],
    ['that fails', (answer: string) => answer.replace(/code=[^&]*/, 'error=temporarily_unavailable'), 503],
    ['that refuses', (answer: string) => answer.replace(/code=[^&]*/, 'error=access_denied'), 403],
  ])('%s does not log the user in', async (_, change, status) => {
    const browser = await open();
    const answer = await login.logIn(locationOf(await browser.ask('/')));
    const run = await browser.get(change(answer));
    expect([...statusOf(run), run.text]).toEqual(['oidcFiltered', status, '']);
    expect(statusOf(await browser.get('/'))).toEqual(['oidcFiltered', 302]);
    expect(browser.warnings).toEqual([]);
  });
});

describe('an unusable provider', () => {
  it.each<[string, () => void, string]>([
    ['an error', () => login.answerWith(500, ''), 'responds with 500'],
    [
      'the document of all tenants of Entra ID',
      () => {
        const urls = { authorization_endpoint: `${login.issuer}/auth`, token_endpoint: `${login.issuer}/token` };
        login.answerWith(200, JSON.stringify({ issuer: `${login.issuer}/{tenantid}/v2.0`, ...urls }));
      },
      'write the ID of your tenant',
    ],
    ['nonsense', () => login.answerWith(200, '<html>'), 'not JSON'],
    ['half of what is needed', () => login.answerWith(200, `{"issuer":"${login.issuer}"}`), '`authorization_endpoint`'],
  ])('blocks all logins while it responds with %s, which is logged once', async (_, fail, reason) => {
    fail();
    const browser = await open();
    const runs = [await browser.get('/'), await browser.get('/')];
    await expect.poll(() => browser.warnings).toEqual([expect.stringContaining(reason)]);
    await login.exchangeKey('again');
    expect(runs.map(statusOf)).toEqual([
      ['oidcFiltered', 503],
      ['oidcFiltered', 503],
    ]);
    expect(runs[0]?.response?.headers.get('retry-after')).toBe('1');
  });

  it('fails a login with 503 if it goes down midway, while sessions continue', async () => {
    const [browser, other] = [await open(), await open()];
    await other.logIn();
    const answer = await login.logIn(locationOf(await browser.ask('/')));
    login.answerWith(502, '<html>');
    const status = statusOf(await browser.get(answer));
    await login.exchangeKey('back');
    expect(status).toEqual(['oidcFiltered', 503]);
    expect(browser.warnings).toHaveLength(1);
    expect(statusOf(await other.get('/'))).toEqual(passed);
  });

  it('is not contacted if the connect policy forbids its address', async () => {
    login.asked.length = 0;
    const browser = await open(specFor(login), new Outbound(clusterConnectPolicy()));
    expect(statusOf(await browser.get('/'))).toEqual(['oidcFiltered', 503]);
    await expect.poll(() => browser.warnings.join()).toContain('127.0.0.1 is a forbidden address');
    expect(login.asked).toEqual([]);
  });
});

describe('a provider that only supports OAuth 2', () => {
  it('is queried for the identity of the user', async () => {
    const { discovery: _, ...client } = specFor(login);
    const browser = await open({
      ...client,
      authorizationEndpoint: `${login.issuer}/auth`,
      tokenEndpoint: `${login.issuer}/token`,
      userinfoEndpoint: `${login.issuer}/who`,
      scopes: ['profile'],
    });
    const answer = await login.logIn(locationOf(await browser.ask('/')));
    await browser.get(answer.replace(/iss=[^&]*/, 'iss=https://its.name'));
    const run = await browser.get('/', { 'X-ID-Token': 'forged' });
    expect([...statusOf(run), browser.warnings]).toEqual([...passed, []]);
    const headers = run.ctx.request?.headers;
    expect(headers?.has('x-id-token')).toBe(false);
    const token = headers?.get('x-access-token');
    const userInfo = Buffer.from(headers?.get('x-user-info') ?? '', 'base64').toString();
    expect(userInfo).toBe(`{"id":9007199254740993,"login":"Ada Ü.","asks":"Bearer ${token}"}`);
  });

  it('needs all three of its URLs', () => {
    const { spec, check } = oidcAdaptor.schema;
    const configured = { clientId: 'a', clientSecret: 'b', redirectURI: `${site}/callback` };
    const findings = check?.(spec.parse({ ...configured, tokenEndpoint: 'https://a.test/token' }));
    expect(findings?.map(([field]) => field)).toEqual(['authorizationEndpoint', 'userinfoEndpoint']);
    expect(spec.safeParse({ ...configured, redirectURI: '//a.test/callback' }).success).toBe(false);
  });
});
