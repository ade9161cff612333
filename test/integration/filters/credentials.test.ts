// Credentials from the object to the server: where they come from, where they are hidden, and which copy is passed on.

import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import { SignJWT } from 'jose';
import { afterAll, expect, it } from 'vitest';
import { redactedUnit } from '#operator/resources/redacted.ts';
import { compile, parseObject, readDocument, redactedObject } from '#test/support/extensions.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

type Fields = Readonly<Record<string, unknown>>;

const [port, appPort] = [await reservePort(), await reservePort()];
/** The last target and headers for each path. */
const seen = new Map<string, string>();
const app = createServer(({ url = '', rawHeaders }, response) => {
  seen.set(url.replace(/\?.*/, ''), [url, ...rawHeaders].join(' '));
  response.end();
}).listen(appPort, '127.0.0.1');

const url = `http://127.0.0.1:${appPort}`;
const secret = Buffer.alloc(32, 7);
const token = await new SignJWT({}).setProtectedHeader({ alg: 'HS256' }).sign(secret);
const stored = { valueFrom: { secretKeyRef: { name: 'keys', key: 'key' } } };
const keys = (key: string) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, stringData: { key } });
const limit = (limitBy: Fields) => ({
  kind: 'RateLimiter',
  policies: [{ name: 'a', limitBy, limitRefreshPeriod: '1s' }],
  urls: [{ url: { prefix: '/' }, policyRef: 'a' }],
});
const unless = (value: string, equals = 'good') => ({
  kind: 'Rewriter',
  steps: [{ when: [{ value, equals, not: true }], do: [{ respond: { status: 403 } }] }],
});
const filters = {
  key: { kind: 'Validator', headers: { 'X-Key': { values: ['good', 'other', stored] } } },
  jwt: { kind: 'Validator', jwt: { algorithm: 'HS256', secret: secret.toString('hex'), cookieName: 'id' } },
  basic: { kind: 'Validator', basicAuth: { users: 'good:{PLAIN}a' } },
  byHeader: limit({ header: 'X-Key' }),
  byCookie: limit({ cookie: 'id' }),
  argument: unless('$arg_id'),
  cookie: unless('$cookie_id'),
  mock: { kind: 'Mock', rules: [{ match: { headers: { 'X-Id': { exact: 'other' } } }, code: 403 }] },
  external: {
    kind: 'ForwardAuth',
    url: `${url}/verify`,
    headers: { 'X-Gate': stored },
    cache: { key: '$cookie_id', durations: {} },
  },
  lookup: {
    kind: 'HeaderLookup',
    headerKey: 'X-Key',
    data: 'good: {id: ada}',
    headerSetters: ['X-User', 'X_User'].map((headerKey) => ({ etcdKey: 'id', headerKey })),
  },
  identify: { kind: 'RequestAdaptor', header: { del: ['X-Role', 'X_Forwarded_For'], set: { 'X-User': 'ada' } } },
  rewrite: {
    kind: 'Rewriter',
    steps: [{ do: ['X_User', 'X-User'].map((name) => ({ requestHeader: { name, value: 'ada' } })) }],
  },
  adapt: { kind: 'RequestAdaptor', header: { set: { Authorization: stored } } },
};
const before = (name: string, filter: Fields) =>
  pipeline(name, [
    { name: 'first', ...filter },
    { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url }] }] },
  ]);
const healthCheck = { uri: '/health', headers: { 'X-Key': stored }, username: 'ada', password: stored };
const objects = manifest(
  keys('from$secret\n'),
  server('web', port, [
    ...Object.keys(filters).map((name) => route(`/${name}`, name)),
    route('/route', 'adapt', { headers: [{ key: 'X-Tenant', values: ['good'] }] }),
    route('/route', 'adapt', { queries: ['token', 'tag'].map((key) => ({ key, values: ['good'] })) }),
    route('/set', 'adapt', { setHeaders: { 'X-User': 'ada' } }),
    { path: '/checked', backendPool: { servers: [{ url }], healthCheck } },
  ]),
  ...Object.entries(filters).map(([name, filter]) => before(name, filter)),
);
const world = await startWorld({ manifests: { 'all.yaml': objects }, via: 'in-process' });
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await app[Symbol.asyncDispose]();
});

async function passedOn(path: string, lines: readonly string[] = []): Promise<string | undefined> {
  const headers = ['Host', 'a.test', ...lines.flatMap((line) => line.split(': '))];
  const [response] = (await once(get({ host: '127.0.0.1', port, path, headers, agent: false }), 'response')) as [
    IncomingMessage,
  ];
  expect(response.resume().statusCode).toBe(200);
  return seen.get(path.replace(/\?.*/, ''));
}

it.each<[string, string[], string]>([
  ['/key', ['X-Key: other-1', 'x-key: good', 'X-Key: other', 'X_Key: other'], 'X-Key good'],
  ['/jwt', [`Cookie: id=${token}; a=1; id=other; a=2`, 'Cookie: ID=other'], `id=${token}; a=1; a=2`],
  ['/jwt', [`Cookie: id=other; id="${token}"`], token],
  ['/jwt', ['Cookie: id=; id=other', `Authorization: Bearer ${token}`], token],
  ['/basic', [`Authorization: Basic ${btoa('good:a')}`, 'X_Auth_User: other'], 'X-AUTH-USER good'],
  ['/byHeader', ['X-Key: good', 'X-Key: other'], 'X-Key good'],
  ['/byCookie', ['Cookie: id=good; id=other'], 'id=good'],
  ['/argument?%69d=other&id=good&a=1&id=other', [], '?id=good&a=1 '],
  ['/cookie', ['Cookie: id=good; id=other'], 'id=good'],
  ['/mock', ['X-Id: good', 'X-Id: other'], 'X-Id good'],
  ['/external', ['Cookie: id=good; id=other', 'X-Key: good', 'X-Key: other'], 'X-Key good'],
  ['/external', ['X_Key: other', 'X-Key: good'], 'X-Key good'],
  ['/external', ['X_Key: good', 'X_Key: other'], 'X_Key good'],
  ['/lookup', ['X-Key: good', 'X.User: other'], 'X-User ada X_User ada'],
  ['/adapt', ['X_Forwarded_For: other', 'X_Real_IP: other', 'X_Own: good'], 'X_Own good'],
  ['/identify', ['X_User: other', 'X_Role: other'], 'X-Forwarded-For 127.0.0.1'],
  ['/rewrite', ['X.User: other'], 'X_User ada X-User ada'],
  ['/set', ['X_User: other'], 'X-User ada'],
  ['/route', ['X-Tenant: good', 'X-Tenant: other'], 'X-Tenant good'],
  ['/route?token=other;&token=good&token=other', [], '?token=good '],
  ['/route?tag=good&tag=more', [], '?tag=good&tag=more '],
])('%#: %s only passes on the checked copy', async (target, lines, expected) => {
  const request = await passedOn(target, lines);
  expect(request).toContain(expected);
  expect(request).not.toContain('other');
});

it('takes keys, headers and passwords from a Secret, without its line break', async () => {
  await passedOn('/key', ['X-Key: from$secret']);
  expect(await passedOn('/adapt')).toContain('Authorization from$secret');
  await passedOn('/external');
  expect(seen.get('/verify')).toContain('X-Gate from$secret');
  await expect.poll(() => seen.get('/health'), { timeout: 10_000 }).toContain(btoa('ada:from$secret'));
  expect(seen.get('/health')).toContain('from$secret');
});

const read = (...documents: Fields[]) => documents.flatMap((document) => readDocument(document, '').objects);
const canary = 'canary-1234';

it.each<Fields>([
  { kind: 'Validator', headers: { 'X-Any': { values: [canary], regexp: canary } } },
  { kind: 'RequestAdaptor', header: { set: { Authorization: canary }, add: { 'x-api-key': canary } } },
  { kind: 'RequestBuilder', template: `url: /a?api_key=${canary}\nheaders: {Authorization: [Bearer ${canary}]}` },
  { kind: 'RequestBuilder', template: `url: /a?password=p@!${canary}&token=12:${canary}&sig=${canary}` },
  { kind: 'RequestBuilder', template: `headers: {Authorization: [Bearer 1|${canary}]}` },
  { kind: 'RequestBuilder', template: `headers: {Authorization: [Basic ${canary}==]}` },
  { kind: 'ForwardAuth', url, headers: { 'X-Gate-Token': canary } },
  {
    kind: 'HeaderLookup',
    headerKey: 'X-Key',
    data: `${canary}: {a: b}`,
    headerSetters: [{ etcdKey: 'a', headerKey: 'A' }],
  },
  { kind: 'Mock', rules: [{ match: { headers: { 'X-Api-Key': { exact: canary } } }, code: 200 }] },
  { kind: 'Rewriter', steps: [{ do: [{ requestHeader: { name: 'Authorization', value: canary } }] }] },
  unless('$arg_token', canary),
  { kind: 'Custom', module: 'a.ts', spec: { database: { password: canary } } },
  { kind: 'WasmHost', code: 'a.wasm', parameters: { apiKey: canary }, configuration: canary },
])('%#: shows no credential of a $kind or its route', (filter) => {
  const path = route('/', 'p', {
    queries: [{ key: 'token', values: [canary] }],
    setHeaders: { 'X-Key': canary, 'X-Mode': 'plain' },
  });
  const all = read(server('web', 80, [path]), before('p', filter));
  const shown = JSON.stringify([all.map(redactedObject), compile(all).upserts.map(({ unit }) => redactedUnit(unit))]);
  expect(shown).not.toContain(canary);
  expect(shown).toContain('plain');
});

it.each([
  ['${ADMIN_PASSWORD}', 1],
  ['${PASSWORD:-a}', 1],
  ['$ADMIN_PASSWORD', 1],
  ['{{ .Values.password }}', 1],
  ['{env.PASSWORD}', 1],
  ['{PLAIN}pa$$WORD', 0],
  ['$apr1$ABCDEFGH$ABCDEFGHIJKLMNOPQRSTUV', 0],
])('the credential %s gets %i warnings', (text, count) => {
  for (const filter of [
    { kind: 'Validator', basicAuth: { users: `ada:${text}` } },
    { kind: 'Validator', headers: { 'X-Any': { values: [text] } } },
    { kind: 'RequestAdaptor', header: { set: { Authorization: `Bearer ${text}`, 'X-Note': text } } },
  ]) {
    const found = read(before('p', filter)).flatMap((one) => parseObject(one).diagnostics);
    expect(found.filter(({ message }) => message.includes('placeholder'))).toHaveLength(count);
  }
});

it.each([
  ['${KEY}', 'PlaceholderCredential'],
  ['x7${q}Lm2', 'SuspiciousValue'],
  ['\n', 'InvalidField'],
  ['one\ntwo', 'InvalidField'],
])('reports the key %j in a Secret', (text, code) => {
  const { diagnostics } = compile(read(keys(text), server('web', 80, [route('/', 'p')]), before('p', filters.key)));
  expect(diagnostics.get('Pipeline/default/p')).toMatchObject([{ code }]);
});

it.each([
  ['${PASSWORD}', true],
  ['${PASSWORD:-a}', true],
  ['$ADMIN_PASSWORD', true],
  ['$(PASSWORD)', true],
  ['{{ .Values.password }}', true],
  ['x7${q}Lm2$ZZ9', false],
  ['$ECR3T', false],
])('the credential %s closes a pipeline that admits clients with it: %s', (text, closes) => {
  const isClosed = (filter: object, stored = ''): boolean => {
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 's' }, stringData: { k: stored } };
    return !compile(read(secret, before('p', { ...filter }))).upserts.some(({ unit }) => unit.kind === 'pipeline');
  };
  const fromSecret = { valueFrom: { secretKeyRef: { name: 's', key: 'k' } } };
  const login = { kind: 'OIDCAdaptor', clientId: 'a', discovery: 'https://id.example', redirectURI: '/in' };
  expect([
    isClosed({ kind: 'Validator', basicAuth: { users: `ada:${text}` } }),
    isClosed({ kind: 'Validator', basicAuth: { users: fromSecret } }, `ada:{PLAIN}${text}\n`),
    isClosed({ kind: 'Validator', headers: { Authorization: { values: [`Bearer ${text}`] } } }),
    isClosed({ kind: 'Validator', jwt: { algorithm: 'HS256', secret: fromSecret } }, text),
    isClosed({ kind: 'Validator', signature: { accessKeys: { id: text } } }),
    isClosed({ ...login, clientSecret: text }),
  ]).toEqual(Array<boolean>(6).fill(closes));
  expect(isClosed({ kind: 'RequestAdaptor', header: { set: { Authorization: text } } })).toBe(false);
});
