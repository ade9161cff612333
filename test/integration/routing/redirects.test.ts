import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { post } from '#test/support/clients/answers.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const rest = new AsyncDisposableStack();
let world: World;
let port = 0;
let originPort = 0;
/** The server sends these first, and then describes the request. */
let redirects: [status: number, location: string, fields?: Record<string, string>][] = [];

beforeAll(async () => {
  [port, originPort] = [await reservePort(), await reservePort()];
  const origin = createServer((request, response) => {
    void text(request).then((body) => {
      const [status, location, fields] = redirects.shift() ?? [];
      if (status !== undefined) response.writeHead(status, { location, ...fields });
      return response.end(`${request.method} ${request.url} ${request.headers['content-type'] ?? '-'} ${body.length}`);
    });
  });
  rest.use(origin.listen(originPort, '127.0.0.1'));
  const pool = { servers: [{ url: `http://127.0.0.1:${originPort}/app` }] };
  const web = manifest(
    server('web', port, [route('/', 'app')]),
    proxying('app', originPort, pool, { maxRedirection: 2 }),
  );
  world = rest.use(await startWorld({ manifests: { 'web.yaml': web } }));
});

afterAll(() => rest.disposeAsync());

describe('maxRedirection', () => {
  it.each([
    ['/app/new?a=1#top', '/app/new?a=1'],
    ['new', '/app/docs/new'],
    ['http://a.test/app/new', '/app/new'],
    ['http://127.0.0.1:PORT/app/new', '/app/new'],
  ])('follows %s', async (location, target) => {
    redirects = [[302, location.replace('PORT', String(originPort))]];
    expect(await world.get(port, '/docs/old')).toMatchObject({ status: 200, body: `GET ${target} - 0` });
  });

  it.each(['http://b.test/app/', '//b.test/app/', 'https://a.test/app/', '/app/../other', 'http://['])(
    'leaves %s to the client',
    async (location) => {
      redirects = [[302, location]];
      expect((await world.get(port, '/')).headers.get('location')).toEqual([location]);
    },
  );

  it.each([
    [301, 'GET /app/new - 0'],
    [303, 'GET /app/new - 0'],
    [307, 'POST /app/new text/plain 3'],
    [308, 'POST /app/new text/plain 3'],
  ])('continues a POST after %i as %s', async (status, body) => {
    redirects = [[status, '/app/new']];
    expect((await world.ask(port, post('/', 'abc', 'Content-Type: text/plain'))).body).toBe(body);
  });

  it('leaves a redirect to the client if it sets a cookie or the body cannot be sent again', async () => {
    redirects = [
      [302, '/app/new', { 'set-cookie': 'session=1' }],
      [307, '/app/new'],
    ];
    expect((await world.get(port, '/')).status).toBe(302);
    expect((await world.ask(port, post('/', 'a'.repeat(100_000)))).status).toBe(307);
  });

  it('stops at the limit, with a location that is valid for the client', async () => {
    redirects = [
      [302, 'a/'],
      [302, 'b/'],
      [302, 'c'],
    ];
    expect((await world.get(port, '/')).headers.get('location')).toEqual(['/a/b/c']);
  });

  it('removes CDN-Cache-Control after a temporary redirect, because it would override no-store', async () => {
    redirects = [
      [302, '/app/users/7'],
      [200, '', { 'CDN-Cache-Control': 'max-age=600' }],
    ];
    const { status, headers } = await world.get(port, '/me');
    expect([status, headers.has('cdn-cache-control')]).toEqual([200, false]);
  });

  it.each([
    [302, ['no-store']],
    [301, undefined],
  ])('sets Cache-Control after %i to %j', async (status, expected) => {
    redirects = [[status, '/app/users/7']];
    expect((await world.get(port, '/me')).headers.get('cache-control')).toEqual(expected);
  });
});
