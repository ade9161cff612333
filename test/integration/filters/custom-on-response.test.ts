// Asynchronous functions for `onResponse`: wherever the filter is attached, with the cache, compression, ranges and
// streams, and when a read fails.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { get, KeptConnection, post } from '#test/support/clients/answers.ts';
import { edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { startEchoSocket } from '#test/support/servers/echo-socket.ts';
import { EchoClient, EchoServer } from '#test/support/servers/grpc-echo.ts';

const page = `<p>secret</p>${' '.repeat(2000)}`;
const masked = page.replace('secret', '***');
const tooLarge = Buffer.alloc(5 * 1024 * 1024, 'a');
let calls = 0;
/** The responses to `/endless…`, which the server keeps open. */
const open: ServerResponse[] = [];

const origin = createServer((request, response) => void request.resume().on('end', () => respond(request, response)));

function respond({ url = '', headers }: IncomingMessage, response: ServerResponse): void {
  calls++;
  const type = /\.mp4|data/.test(url) ? 'video/mp4' : 'text/html';
  response.setHeaders(
    new Headers({ 'Content-Type': type, ETag: '"1"', 'Accept-Ranges': 'bytes', 'Cache-Control': 'public' }),
  );
  const [, last] = /^bytes=0-(\d+)$/.exec(headers.range ?? '') ?? [];
  if (url.startsWith('/endless')) open.push(response.setHeader('Content-Type', 'text/event-stream'));
  if (url.startsWith('/endless')) response.write('data: 1\n\n');
  else if (url.startsWith('/large')) response.end(tooLarge);
  else if (url.startsWith('/chunked')) response.write(tooLarge, () => response.end());
  else if (url.startsWith('/gzip')) response.setHeader('Content-Encoding', 'gzip').end(gzipSync(page));
  else if (url.startsWith('/bomb')) response.setHeader('Content-Encoding', 'gzip').end(gzipSync(tooLarge));
  else if (url.startsWith('/lz4')) response.setHeader('Content-Encoding', 'lz4').end(page);
  else if (headers['if-none-match'] === '"1"') response.writeHead(304).end();
  else if (last === undefined) response.setHeader('Content-Length', page.length).end(page);
  else {
    const part = page.slice(0, Number(last) + 1);
    response.writeHead(206, { 'Content-Range': `bytes 0-${part.length - 1}/${page.length}` }).end(part);
  }
}

const originPort = await listen(origin);
const sockets = await startEchoSocket();
const grpc = await EchoServer.start('echo');
const [port, ingressPort] = [await reservePort(), await reservePort()];

/** The query of a request chooses what the filter does. By default it masks pages. */
const code = `
const turn = () => new Promise((resolve) => setImmediate(resolve));
const mask = async (response) => response.setBody((await response.text()).replace('secret', '***'));
const tryMask = (response) => mask(response).catch(() => {});
export default { results: ['jump'], create: (_, { name }) => ({ handle(ctx) {
  const mode = ctx.request.target.split('?')[1];
  if (mode === 'upload') return ctx.request.text().then(() => {}, () => {});
  if (name === 'late') return mode === 'jump' ? tryMask(ctx.response).then(() => 'jump') : tryMask(ctx.response);
  if (mode === 'audit') return ctx.onResponse(() => void ctx.request.text().catch(() => {}));
  if (mode === 'refuse') return ctx.request.text().then(() => {}, () => ctx.respond({ status: 400 }));
  if (mode === 'sync') return ctx.onResponse(({ headers }) => headers.set('X-Order', name));
  if (mode === 'unawaited') return ctx.onResponse((response) => void mask(response));
  ctx.onResponse(async (response) => {
    await turn();
    response.headers.append('X-Order', name);
    if (mode === 'reject' && name === 'own') throw new Error('no');
    if (mode === 'slow' || mode === 'slowRead') await new Promise((resolve) => setTimeout(resolve, 600));
    if (mode === 'slowRead') await response.text();
    if (mode === 'hang') await new Promise(() => {});
    if (mode === 'catch') await tryMask(response);
    else if (mode === 'replace') await mask(response).catch(() => response.setBody('too large'));
    else if (mode === 'respond') await mask(response).catch(() => ctx.respond({ status: 502, body: 'sorry' }));
    else if (mode === 'sent') response.setBody(await ctx.request.text());
    else if (mode === 'read' || response.headers.get('Content-Type') === 'text/html') await mask(response);
  });
} }) };`;

const own = (name = 'own', more = {}) => ({ name, kind: 'Custom', module: 'own.js', ...more });
const proxy = (pool = {}, to = originPort) => ({
  name: 'proxy',
  kind: 'Proxy',
  pools: [{ servers: [{ url: `http://127.0.0.1:${to}` }], ...pool }],
});
const pipelines = [
  pipeline('plain', [own(), proxy()], {}),
  pipeline('two', [own('outer'), own(), proxy()]),
  pipeline('short', [own('own', { timeout: '20ms' }), proxy()]),
  pipeline('cached', [own(), { ...proxy({ memoryCache: { expiration: '1h' } }), compression: {} }]),
  pipeline('late', [proxy(), own('late')], {
    flow: [{ filter: 'proxy' }, { filter: 'late', jumpIf: { jump: 'END' } }],
  }),
  pipeline('branch', [own(), proxy()], {
    flow: [{ parallel: { branches: [[{ filter: 'own', namespace: 'side' }]] } }, { filter: 'proxy' }],
  }),
  pipeline('global', [proxy()]),
  pipeline('socket', [own(), proxy({}, sockets.port)]),
  pipeline('grpc', [
    own(),
    { ...proxy(), kind: 'GRPCProxy', pools: [{ servers: [{ url: `http://127.0.0.1:${grpc.port}` }] }] },
  ]),
];
const hosts = ['plain', 'two', 'short', 'cached', 'late', 'branch'];
const [globalPort, gatewayPort] = [await reservePort(), await reservePort()];
const extensionRef = { group: 'easegress.megaease.com', kind: 'Pipeline', name: 'attached' };
const filters = [{ type: 'ExtensionRef', extensionRef }];
const world = await startWorld({
  operatorFlags: { 'ingress-ports': `${ingressPort},${await reservePort()}` },
  manifests: {
    'own.js': code,
    'all.yaml': manifest(
      ...pipelines,
      server('web', port, [], {
        clientMaxBodySize: -1,
        rules: [
          ...hosts.map((host) => ({ host, paths: [route('/', host)] })),
          { host: 'limited', paths: [route('/', 'two', { clientMaxBodySize: 1000 })] },
          { paths: [route('/test.Echo', 'grpc'), route('/', 'socket')] },
        ],
      }),
      object('GlobalFilter', 'all', { beforePipeline: { filters: [own()] } }),
      server('global', globalPort, [route('/', 'global')], { globalFilter: 'all' }),
      pipeline('attached', [own()]),
      ...service('app', originPort),
      edgeGateway(gatewayPort),
      edgeRoute('app', { filters }),
      edgeRoute('late', { filters, matches: [{ path: { value: '/endless-late' } }], timeouts: { request: '400ms' } }),
      ingress(
        'app',
        { ingressClassName: 'easegress', rules: [hostRule('ingress', { '/': 'app' })] },
        { annotations: { 'easegress.ingress.kubernetes.io/filters': 'Pipeline/attached' } },
      ),
    ),
  },
});
afterAll(async () => {
  origin.close().closeAllConnections();
  await Promise.all([world, sockets, grpc].map((each) => each[Symbol.asyncDispose]()));
});

/** The host `one` belongs to the HTTPRoute. */
const portOf = (host: string): number => ({ ingress: ingressPort, one: gatewayPort, global: globalPort })[host] ?? port;
const send = (host: string, target: string, ...fields: string[]) =>
  world.ask(portOf(host), get(target, host, ...fields));

describe.each(['plain', 'ingress', 'one', 'global', 'branch', 'cached'])('on the route %s', (host) => {
  it.each([
    ['/', []],
    ['/gzip', []],
    ['/', ['Range: bytes=0-5']],
    ['/', ['If-None-Match: "1"']],
    ['/a.css', ['Range: bytes=0-9999']],
  ])('changes the page %s with %j, and sends only fields that are true of it', async (target, fields) => {
    const { status, body, head, headers } = await send(host, target, ...fields);
    expect([status, body, headers.get('content-length')]).toEqual([200, masked, [String(masked.length)]]);
    expect(head).not.toMatch(/etag|accept-ranges|content-range|content-encoding/i);
  });

  it('gives HEAD the length of the changed page, or none', async () => {
    const lengthOf = async (target: string) =>
      (await world.ask(portOf(host), get(target, host).replace('GET', 'HEAD'))).headers.get('content-length');
    expect([await lengthOf('/'), await lengthOf('/a.css')]).toEqual([[String(masked.length)], undefined]);
  });

  it('keeps ranges and 304 for what the function does not read', async () => {
    expect(await send(host, '/a.mp4', 'Range: bytes=0-5')).toMatchObject({ status: 206, body: '<p>sec' });
    for (const target of ['/a.mp4', '/data']) expect((await send(host, target, 'If-None-Match: "1"')).status).toBe(304);
    expect((await send(host, '/data', 'If-None-Match: "0"')).body).toBe(page);
  });
});

it('changes each cache hit once, and compresses the result', async () => {
  await send('cached', '/hit');
  const before = calls;
  for (let round = 0; round < 2; round++) expect((await send('cached', '/hit')).body).toBe(masked);
  const { headers, body } = await send('cached', '/hit', 'Accept-Encoding: gzip');
  const text = await new Response(
    new Blob([Buffer.from(body, 'latin1')]).stream().pipeThrough(new DecompressionStream('gzip')),
  ).text();
  expect([headers.get('content-encoding'), text, calls]).toEqual([['gzip'], masked, before]);
});

it('asks for nothing else than the client did if the function is synchronous', async () => {
  expect(await send('plain', '/?sync', 'Range: bytes=0-5')).toMatchObject({ status: 206, body: '<p>sec' });
});

it('runs the functions one after the other, the last filter first', async () => {
  expect((await send('two', '/')).headers.get('x-order')).toEqual(['own', 'outer']);
});

it('waits for a read that the function has not awaited', async () => {
  expect((await send('plain', '/?unawaited')).body).toBe(masked);
});

it('waits for the function if the gateway has ended the request itself', async () => {
  const chunk = `${(2000).toString(16)}\r\n${'a'.repeat(2000)}\r\n`;
  const request = get('/', 'limited', 'Transfer-Encoding: chunked').replace('GET', 'POST') + chunk;
  const { status, headers } = await world.ask(port, request);
  expect([status, headers.get('x-order')]).toEqual([413, ['own', 'outer']]);
});

it('finishes a response with the version of the filter that the request began with', async () => {
  const before = open.length;
  const answer = send('plain', '/endless-edit?read');
  await expect.poll(() => open.length).toBe(before + 1);
  await world.write('own.js', code.replace('***', 'new'));
  open[before]?.end('secret');
  expect([(await answer).body, (await send('plain', '/')).body.trim()]).toEqual(['data: 1\n\n***', '<p>new</p>']);
  await world.write('own.js', code);
});

describe('a function that fails', () => {
  it('gives 500, which the outer functions see', async () => {
    allowLoggedError('filter own: own.js:16: no');
    const { status, body, headers } = await send('two', '/rejected?reject');
    expect([status, body, headers.get('x-order')]).toEqual([500, '', ['outer']]);
    expect(JSON.stringify(await world.logged('/rejected'))).toContain('filter own: own.js:16: no');
  });

  it('gives 500 after the timeout of its filter', async () => {
    allowLoggedError('the function for `onResponse` has not finished within 0.02 s');
    expect(await send('short', '/?hang')).toMatchObject({ status: 500, body: '' });
  });

  it.each([
    ['plain', '/large-1?catch', []],
    ['plain', '/chunked-1?catch', []],
    ['plain', '/bomb?catch', []],
    ['plain', '/lz4?catch', []],
    ['plain', '/part.css?catch', ['Range: bytes=0-5']],
    ['late', '/large-2', []],
    ['late', '/chunked-2', []],
    ['late', '/chunked-3?jump', []],
  ])('gives 500 on %s for %s although the filter has caught the error', async (host, target, fields) => {
    expect(await send(host, target, ...fields)).toMatchObject({ status: 500, body: '' });
    const line = await world.logged(target.split('?')[0] ?? '');
    expect(line['http.response.status_code']).toBe(500);
    expect(JSON.stringify(line)).toContain('after a failed read, the filter must call `setBody` or `ctx.respond`');
  });

  it("gives 500 if it reads the body after the route's timeout", async () => {
    allowLoggedError('the response was not complete within its timeout');
    expect(await send('one', '/endless-late?slowRead')).toMatchObject({ status: 500, body: '' });
  });

  it('may replace the body or respond instead', async () => {
    expect(await send('plain', '/chunked?replace')).toMatchObject({ status: 200, body: 'too large' });
    expect(await send('plain', '/large?respond')).toMatchObject({ status: 502, body: 'sorry' });
  });

  it('leaves a body alone that `handle` could read but not decompress', async () => {
    expect((await send('late', '/bomb')).status).toBe(200);
  });

  it('gives 413 for a request body that was too large to read, unless the filter responds', async () => {
    const upload = (mode: string) => post(`/?${mode}`, tooLarge.toString()).replace('a.test', 'plain');
    expect((await world.ask(port, upload('upload'))).status).toBe(413);
    expect((await world.ask(port, upload('refuse'))).status).toBe(400);
  });

  it.each([
    ['late', 'upload'],
    ['plain', 'audit'],
  ])('passes the response on %s if only a log has missed a request body that was sent (%s)', async (host, mode) => {
    for (const body of ['a'.repeat(100_000), tooLarge.toString()])
      expect(await world.ask(port, post(`/?${mode}`, body).replace('a.test', host))).toMatchObject({ body: page });
  });

  it('gives 500 at once if it reads a request body that was sent and is too long to be kept', async () => {
    allowLoggedError('own.js:23');
    const upload = (body: string) => world.ask(port, post('/?sent', body).replace('a.test', 'plain'));
    expect([(await upload('hi')).body, (await upload('a'.repeat(100_000))).status]).toEqual(['hi', 500]);
  });
});

describe('a function that does not read', () => {
  it('lets events pass as they arrive', async () => {
    await using connection = new KeptConnection(port);
    connection.raw.send(get('/endless', 'plain'));
    await connection.raw.until(({ received }) => received.includes('data: 1'));
    expect(connection.raw.received).toContain('X-Order: own');
  });

  it("does not leave the client waiting if the route's timeout expires meanwhile", async () => {
    await using connection = new KeptConnection(gatewayPort);
    connection.raw.send(get('/endless-late/unread?slow', 'one'));
    expect(JSON.stringify(await world.logged('/endless-late/unread'))).toContain('UpstreamTimeout');
  });

  it('lets a WebSocket pass', async () => {
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`);
    await once(socket, 'open');
    socket.send('hello');
    expect(String((await once(socket, 'message'))[0])).toBe('hello');
    socket.close();
    await once(socket, 'close');
  });

  it('lets gRPC pass', async () => {
    const client = EchoClient.open(port);
    expect(await client.count(3)).toMatchObject({ code: 0, messages: ['1', '2', '3'] });
    client.close();
  });
});

it.each(['read', 'hang'])('ends the wait and the call to the server when the client leaves (%s)', async (mode) => {
  const before = open.length;
  const connection = new KeptConnection(port);
  connection.raw.send(get(`/endless-${mode}?${mode}`, 'plain'));
  await expect.poll(() => open.length).toBe(before + 1);
  const closed = once(open[before] as ServerResponse, 'close');
  await connection[Symbol.asyncDispose]();
  await closed;
  expect((await world.logged(`/endless-${mode}`))['http.response.status_code']).toBe(499);
});
