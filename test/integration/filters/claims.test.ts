// Verified claims on their way to templates, custom filters, headers and cache keys.

import { createHmac } from 'node:crypto';
import { createServer } from 'node:http';
import { afterAll, describe, expect, it } from 'vitest';
import { type Answer, get } from '#test/support/clients/answers.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

const [port, appPort] = [await reservePort(), await reservePort()];
let calls = 0;
/** Responds with the headers that are about the user, and allows every cache to share the response. */
const app = createServer(({ url, rawHeaders }, response) => {
  const lines = rawHeaders.flatMap((name, at) =>
    at % 2 === 0 && /^x.user/i.test(name)
      ? `${name}: ${Buffer.from(rawHeaders[at + 1] ?? '', 'latin1').toString()}`
      : [],
  );
  response.writeHead(url === '/verify' && !lines.includes('X-User: ada') ? 403 : 200, {
    'Cache-Control': 'public, max-age=600',
    'X-Call': ++calls,
  });
  response.end(lines.join('\n'));
}).listen(appPort, '127.0.0.1');

const url = `http://127.0.0.1:${appPort}`;
const secret = Buffer.alloc(32, 7);
const token = { name: 'token', kind: 'Validator', jwt: { algorithm: 'HS256', secret: secret.toString('hex') } };
const named = { ...token, claimHeaders: { 'X-User': 'user.name' } };
const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url }] }] };
const memoryCache = { shareAuthenticated: true };
const cached = { ...proxy, pools: [{ servers: [{ url }], memoryCache }] };
const cache = { name: 'cache', kind: 'Cache', memoryCache };
const adapt = { name: 'adapt', kind: 'RequestAdaptor', template: 'header: {set: {X-User: "{{ .claims.user.name }}"}}' };
const show = (text: string) => ({ name: 'show', kind: 'ResponseBuilder', template: `body: '${text}'` });
const own = { name: 'own', kind: 'Custom', module: 'own.js' };
const inBranch = (...filters: string[]) => ({
  parallel: { branches: [filters.map((filter) => ({ filter, namespace: 'b' }))] },
});
const verify = {
  name: 'verify',
  kind: 'ForwardAuth',
  url: `${url}/verify`,
  cache: { key: 'everyone', durations: { any: '10m' } },
};
const dropToken = { name: 'drop', kind: 'RequestAdaptor', header: { del: ['Authorization'] } };
const pipelines: Record<string, [filters: Record<string, unknown>[], flow?: object[]]> = {
  headers: [[named, proxy]],
  optional: [
    [named, proxy],
    [{ filter: 'token', jumpIf: { invalid: 'proxy' } }, { filter: 'proxy' }],
  ],
  template: [[token, show('{{ .claims.sub }} {{ .claims.id }} {{ index .claims "a.b" }}')]],
  anonymous: [[show('{{ .claims.sub | default "nobody" }}')]],
  rebuilt: [[token, { name: 'build', kind: 'RequestBuilder', template: 'url: /' }, show('{{ .claims.sub }}')]],
  elsewhere: [
    [token, show('{{ .claims.sub | default "nobody" }}')],
    [inBranch('token'), { filter: 'show' }],
  ],
  byHeader: [[named, cached]],
  byTemplate: [[token, adapt, cached]],
  byCustom: [[token, own, cached]],
  byOuterCache: [[cache, token, adapt, proxy]],
  byBranch: [
    [named, cached, show('{{ .responses.b.Body }}')],
    [inBranch('token', 'proxy'), { filter: 'show' }],
  ],
  shared: [
    [token, cached, { name: 'sign', kind: 'ResponseAdaptor', template: 'header: {set: {X-For: "{{ .claims.sub }}"}}' }],
  ],
  condition: [[{ ...token, jwt: { ...token.jwt, claims: { id: { values: ['9007199254740992'] } } } }, proxy]],
  consumer: [
    [token, { name: 'who', kind: 'ConsumerAuth', keyFrom: [], identityClaim: 'id', consumerHeader: 'X-User' }, proxy],
  ],
  verdicts: [[named, dropToken, verify, proxy]],
};
const world = await startWorld({
  via: 'in-process',
  manifests: {
    'own.js': `export default { create: () => ({ handle(ctx) { ctx.request.headers.set('X-User', ctx.claims.user.name); } }) };`,
    'all.yaml': manifest(
      server(
        'web',
        port,
        Object.keys(pipelines).map((name) => route(`/${name}`, name.toLowerCase())),
      ),
      object('Consumer', 'even', { identities: ['9007199254740992'] }),
      object('Consumer', 'odd', { identities: ['9007199254740993'] }),
      ...Object.entries(pipelines).map(([name, [filters, flow]]) => pipeline(name.toLowerCase(), filters, { flow })),
    ),
  },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  await app[Symbol.asyncDispose]();
});

/** `claims` may be JSON text, to keep the digits of long numbers. */
function ask(path: string, claims: string | object, ...fields: string[]) {
  const texts = ['{"alg":"HS256"}', typeof claims === 'string' ? claims : JSON.stringify(claims)];
  const signed = texts.map((text) => Buffer.from(text).toString('base64url')).join('.');
  const signature = createHmac('sha256', secret).update(signed).digest('base64url');
  return world.ask(port, get(path, 'a.test', `Authorization: Bearer ${signed}.${signature}`, ...fields));
}

const user = (name: string, more = {}) => ({ iss: 'a', sub: name, user: { name }, ...more });
const callOf = (answer: Answer) => answer.headers.get('x-call')?.[0];
const forged = ['X-User: root', 'x_user: root', 'X.USER: root', 'x-user: admin'];

describe('claimHeaders', () => {
  it.each([
    ['"ada"', 'X-User: ada'],
    ['9007199254740993', 'X-User: 9007199254740993'],
    ['false', 'X-User: false'],
    ['["a", "guests,admins", "1%", " b", 2]', 'X-User: a,guests%2Cadmins,1%25,%20b,2'],
    ['{"a": [1]}', 'X-User: {"a":[1]}'],
    ['null', ''],
    ['"ada\\r\\nX-User-Role: admin"', ''],
    ['"admin "', ''],
  ])("replace the client's copies for the claim %s", async (json, sent) => {
    expect((await ask('/headers', `{"user": {"name": ${json}}}`, ...forged)).body).toBe(sent);
  });

  it("remove the client's copies if the claim is absent, or the token is refused", async () => {
    const answers = [await ask('/headers', {}, ...forged), await world.ask(port, get('/optional', 'a', ...forged))];
    expect(answers.map((answer) => [answer.headers.has('x-call'), answer.body])).toEqual([
      [true, ''],
      [true, ''],
    ]);
  });

  it('cannot be removed by naming them in Connection', async () => {
    expect((await ask('/headers', user('ada'), 'Connection: X-User')).body).toBe('X-User: ada');
  });
});

describe('.claims', () => {
  it.each([
    ['/template', 'ada 9007199254740993 c'],
    ['/anonymous', 'nobody'],
    ['/rebuilt', 'ada'],
    ['/elsewhere', 'nobody'],
  ])('has the token that was verified in DEFAULT: %s', async (path, body) => {
    expect((await ask(path, '{"sub": "ada", "id": 9007199254740993, "a.b": "c"}')).body).toBe(body);
  });
});

it.each([
  ['/condition', '9007199254740992', 200, ''],
  ['/condition', '9007199254740993', 401, ''],
  ['/consumer', '9007199254740992', 200, 'X-User: even'],
  ['/consumer', '9007199254740993', 200, 'X-User: odd'],
])('tells apart IDs that a double would round to one number: %s %s', async (path, id, status, body) => {
  expect(await ask(path, `{"id": ${id}}`)).toMatchObject({ status, body });
});

describe('a cache', () => {
  it.each(['/byHeader', '/byTemplate', '/byCustom', '/byOuterCache', '/byBranch'])(
    'keeps the responses of each user apart: %s',
    async (path) => {
      const before = calls;
      const bodies = [];
      for (const [iat, name] of ['ada', 'bob', 'ada', 'bob'].entries())
        bodies.push((await ask(path, user(name, { iat }))).body);
      expect(bodies).toEqual(['X-User: ada', 'X-User: bob', 'X-User: ada', 'X-User: bob']);
      expect(calls - before).toBe(2);
    },
  );

  it.each([
    ['issuers', user('ada'), user('ada', { iss: 'b' })],
    ['tenants', user('ada', { tenant: 1 }), user('ada', { tenant: 2 })],
    ['long-subjects', '{"sub": 9007199254740992}', '{"sub": 9007199254740993}'],
    ['tokens-without-subject', { jti: 'a' }, { jti: 'b' }],
  ])('separates %s', async (name, first, second) => {
    const path = `/byHeader/${name}`;
    expect(callOf(await ask(path, first))).not.toBe(callOf(await ask(path, second)));
  });

  it('stays shared if claims are only read after it', async () => {
    const [ada, bob] = [await ask('/shared', user('ada')), await ask('/shared', user('bob'))];
    expect([bob.headers.get('x-for'), callOf(bob)]).toEqual([['bob'], callOf(ada)]);
  });

  it("of ForwardAuth does not admit one user by another user's verdict", async () => {
    const answers = [await ask('/verdicts', user('ada')), await ask('/verdicts', user('bob'))];
    expect(answers.map(({ status }) => status)).toEqual([200, 403]);
  });
});
