import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { sourceId } from '#proxy/common/primitives/schema/sourced-text.ts';
import { validator } from './filter.ts';

let login: LoginServer;

beforeAll(async () => {
  login = await LoginServer.start();
});
afterEach(() => login.deviations.clear());
afterAll(() => login[Symbol.asyncDispose]());

class Gateway {
  readonly deps = new TestDeps(validator);
  readonly warnings: string[] = [];
  unavailable = 0;
  private readonly bench: FilterBench;

  constructor(spec: Record<string, unknown>, outbound?: Outbound) {
    this.deps.warn = (fields, message) => this.warnings.push(`${message}: ${String(fields['reason'])}`);
    Object.assign(this.deps, { counter: () => () => this.unavailable++ });
    if (outbound !== undefined) this.deps.outbound = outbound;
    this.bench = new FilterBench(validator, spec, this.deps);
  }

  async send(token: string): Promise<FilterRun> {
    const run = this.bench.send('/', { headers: HeaderList.of(['Authorization', `Bearer ${token}`]) });
    await expect.poll(() => run.end).not.toBeNull();
    return run;
  }

  async status(token: string): Promise<number | null> {
    return (await this.send(token)).response?.status ?? null;
  }
}

describe('tokens whose keys the issuer publishes', () => {
  const spec = (more: object = {}) => ({
    jwt: { jwksUrl: `${login.issuer}/jwks`, issuer: login.issuer, audiences: [login.audience], ...more },
  });

  it('are checked against those keys from the first request on', async () => {
    const gateway = new Gateway(spec({ claims: { scope: { values: ['write'] } } }));
    expect(await gateway.status(await login.token('jwt', 'read write'))).toBe(null);
    expect(await gateway.status(await login.token('jwt', 'read'))).toBe(403);
  });

  it('stay valid until the issuer withdraws their key, and new keys are picked up at once', async () => {
    const gateway = new Gateway(spec());
    const old = await login.token('jwt');
    expect(await gateway.status(old)).toBe(null);
    await login.exchangeKey('second');
    expect(await gateway.status(old)).toBe(null);
    const fresh = await login.token('jwt');
    gateway.deps.clock.advance(10_000);
    expect(await gateway.status(fresh)).toBe(null);
    expect(await gateway.status(old)).toBe(401);
  });

  it('do not each cause a request to the issuer if their keys are unknown', async () => {
    const gateway = new Gateway(spec());
    const token = await login.token('jwt');
    expect(await gateway.status(token)).toBe(null);
    login.asked.length = 0;
    const [, claims = '', signature = ''] = token.split('.');
    for (let i = 0; i < 20; i++) {
      const header = Buffer.from(`{"alg":"RS256","kid":"${i}"}`).toString('base64url');
      expect(await gateway.status(`${header}.${claims}.${signature}`)).toBe(401);
    }
    expect(login.asked).toEqual([]);
  });

  it.each<[string, () => void, string]>([
    ['an error', () => login.answerWith(500, ''), 'the server responds with 500'],
    ['nonsense', () => login.answerWith(200, '<html>'), 'the response is not JSON'],
    ['its discovery document', () => login.answerWith(200, '{"jwks_uri":"x"}'), 'the URL in its `jwks_uri`'],
    ['no end', () => login.answerWith(200, 'x'.repeat(2_000_000)), 'longer than 1048576 bytes'],
  ])('are refused with 503 while the issuer responds with %s, which is logged once', async (_, fail, reason) => {
    const token = await login.token('jwt');
    fail();
    const gateway = new Gateway(spec());
    const statuses = [await gateway.status(token), await gateway.status(token), await gateway.status(token)];
    await login.exchangeKey('third');
    expect(statuses).toEqual([503, 503, 503]);
    expect([gateway.warnings.length, gateway.unavailable]).toEqual([1, 3]);
    expect(gateway.warnings.join()).toContain(reason);
    expect(gateway.warnings.join()).not.toContain(token);
  });

  it('are refused with 503 after a timeout if the issuer does not respond', async () => {
    const token = await login.token('jwt');
    login.fallSilent();
    const gateway = new Gateway(spec());
    const status = gateway.status(token);
    gateway.deps.clock.advance(10_000);
    expect(await status).toBe(503);
    await login.exchangeKey('after the silence');
    gateway.deps.clock.advance(60_000);
    expect(await gateway.status(await login.token('jwt'))).toBe(null);
  });

  it('get 503 for an unknown key only while the issuer is down', async () => {
    const gateway = new Gateway(spec());
    const known = await login.token('jwt');
    const unknown = known.replace(/^[^.]+/, Buffer.from('{"alg":"RS256","kid":"next"}').toString('base64url'));
    expect(await gateway.status(known)).toBe(null);
    login.fail('/jwks', 502);
    gateway.deps.clock.advance(10_000);
    expect([await gateway.status(unknown), await gateway.status(known)]).toEqual([503, null]);
    login.deviations.clear();
    gateway.deps.clock.advance(10_000);
    expect(await gateway.status(unknown)).toBe(401);
  });

  it('are checked with a gzipped key set, from the issuer or from a Secret', async () => {
    const token = await login.token('jwt');
    const zipped = gzipSync(await (await fetch(`${login.issuer}/jwks`)).text());
    login.edit('/jwks', () => zipped);
    expect(await new Gateway(spec()).status(token)).toBe(null);
    const deps = new TestDeps(validator);
    const jwks = { valueFrom: { secretKeyRef: { name: 'keys', key: 'set' } } };
    deps.values[sourceId(jwks.valueFrom)] = zipped;
    const headers = HeaderList.of(['Authorization', `Bearer ${token}`]);
    expect(new FilterBench(validator, { jwt: { jwks } }, deps).send('/', { headers }).result).toBe('');
  });

  it('are not looked up at an address that the connect policy forbids', async () => {
    const gateway = new Gateway(spec(), new Outbound(clusterConnectPolicy()));
    login.asked.length = 0;
    expect(await gateway.status('a.b.c')).toBe(503);
    expect(login.asked).toEqual([]);
    expect(gateway.warnings.join()).toContain('127.0.0.1 is a forbidden address');
  });
});

describe('tokens that are introspected at the authorisation server', () => {
  const spec = (more: object = {}) => ({
    oauth2: {
      tokenIntrospect: {
        endPoint: `${login.issuer}/token/introspection`,
        clientId: login.client.client_id,
        clientSecret: login.client.client_secret,
        ...more,
      },
    },
  });

  it('pass while they are active, with the data that the server returns', async () => {
    const gateway = new Gateway(spec({ cacheDuration: '0s' }));
    const token = await login.token('opaque');
    const run = await gateway.send(token);
    expect(run.response).toBe(null);
    expect(run.ctx.request?.headers.get('x-authenticated-scope')).toBe('read');
    await login.revoke(token);
    expect(await gateway.status(token)).toBe(401);
    expect(await gateway.status('never & seen=1')).toBe(401);
  });

  it('have the members of the response as their claims', async () => {
    const gateway = new Gateway({ ...spec(), claimHeaders: { 'X-Client': 'client_id' } });
    const { ctx } = await gateway.send(await login.token('opaque'));
    expect(ctx.request?.headers.get('x-client')).toBe(login.client.client_id);
    expect(ctx.readClaims()?.parse()).toMatchObject({ scope: 'read' });
  });

  it('pass if the credentials of the gateway contain line breaks from a file', async () => {
    const { client_id: id, client_secret: secret } = login.client;
    const basicAuth = btoa(`${id}:${secret}`).replace(/.{8}/g, '$&\n');
    for (const client of [{ clientSecret: `${secret}\n` }, { clientId: '', basicAuth }]) {
      expect(await new Gateway(spec(client)).status(await login.token('opaque'))).toBe(null);
    }
  });

  it("pass if the server only accepts the gateway's secret as basic authentication", async () => {
    login.requireBasicAuth('/token/introspection');
    const token = await login.token('opaque');
    expect(await new Gateway(spec()).status(token)).toBe(null);
    expect(await new Gateway(spec({ clientAuthMethod: 'client_secret_post' })).status(token)).toBe(503);
    expect(await new Gateway(spec({ clientSecret: 'wrong' })).status(token)).toBe(503);
  });

  it.each([
    [400, { error: 'invalid_token' }, 401],
    [401, { error: 'token_inactive' }, 401],
    [400, { active: false }, 401],
    [400, { active: true }, 503],
    [401, { error: 'invalid_client' }, 503],
    [500, { active: false }, 503],
  ])("lead from the server's response %i %j to status %i", async (status, body, expected) => {
    login.fail('/token/introspection', status, body);
    expect(await new Gateway(spec()).status('a')).toBe(expected);
  });

  it('get 401 if the server refuses them with 401 and does not accept basic authentication', async () => {
    login.deviations.set('/token/introspection', (call) => {
      const [status, error] = call.get('authorization') === '' ? [401, 'token_inactive'] : [400, 'invalid_request'];
      Object.assign(call, { body: { error }, status });
    });
    expect(await new Gateway(spec()).status('a')).toBe(401);
  });

  it('are cached as refused after they were revoked', async () => {
    const gateway = new Gateway(spec());
    const token = await login.token('opaque');
    expect(await gateway.status(token)).toBe(null);
    await login.revoke(token);
    vi.setSystemTime(Date.now() + 11_000);
    onTestFinished(() => void vi.useRealTimers());
    login.asked.length = 0;
    expect([await gateway.status(token), await gateway.status(token)]).toEqual([401, 401]);
    expect(login.asked).toHaveLength(1);
  });

  it('cause one introspection call for many requests', async () => {
    const gateway = new Gateway(spec());
    const token = await login.token('opaque');
    login.asked.length = 0;
    const statuses = await Promise.all(Array.from({ length: 50 }, () => gateway.status(token)));
    expect(new Set([...statuses, await gateway.status(token)])).toEqual(new Set([null]));
    expect(login.asked).toEqual(['/token/introspection']);
  });

  it("are refused with 503 if the server's response is invalid, which is logged once", async () => {
    const gateway = new Gateway(spec());
    login.answerWith(200, '{"error":"invalid_client"}');
    const statuses = [await gateway.status('a'), await gateway.status('b')];
    await login.exchangeKey('fourth');
    expect(statuses).toEqual([503, 503]);
    expect(gateway.warnings).toEqual([
      'a request that a filter depends on failed: the response does not say whether the token is active',
    ]);
  });
});
