// Adaptors and FileServer on real connections and routes, where methods, rewrites, lengths and the end of a body matter.

import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Answer } from '#test/support/clients/answers.ts';
import { type EchoUpstream, startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { manifest, mock, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { type World, startWorld } from '#test/support/gateway/world.ts';

const rest = new AsyncDisposableStack();
let upstream: EchoUpstream;
let world: World;
let port: number;

beforeAll(async () => {
  upstream = rest.use(await startEchoUpstream('echo'));
  port = await reservePort();
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${upstream.port}` }] }] };
  const dead = { ...proxy, pools: [{ servers: [{ url: 'http://127.0.0.1:9009' }] }] };
  const adapt = (fields: Readonly<Record<string, unknown>>) => ({ name: 'adapt', kind: 'RequestAdaptor', ...fields });
  const cors = { name: 'cors', kind: 'CORSAdaptor', allowedOrigins: ['https://shop.example'] };
  const compress = { name: 'compress', kind: 'ResponseAdaptor', compress: 'gzip' };
  const decompress = adapt({ decompress: 'gzip' });
  const mocked = { name: 'mock', kind: 'Mock', rules: [{ match: { pathPrefix: '/api' }, code: 200 }] };
  const root = `${import.meta.dirname}/../../../proxy/filters`;
  const files = { name: 'files', kind: 'FileServer', root, index: ['index.ts', 'schema.ts'] };
  const web = server('web', port, [
    ...['get', 'head', 'post', 'compressed', 'dead'].map((name) => route(`/${name}`, name)),
    route('/decompressed', 'decompressed'),
    route('/large', 'decompressed', { clientMaxBodySize: 5_000_000 }),
    route('/api', 'api', { methods: ['PUT'] }),
    route('/api/own', 'other', { methods: ['OPTIONS'] }),
    route('/closed', 'get', { methods: ['PUT'] }),
    route('/denied', 'api', { methods: ['PUT'], ipFilter: { blockByDefault: true } }),
    route('/shadowed', 'api', { methods: ['PUT'] }),
    route('/shadowed', 'other'),
    route('/moved', 'moved'),
    route('/docs', 'files', { rewriteTarget: '/' }),
    route('/manual', 'files', { rewriteTarget: '/cors-adaptor' }),
    route('/own', 'own-rewrite'),
    { pathRegexp: '^/v\\d(?:/|$)(.*)', rewriteTarget: '/$1', backend: 'files' },
    { pathRegexp: '^/app/.*', rewriteTarget: '/', backend: 'files' },
    { path: '/cors-adaptor', backend: 'files' },
    route('/cors-adaptor/', 'other'),
    { path: '/exact', rewriteTarget: '/cors-adaptor', backend: 'files' },
    { pathRegexp: '^.*/any.example/?$', rewriteTarget: '/cors-adaptor', backend: 'files' },
  ]);
  const manifests = {
    'web.yaml': manifest(
      web,
      pipeline('get', [adapt({ method: 'GET' }), proxy]),
      pipeline('head', [adapt({ method: 'HEAD' }), proxy]),
      pipeline('post', [adapt({ method: 'POST', body: 'größer' }), proxy]),
      pipeline('decompressed', [decompress, proxy]),
      pipeline('compressed', [proxy, compress]),
      pipeline('dead', [cors, dead]),
      pipeline('api', [mocked, { ...cors, allowedMethods: ['PUT'] }, proxy]),
      pipeline('moved', [adapt({ host: 'inner.test' }), cors, proxy]),
      mock('other', 'other'),
      pipeline('files', [files]),
      pipeline('own-rewrite', [{ ...files, rewrite: '^/own/site/?(.*) /$1' }]),
    ),
  };
  world = rest.use(await startWorld({ manifests, via: 'in-process' }));
});

afterAll(() => rest.disposeAsync());

function ask(method: string, path: string, body: Buffer | null = null, ...fields: readonly string[]): Promise<Answer> {
  const length = body === null ? [] : [`Content-Length: ${body.length}`];
  const head = [`${method} ${path} HTTP/1.1`, 'Host: a.test', ...length, ...fields, '', ''].join('\r\n');
  return world.ask(port, head + (body?.toString('latin1') ?? ''));
}

describe('a request whose method was changed', () => {
  it('gets a response that its client can read', async () => {
    expect(JSON.parse((await ask('POST', '/get', Buffer.from('abc'))).body)).toMatchObject({
      method: 'GET',
      body: 'abc',
    });
    const asked = await ask('GET', '/head');
    expect([asked.status, asked.body]).toEqual([200, '']);
    const posted = JSON.parse((await ask('GET', '/post')).body) as unknown;
    expect(posted).toMatchObject({
      method: 'POST',
      body: Buffer.from('größer').toString('latin1'),
      headers: { 'content-length': '8' },
    });
  });
});

describe('a compressed request', () => {
  const coding = 'Content-Encoding: gzip';

  it.each(['/decompressed', '/large'])('reaches the server behind %s decompressed', async (path) => {
    const text = 'abc'.repeat(100);
    const answer = await ask('POST', path, gzipSync(Buffer.from(text)), coding);
    expect(JSON.parse(answer.body)).toMatchObject({
      body: text,
      headers: expect.not.objectContaining({ 'content-encoding': 'gzip' }) as unknown,
    });
  });

  it.each([
    ['/decompressed', 'broken', gzipSync(Buffer.from('abc')).subarray(0, 15), 400],
    ['/large', 'broken', gzipSync(Buffer.from('abc')).subarray(0, 15), 400],
    ['/decompressed', 'large when it is unpacked', gzipSync(Buffer.alloc(50_000_000)), 413],
    ['/large', 'large when it is unpacked', gzipSync(Buffer.alloc(50_000_000)), 413],
  ])('is refused on %s if it is %s', async (path, _, body, status) => {
    expect((await ask('POST', path, body, coding)).status).toBe(status);
  });
});

describe('a compressed response', () => {
  it('has the same encoding headers for GET and HEAD', async () => {
    const got = await ask('GET', '/compressed', null, 'Accept-Encoding: gzip');
    const head = await ask('HEAD', '/compressed', null, 'Accept-Encoding: gzip');
    expect(JSON.parse(gunzipSync(Buffer.from(got.body, 'latin1')).toString())).toMatchObject({ method: 'GET' });
    for (const { headers } of [got, head]) {
      expect([headers.get('content-encoding'), headers.get('vary')]).toEqual([['gzip'], ['Accept-Encoding']]);
      expect(headers.has('content-length')).toBe(false);
    }
  });
});

describe('a gateway error', () => {
  it('can be read by a cross-origin page', async () => {
    const { status, headers } = await ask('GET', '/dead', null, 'Origin: https://shop.example');
    expect([status, headers.get('access-control-allow-origin')]).toEqual([503, ['https://shop.example']]);
  });
});

describe('CORS', () => {
  const origin = 'Origin: https://shop.example';

  it.each([
    ['/api', 'PUT', 204],
    ['/shadowed', 'PUT', 204],
    ['/shadowed', 'POST', 200],
    ['/api/own', 'PUT', 200],
    ['/api', 'DELETE', 405],
    ['/api', '', 405],
    ['/closed', 'PUT', 405],
    ['/denied', 'PUT', 405],
  ])('answers a preflight on %s for %j with %i, whatever methods the path has', async (path, method, expected) => {
    const { status, headers } = await ask('OPTIONS', path, null, origin, `Access-Control-Request-Method: ${method}`);
    expect([status, headers.has('access-control-allow-origin')]).toEqual([expected, expected === 204]);
  });

  it("lets the site's own form through after a host rewrite", async () => {
    const { body } = await ask('POST', '/moved', Buffer.from('a=1'), 'Origin: http://a.test');
    expect(JSON.parse(body)).toMatchObject({ body: 'a=1' });
  });

  it('refuses a cross-origin WebSocket with 403', async () => {
    const upgrade = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'];
    expect((await ask('GET', '/moved', null, 'Origin: https://other.example', ...upgrade)).status).toBe(403);
  });
});

describe('a folder behind a rewrite', () => {
  it.each([
    ['/docs?a=1', './docs/?a=1'],
    ['/manual', './manual/'],
    ['/v1', './v1/'],
    ['/cors-adaptor', './cors-adaptor/'],
    ['/v1/cors-adaptor', './cors-adaptor/'],
    ['/own/site', './site/'],
    ['//any.example', './any.example/'],
  ])('is redirected from %s to %s, on the same host', async (path, location) => {
    const { status, headers } = await ask('GET', path);
    expect([status, headers.get('location')]).toEqual([301, [location]]);
    expect((await ask('GET', path.replace(/\?|$/, '/$&'))).status).toBe(200);
  });

  it.each(['/app/users/5', '/exact'])('is served at %s, where adding a slash would not help', async (path) => {
    expect((await ask('GET', path)).status).toBe(200);
  });
});
