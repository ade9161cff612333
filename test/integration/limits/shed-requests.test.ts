// Load shedding on routes with a login or a rewrite. The tests declare the shortage, so the machine's load does not matter.

import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import type { Answer } from '#test/support/clients/answers.ts';
import { logInAtGateway, specFor } from '#test/support/clients/login-browser.ts';
import { attaching } from '#test/support/fixtures/attached.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { pipeline } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const [auth, shop, login] = [await startStepServer(), await startStepServer(), await LoginServer.start()];
const check = { name: 'check', kind: 'ForwardAuth', url: `${auth.url}$request_uri`, timeout: '10m' };
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: shop.url }] }] };
const paths = { '/': 'shop' };
const snippet = { 'configuration-snippet': 'rewrite ^/old(.*) /hold$1 last; rewrite ^/moved(.*) /text$1 last;' };
const gateway = await startNginxWorld(
  [
    ...service('shop', shop.port),
    pipeline('forbidding', [{ ...check, failureStatus: 403 }]),
    pipeline('fail-open', [check, proxy], {
      flow: [{ filter: 'check', jumpIf: { failed: 'proxy' } }, { filter: 'proxy' }],
    }),
    pipeline('oidc', [{ name: 'login', kind: 'OIDCAdaptor', ...specFor(login) }]),
    ...['forbidding', 'fail-open'].map((name) => nginxIngress(name, {}, { ...attaching(`Pipeline/${name}`), paths })),
    nginxIngress('oidc', {}, { ...attaching('Pipeline/oidc'), host: 'shop.test', paths }),
    nginxIngress('open', {}, { paths }),
    nginxIngress('rewriting', snippet),
    nginxIngress('target', {}, { host: 'rewriting', paths: { '/hold': 'shop', '/text': 'shop' } }),
  ],
  { 'nginx-snippets': 'true' },
);
const logIn = () => logInAtGateway(login, (...request) => gateway.ask('shop.test', ...request));
const session = await logIn();
let held: Promise<Answer>[] = [];

afterEach(async () => {
  vi.restoreAllMocks();
  Object.defineProperty(pressure, 'memory', { value: null, writable: true });
  for (const { response } of [...auth.calls, ...shop.calls]) response.end();
  // An admitted request for /hold goes on to wait at the backend.
  if (auth.lines().includes('GET /hold/0'))
    for (const index of held.keys()) (await shop.call(`GET /hold/${index}`)).response.end();
  expect((await Promise.all(held)).filter(({ status }) => status !== 200)).toEqual([]);
  held = [];
  auth.calls.length = shop.calls.length = 0;
});
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await login[Symbol.asyncDispose]();
  auth[Symbol.dispose]();
  shop[Symbol.dispose]();
});

const refusalOf = ({ status, headers }: Answer) => [status, headers.get('retry-after')?.join()];
const refused = [503, '1'];

/** Leaves requests waiting at `server`, and declares memory short. Resolves once the gateway no longer calls `server`. */
async function hang(server: typeof auth, host: string, prefix = '/hold'): Promise<void> {
  held = Array.from({ length: 16 }, (_, index) => gateway.ask(host, `${prefix}/${index}`));
  for (const index of held.keys()) await server.call(`GET /hold/${index}`);
  const shortage = { resource: 'memory', leastCalls: 16, isCritical: false };
  Object.defineProperty(pressure, 'memory', { get: () => shortage, set() {} });
  for (let calls = -1; calls !== server.calls.length;) {
    calls = server.calls.length;
    await gateway.ask(host, '/text/probe');
  }
}

/** Every request then waits in the backlog, which refuses those for `busyHost`. Returns the hosts of the requests. */
function lackCpu(busyHost: string): () => string[] {
  const admits = Reflect.get(Backlog.prototype, 'admits');
  vi.spyOn(Backlog.prototype, 'admits').mockImplementation(function (this: Backlog, now) {
    admits.call(this, now);
    return false;
  });
  const hosts: string[] = [];
  const add = Reflect.get(Backlog.prototype, 'add');
  vi.spyOn(Backlog.prototype, 'add').mockImplementation(function (this: Backlog, queue, work) {
    hosts.push(queue.host);
    if (queue.host === busyHost) work.refuse();
    else add.call(this, queue, work);
  });
  return () => hosts;
}

describe('a proxy that is short of CPU', () => {
  it.each(['fail-open', 'shop.test'])('refuses a request before its login and its backend: %s', async (host) => {
    lackCpu(host);
    expect(refusalOf(await gateway.ask(host, '/text/1', session))).toEqual(refused);
    expect([auth.lines(), shop.lines()]).toEqual([[], []]);
  });

  it('completes the logins of other hosts', async () => {
    lackCpu('open');
    expect((await gateway.ask('forbidding', '/text/1')).body).toBe('1');
    expect((await gateway.ask('shop.test', '/text/2', await logIn())).body).toBe('2');
  });

  it("counts a request that is routed again once, in its host's queue", async () => {
    const queuedHosts = lackCpu('open');
    expect((await gateway.ask('rewriting', '/moved/1')).body).toBe('1');
    expect([queuedHosts(), shop.lines()]).toEqual([['rewriting'], ['GET /text/1']]);
  });
});

describe('a proxy that is short of memory', () => {
  it.each(['forbidding', 'fail-open'])('responds with 503 if it sheds the call of a ForwardAuth: %s', async (host) => {
    await hang(auth, host);
    expect(refusalOf(await gateway.ask(host, `/text/${host}`))).toEqual(refused);
    expect([...auth.lines(), ...shop.lines()]).not.toContain(`GET /text/${host}`);
    expect(JSON.stringify(await gateway.world.logged(`/text/${host}`))).toContain('"Overloaded"');
  });

  it('serves a backend again once its calls have become streams', async () => {
    await hang(shop, 'open');
    for (const index of held.keys()) (await shop.call(`GET /hold/${index}`)).response.write('event');
    await expect.poll(async () => (await gateway.ask('open', '/text/1')).status, { timeout: 10_000 }).toBe(200);
  });

  it('still checks logins while it refuses the calls to their backend', async () => {
    await hang(shop, 'open');
    expect((await gateway.ask('fail-open', '/status/401')).status).toBe(401);
    expect(refusalOf(await gateway.ask('forbidding', '/text/1'))).toEqual(refused);
    expect((await gateway.ask('shop.test', '/text/1')).status).toBe(302);
    expect(refusalOf(await gateway.ask('shop.test', '/text/1', await logIn()))).toEqual(refused);
    expect(shop.lines()).not.toContain('GET /text/1');
  });

  it('counts a request that is routed again for the backend of its new route', async () => {
    await hang(shop, 'rewriting', '/old');
    expect(refusalOf(await gateway.ask('rewriting', '/moved/1'))).toEqual(refused);
    expect(await gateway.outcome('rewriting', '/stays')).toBe('app /stays');
    expect(shop.lines().filter((line) => line !== 'GET /text/probe')).toHaveLength(held.length);
  });
});
