import { createServer, type IncomingMessage } from 'node:http';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { reservePort, listen } from '#test/support/ports.ts';

let asked: IncomingMessage[] = [];

/** Admits the session `ada`. `Reply-Status` and other `Reply-*` headers of a request shape the response. */
const server = createServer((request, response) => {
  asked.push(request);
  const { cookie = '', 'reply-status': status } = request.headers;
  const isKnown = cookie.includes('session=ada');
  for (const [name, values = []] of Object.entries(request.headersDistinct))
    if (name.startsWith('reply-'))
      response.setHeader(
        name.slice('reply-'.length),
        values.flatMap((value) => value.split('|')),
      );
  response.writeHead(
    Number(status ?? (isKnown ? 202 : 401)),
    isKnown ? { 'X-User': 'ada' } : { 'WWW-Authenticate': 'Bearer' },
  );
  response.end('from the authentication server');
});

const session = 'Cookie: session=ada';
const office = 'X-Forwarded-For: 10.0.0.1';
const login = (credentials: string): string => `Authorization: Basic ${btoa(credentials)}`;
const password = login('bob:password');
const hash = '{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=';
const basic = { 'auth-type': 'basic', 'auth-secret': 'users' };
const secret = (name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name },
  stringData,
});

let url: string;
let gateway: NginxWorld;

async function backendHeaders(host: string, ...fields: string[]) {
  return seenBy(await gateway.ask(host, '/', ...fields)).headers;
}

beforeAll(async () => {
  const port = await listen(server);
  url = `http://127.0.0.1:${port}/verify`;
  const external = { 'auth-url': url, 'auth-response-headers': 'X-User, X-Groups' };
  const any = { satisfy: 'any', 'allowlist-source-range': '10.0.0.0/8' };
  const named = { 'upstream-vhost': 'user-$remote_user' };
  const cached = { ...external, 'auth-cache-key': '$http_x_key' };
  const ownHost = { 'auth-url': `http://$host:${port}/oauth2/auth` };
  gateway = await startNginxWorld([
    secret('users', { auth: `\uFEFF# team\r\nstray\r\nold:rqXexS6ZhobKA\r\nold:${hash}\r\nbob:${hash}:Bob\r\n` }),
    secret('map', { bob: `${hash}\n` }),
    secret('empty', { auth: '' }),
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'set' },
      data: { 'x-forwarded-method': '$request_method' },
    },
    nginxIngress('basic', { ...basic, ...named, 'auth-realm': 'Team' }),
    nginxIngress('map', { ...basic, 'auth-secret': 'default/map', 'auth-secret-type': 'auth-map' }),
    nginxIngress('empty', { ...basic, 'auth-secret': 'empty' }),
    nginxIngress('no-key', { ...basic, 'auth-secret': 'map' }),
    nginxIngress('no-secret', { ...basic, 'auth-secret': 'absent' }),
    nginxIngress('no-name', { 'auth-type': 'basic' }),
    nginxIngress('digest', { ...basic, 'auth-type': 'digest' }),
    nginxIngress('external', external, { paths: { '/': 'app', '/.well-known/acme-challenge': 'other' } }),
    nginxIngress('post', {
      ...external,
      'auth-method': 'POST',
      'auth-proxy-set-headers': 'set',
      'rewrite-target': '/new',
    }),
    nginxIngress('signin', { ...external, 'auth-signin': 'https://$host/start', 'auth-always-set-cookie': 'true' }),
    nginxIngress('moved', { ...external, 'auth-signin': 'https://$host/start', 'rewrite-target': '/new' }),
    nginxIngress('down', { 'auth-url': `http://127.0.0.1:${await reservePort()}` }),
    nginxIngress('localhost', ownHost),
    nginxIngress('wildcard', ownHost, { host: '*.localhost' }),
    nginxIngress('chosen', { 'auth-url': 'http://$http_x_server/' }),
    nginxIngress('cached', cached, { paths: { '/': 'app', '/admin': 'app' } }),
    nginxIngress('neighbour', cached, { host: 'cached', paths: { '/neighbour': 'app' } }),
    nginxIngress('all', { ...basic, ...external, 'auth-response-headers': 'Authorization' }),
    nginxIngress('any', { ...basic, ...external, ...any, ...named }),
    nginxIngress('any-basic', { ...basic, ...any }),
    nginxIngress('any-external', { ...external, ...any }),
    nginxIngress('pages', { ...basic, 'custom-http-errors': '401' }),
  ]);
}, 60_000);

beforeEach(() => {
  asked = [];
});

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  server.close();
});

describe('basic authentication', () => {
  it.each([
    ['basic', 'bob:password', 'app /'],
    ['basic', 'bob:wrong', '401'],
    ['basic', 'old:rqXexS6ZhobKA', '401'],
    ['basic', 'old:myPassword', 'app /'],
    ['basic', 'old:password', '401'],
    ['map', 'bob:password', 'app /'],
    ['empty', 'bob:password', '401'],
    ['no-key', 'bob:password', '503'],
    ['no-secret', 'bob:password', '503'],
    ['no-name', 'bob:password', '503'],
    ['digest', 'bob:password', '503'],
  ])('%s answers %s with %s', async (host, credentials, outcome) => {
    expect(await gateway.outcome(host, '/', login(credentials))).toBe(outcome);
  });

  it('names the realm, and gives the backend the user but not the password', async () => {
    expect((await gateway.ask('basic', '/')).headers.get('www-authenticate')?.[0]).toContain('realm="Team"');
    const headers = await backendHeaders('basic', password);
    expect([headers['host'], headers['authorization']]).toEqual(['user-bob', undefined]);
  });

  it('still asks for the password on a custom error page', async () => {
    const { body, headers } = await gateway.ask('pages', '/');
    expect([body, headers.get('www-authenticate')?.length]).toEqual(['Error 401\n', 1]);
  });
});

describe('auth-url', () => {
  it.each([
    [204, 'app /'],
    [401, '401'],
    [403, '403'],
    [302, '500'],
    [404, '500'],
    [503, '500'],
  ])('turns %i into %s', async (status, outcome) => {
    expect(await gateway.outcome('external', '/', `Reply-Status: ${status}`)).toBe(outcome);
  });

  it('returns 500 if its server is down', async () => {
    expect(await gateway.outcome('down', '/', session)).toBe('500');
  });

  it('describes the original request, whatever the client claims', async () => {
    await gateway.ask('post', '/a?b', session, office, 'X-Original-URL: /public', 'X-Forwarded-Uri: /public');
    expect([asked[0]?.method, asked[0]?.url]).toEqual(['POST', '/verify']);
    expect(asked[0]?.headers).toMatchObject({
      host: '127.0.0.1',
      'x-original-url': 'http://post/a?b',
      'x-original-method': 'GET',
      'x-forwarded-method': 'GET',
      'x-forwarded-for': '10.0.0.1',
      'x-auth-request-redirect': '/a?b',
    });
    expect(asked[0]?.headers).not.toHaveProperty('x-forwarded-uri');
  });

  it('keeps its connection, and leaves the body to the backend', async () => {
    await gateway.ask('external', '/', session);
    const upload = `PUT / HTTP/1.1\r\nHost: external\r\n${session}\r\nContent-Length: 4\r\n\r\ndata`;
    expect(seenBy(await gateway.world.ask(gateway.http, upload)).headers['content-length']).toBe('4');
    expect(asked[1]?.headers).not.toHaveProperty('content-length');
    expect(asked[1]?.socket).toBe(asked[0]?.socket);
  });

  it('gives the backend only the identity headers that the auth server sent', async () => {
    const forged = ['X-User: root', 'X_User: root', 'X.User: root', 'X-Groups: root', 'Connection: X-User'];
    const headers = await backendHeaders('external', session, ...forged);
    expect(headers['x-user']).toBe('ada');
    expect(Object.values(headers)).not.toContain('root');
  });

  it('redirects to auth-signin', async () => {
    expect(await gateway.outcome('signin', '/a?b&c')).toBe('302 https://signin/start?rd=http://signin%2Fa%3Fb%26c');
    expect(await gateway.outcome('moved', '/a')).toBe('302 https://moved/start?rd=http://moved%2Fa');
  });

  it.each([
    ['external', 200, ['a=1', 'b=2']],
    ['external', 403, undefined],
    ['signin', 401, ['a=1', 'b=2']],
    ['signin', 403, ['a=1', 'b=2']],
  ])('host %s forwards the cookies of a %i as %j', async (host, status, cookies) => {
    const fields = [`Reply-Status: ${status}`, 'Reply-Set-Cookie: a=1|b=2'];
    expect((await gateway.ask(host, '/', ...fields)).headers.get('set-cookie')).toEqual(cookies);
  });

  it('never lets the client choose the server', async () => {
    await expect.poll(() => gateway.outcome('localhost', '/', session), { timeout: 10_000 }).toBe('app /');
    expect(await gateway.outcome('a.localhost', '/', session)).toBe('503');
    expect(await gateway.outcome('chosen', '/', session)).toBe('503');
  });

  it('exempts only the paths in no-auth-locations', async () => {
    const folder = '/.well-known/acme-challenge';
    expect(seenBy(await gateway.ask('external', `${folder}/a`, 'X-User: root')).headers).not.toHaveProperty('x-user');
    expect(await gateway.outcome('external', `${folder}/../../a`)).toMatch(/^40[01]$/);
    expect(await gateway.outcome('external', `${folder}/..%2f..%2fa`)).toMatch(/^40[01]$/);
    expect(await gateway.outcome('basic', `${folder}/a`)).toBe('401');
  });

  it('caches a decision for one path of one Ingress', async () => {
    await gateway.ask('cached', '/', session, 'X-Key: 1');
    expect(await backendHeaders('cached', session, 'X-Key: 1')).toMatchObject({ 'x-user': 'ada' });
    expect(asked).toHaveLength(1);
    for (const path of ['/admin', '/neighbour']) await gateway.ask('cached', path, session, 'X-Key: 1');
    expect(asked).toHaveLength(3);
  });

  it('does not give a cached decision to a request with the same key but other credentials', async () => {
    await gateway.ask('cached', '/', session, 'X-Key: 2');
    expect(await gateway.outcome('cached', '/', 'X-Key: 2')).toBe('401');
  });

  it('comes from global-auth-url unless an Ingress opts out or has its own', async () => {
    const objects = [
      nginxIngress('a', {}),
      nginxIngress('b', { 'enable-global-auth': 'false' }),
      nginxIngress('c', { 'auth-url': url }),
    ];
    const config = { 'global-auth-url': url, 'global-auth-signin': '/start?rd=$uri' };
    await using global = await startNginxWorld(objects, { 'nginx-config': JSON.stringify(config) });
    const outcomes = await Promise.all(['a', 'b', 'c'].map((host) => global.outcome(host, '/')));
    expect(outcomes).toEqual(['302 http://a/start?rd=/', 'app /', '401']);
  });
});

describe('satisfy', () => {
  it.each([
    ['all', [password], '401'],
    ['all', [session], '401'],
    ['any', ['Reply-Status: 403'], '401'],
    ['any-basic', [], '401'],
    ['any-basic', [office], 'app /'],
    ['any-basic', [password], 'app /'],
    ['any-external', [], '401'],
    ['any-external', [office], 'app /'],
    ['any-external', [session], 'app /'],
  ])('%s answers %j with %s', async (host, fields, outcome) => {
    expect(await gateway.outcome(host, '/', ...fields)).toBe(outcome);
  });

  it("replaces the password with the server's token", async () => {
    const headers = await backendHeaders('all', password, session, 'Reply-Authorization: Bearer a');
    expect(headers['authorization']).toBe('Bearer a');
  });

  it.each([
    [[office, login('root:guess')], 'user-', 0],
    [[password], 'user-bob', 0],
    [[session, login('root:guess')], 'user-', 1],
  ])('any admits %j without a challenge or a forged identity', async (fields, host, calls) => {
    const answer = await gateway.ask('any', '/', ...fields, 'X-User: root', 'X-Auth-User: root');
    expect([answer.status, answer.headers.get('www-authenticate'), asked.length]).toEqual([200, undefined, calls]);
    expect(seenBy(answer).headers['host']).toBe(host);
    expect(answer.body).not.toContain('root');
  });

  it('any offers both challenges', async () => {
    expect((await gateway.ask('any', '/')).headers.get('www-authenticate')).toHaveLength(2);
  });
});
