// Through a whole gateway, because the filter's consumers are objects of their own and its totals come from the leader.

import { hash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { afterAll, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { consumer, keyOf } from '#test/support/fixtures/consumers.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const [echo, port] = await Promise.all([startEchoUpstream('api'), reservePort(2)]);
const open = createServer(({ headers }, response) =>
  response.setHeader('Cache-Control', 'public, max-age=600').end(`${String(headers['x-consumer'])} ${randomUUID()}`),
);
const openPort = await reservePort();
await once(open.listen(openPort, '127.0.0.1'), 'listening');

const auth = (fields = {}) => ({ name: 'auth', kind: 'ConsumerAuth', ...fields });
const proxy = (to = echo.port, pool = {}) => ({
  name: 'proxy',
  kind: 'Proxy',
  pools: [{ servers: [{ url: `http://127.0.0.1:${to}` }], ...pool }],
});
const inHeaderOrQuery = { keyFrom: [{ header: 'X-Api-Key' }, { query: 'key' }] };
const pipelines = {
  api: [{ name: 'cors', kind: 'CORSAdaptor', allowedOrigins: ['https://app.test'] }, auth(), proxy()],
  twice: [auth(), auth({ name: 'again' }), proxy()],
  gold: [auth({ consumerSelector: { plans: ['gold'] } }), proxy()],
  labelled: [auth({ consumerSelector: { matchLabels: { team: 'a' } } }), proxy()],
  places: [auth({ keyFrom: [{ query: 'key' }, { cookie: 'key' }], allowPreflights: true }), proxy()],
  forwarding: [
    auth({ keyFrom: [{ header: 'Authorization', scheme: 'Token' }, { query: 'key' }], forwardKey: true }),
    proxy(),
  ],
  refusing: [auth(), { name: 'check', kind: 'Validator', headers: { 'X-Needed': { values: ['yes'] } } }, proxy()],
  late: [
    { name: 'check', kind: 'Validator', headers: { 'X-Needed': { values: ['yes'] } } },
    auth({ keyFrom: [{ query: 'appid' }] }),
    proxy(),
  ],
  login: [
    {
      name: 'login',
      kind: 'Validator',
      basicAuth: { users: ['ada', 'bob'].map((user) => `${user}:{SHA}${hash('sha1', 'pw', 'base64')}\n`).join('') },
    },
    auth(),
    proxy(),
  ],
  firewall: [
    auth(inHeaderOrQuery),
    { name: 'waf', kind: 'WAF', ipBlocker: {}, customRules: 'SecRule ARGS "@streq marker" "id:1,deny"' },
    proxy(),
  ],
  cached: [auth(), proxy(openPort, { memoryCache: {} })],
  shared: [auth(), proxy(openPort, { memoryCache: { shareAuthenticated: true } })],
};
const inBranch = (namespace: string) => [{ filter: 'auth', alias: namespace, namespace }];
const branched = pipeline('branched', [auth(inHeaderOrQuery), proxy(openPort, { memoryCache: {} })], {
  flow: [{ parallel: { branches: [inBranch('a'), inBranch('b')] } }, { filter: 'proxy' }],
});
const secret = (stringData: object) =>
  manifest({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData });
const plan = (requestsPerMonth: number) => manifest(object('Plan', 'small', { quota: { requestsPerMonth } }));
const fromSecret = (name: string) => ({ valueFrom: { secretKeyRef: { name } } });
const world = await startWorld({
  proxies: 2,
  graceMs: 0,
  flags: { 'waf-timeout': '2m' },
  manifests: {
    'web.yaml': manifest(
      server(
        'web',
        port,
        [...Object.keys(pipelines), 'branched'].map((name) => route(`/${name}`, name)),
      ),
      ...Object.entries(pipelines).map(([name, filters]) => pipeline(name, filters)),
      branched,
      object('Plan', 'gold', {}),
      object('Plan', 'slow', { rate: { requests: 1, per: '1h' } }),
      { ...consumer('acme', { plan: 'gold', identities: ['ada'] }), metadata: { name: 'acme', labels: { team: 'a' } } },
      { ...consumer('foreign', { identities: ['bob'] }), metadata: { name: 'foreign', namespace: 'other' } },
      consumer('copy', { keys: [keyOf('key-of-acme'), keyOf('key-of-copy'), fromSecret('missing')] }),
      consumer('dated', {
        keys: [keyOf('old', { expires: '2020-01-01' }), keyOf('new', { expires: '2999-01-01T00:00:00Z' })],
      }),
      consumer('off', { disabled: true }),
      consumer('lost', { plan: 'none' }),
      consumer('rotating', { keys: [fromSecret('keys'), keyOf('ended', { expires: '2020-01-01' })] }),
      consumer('twin', { keys: [keyOf('left')] }),
      consumer('hasty', { plan: 'slow' }),
    ),
    'shop.yaml': manifest(consumer('shop', { plan: 'small', keys: [keyOf('one'), keyOf('two')] })),
    'plan.yaml': plan(3),
    'secret.yaml': secret({ z: 'ended', a: 'first\r\n', b: '\uFEFFsecond' }),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await echo[Symbol.asyncDispose]();
  open.close();
});

const send = (target: string, ...fields: string[]) => world.ask(port, get(target, 'a.test', ...fields));
const soon = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 });
const usageOf = async (name: string) => (await world.control.usage()).find((row) => row.consumer === name);
const key = (text: string) => `X-Api-Key: ${text}`;
const preflight = (target: string) =>
  world.ask(
    port,
    get(
      target,
      'a.test',
      'Origin: https://app.test',
      'Access-Control-Request-Method: GET',
      'X-Consumer: forged',
    ).replace('GET', 'OPTIONS'),
  );

/** The name that the server got, or the status and code of the refusal. */
async function outcome(target: string, fields: readonly string[], at = port): Promise<string> {
  const { status, body } = await world.ask(at, get(target, 'a.test', ...fields));
  const { code, headers } = JSON.parse(body || '{}') as { code?: string; headers?: Record<string, string> };
  return headers?.['x-consumer'] ?? `${status} ${code}`;
}

it.each([
  ['/api', [], '401 missing_api_key'],
  ['/api', [key('wrong')], '401 invalid_api_key'],
  ['/api', [key(keyOf('key-of-acme').sha256)], '401 invalid_api_key'],
  ['/api', [key('key-of-foreign')], '401 invalid_api_key'],
  ['/api', [key('old')], '401 expired_api_key'],
  ['/api', [key('new')], 'dated'],
  ['/api', [key('ended')], '401 expired_api_key'],
  ['/api', [key('new'), key('wrong')], '401 repeated_api_key'],
  ['/api', [key('new'), 'Authorization: Bearer key-of-acme'], '401 repeated_api_key'],
  ['/api', ['authorization: bearer key-of-acme', 'Connection: X-Consumer'], 'acme'],
  ['/api', [key('key-of-copy')], 'copy'],
  ['/api', [key('key-of-off')], '403 consumer_disabled'],
  ['/api', [key('key-of-lost')], '403 unknown_plan'],
  ['/gold', [key('key-of-acme')], 'acme'],
  ['/gold', [key('new')], '403 consumer_not_allowed'],
  ['/labelled', [key('key-of-acme')], 'acme'],
  ['/labelled', [key('new')], '403 consumer_not_allowed'],
  ['/login', [`Authorization: Basic ${btoa('ada:pw')}`], 'acme'],
  ['/login', [`Authorization: Basic ${btoa('bob:pw')}`], '403 unknown_consumer'],
  ['/api', ['Authorization: Token key-of-acme'], '401 invalid_api_key'],
  ['/forwarding', ['Authorization: token  key-of-acme'], 'acme'],
  ['/forwarding', ['Authorization: Basic key-of-acme'], '401 invalid_api_key'],
  ['/places?key=new&k%65y=x', [], '401 repeated_api_key'],
])('%s with %j gives %s', async (target, fields, expected) => {
  expect(await outcome(target, fields)).toBe(expected);
});

it('reports a shared key, a missing Secret and a missing Plan on the Consumer alone', () => {
  expect(world.findings('Consumer copy')).toEqual([
    'ValueNotFound spec.keys[2].valueFrom.secretKeyRef',
    'ConsumerKeyShared spec.keys',
  ]);
  expect(world.findings('Consumer lost')).toEqual(['PlanNotFound spec.plan']);
  for (const name of ['Consumer acme', 'Plan gold', 'Pipeline api'])
    expect([world.findings(name), world.condition(name, 'Programmed').status]).toEqual([[], 'True']);
});

it('gives the server and the log neither the key nor a forged name', async () => {
  const { body } = await send(
    '/api',
    key('key-of-acme'),
    'X-Consumer: forged',
    'x_consumer: forged',
    'Authorization: Bearer of-a-user',
  );
  expect(body).toContain('of-a-user');
  expect(body).not.toMatch(/forged|key-of/);
  const other = await send('/places/x?a=%2f&key=key-of-acme&b', 'Cookie: key=key-of-acme; c=d');
  expect(JSON.parse(other.body)).toMatchObject({ url: '/places/x?a=%2f&b', headers: { cookie: 'c=d' } });
  expect(await world.logged('/places/x')).toMatchObject({ 'easegress.consumer': 'acme', 'url.query': 'a=%2f&b' });
  expect(await preflight('/places')).toMatchObject({ status: 200, body: expect.not.stringContaining('forged') });
});

it('masks its parameter in the log if an earlier filter refuses the request, on its own routes only', async () => {
  expect((await send('/late/x?appid=key-of-acme&page=7')).status).toBe(400);
  expect(await world.logged('/late/x')).toMatchObject({ 'url.query': 'appid=***&page=7' });
  await send('/gold/x?appid=shop');
  expect(await world.logged('/gold/x')).toMatchObject({ 'url.query': 'appid=shop' });
});

it('with `forwardKey`, gives the key to the server, but not to the log', async () => {
  const { body } = await send('/forwarding/x?key=key-of-acme', 'Authorization: Token key-of-acme');
  expect(JSON.parse(body)).toMatchObject({
    url: '/forwarding/x?key=key-of-acme',
    headers: { authorization: 'Token key-of-acme', 'x-consumer': 'acme' },
  });
  expect(JSON.stringify(await world.logged('/forwarding/x'))).not.toContain('key-of');
  expect((await send('/forwarding')).headers.get('www-authenticate')).toEqual(['Token']);
});

it('accepts each key in a Secret, and revokes a removed key on all proxies without emptying the cache', async () => {
  const all = (at: number) => Promise.all(['first', 'second', 'third'].map((text) => outcome('/api', [key(text)], at)));
  const cached = await send('/cached/kept', key('second'));
  expect(await all(port)).toEqual(['rotating', 'rotating', '401 invalid_api_key']);
  await world.write('secret.yaml', secret({ b: 'second', c: 'third' }));
  for (const at of [port, port + portStep])
    expect(await all(at)).toEqual(['401 invalid_api_key', 'rotating', 'rotating']);
  expect((await send('/cached/kept', key('third'))).body).toBe(cached.body);
});

it.each([
  ['/cached', 'dated'],
  ['/shared', 'acme'],
])('answers the second consumer of %s with the page of %s', async (target, name) => {
  await send(target, key('key-of-acme'));
  expect((await send(target, key('new'))).body).toContain(name);
});

it('separates the cache, counts once and keeps the key out of the log when it runs in parallel branches', async () => {
  expect((await send('/branched/page?key=left')).status).toBe(200);
  expect(await world.logged('/branched/page')).toMatchObject({ 'easegress.consumer': 'twin' });
  expect(JSON.stringify(await world.logged('/branched/page'))).not.toContain('left');
  await soon(() => usageOf('twin')).toMatchObject({ thisMonth: 1 });
  const bodies: string[] = [];
  for (const text of ['left', 'left', 'new']) bodies.push((await send('/branched/cached', key(text))).body);
  expect(bodies.map((body) => body === bodies[0])).toEqual([true, true, false]);
});

it('lets a firewall inspect a query parameter that is no key, although the log omits it', async () => {
  expect((await send('/firewall?key=marker', key('new'))).status).toBe(403);
  expect(JSON.stringify(await world.logged('/firewall'))).not.toContain('key=marker');
});

it('limits the rate, and lets browsers read the refusal', async () => {
  expect((await preflight('/api')).status).toBe(204);
  expect(await outcome('/api', [key('key-of-hasty')])).toBe('hasty');
  await soon(() => outcome('/twice', [key('key-of-hasty')])).toBe('429 rate_limited');
  const { headers } = await send('/api', key('key-of-hasty'), 'Origin: https://app.test');
  expect(Object.fromEntries(headers)).toMatchObject({
    'access-control-allow-origin': ['https://app.test'],
    'content-type': ['application/problem+json'],
    'ratelimit-policy': ['"rate";q=1;w=3600'],
    'retry-after': [expect.stringMatching(/^\d+$/)],
  });
});

it('shares a quota among keys, routes and proxies, and keeps it through edits, restarts and deletion', async () => {
  for (let n = 0; n < 5; n++) await soon(async () => (await send('/refusing', key('one'))).status).toBe(400);
  expect((await send('/api', key('one'))).headers.get('ratelimit')?.[0]).toMatch(/^"month";r=[12];t=\d+$/);
  await soon(() => outcome('/twice', [key('two')])).toBe('shop');
  await soon(() => outcome('/api', [key('two')], port + portStep)).toBe('shop');
  for (const at of [port, port + portStep])
    await soon(() => outcome('/refusing', [key('one')], at)).toBe('429 quota_exceeded');
  await world.write('plan.yaml', plan(4));
  await soon(() => outcome('/api', [key('one')])).toBe('shop');
  await soon(() => usageOf('shop')).toMatchObject({ plan: 'small', thisMonth: 4, leftThisMonth: 0 });

  await Promise.all([world.stopProxy(0), world.stopProxy(1)]);
  await world.stopOperator();
  await world.startOperator();
  expect(await usageOf('shop')).toMatchObject({ thisMonth: 4 });
  await world.startProxy(0);
  await world.applied();
  await soon(() => outcome('/api', [key('one')])).toBe('429 quota_exceeded');
  await world.remove('shop.yaml');
  expect(await outcome('/api', [key('one')])).toBe('401 invalid_api_key');
  expect(await usageOf('shop')).toMatchObject({ plan: '', thisMonth: 4 });
}, 60_000);
