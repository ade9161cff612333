// Modules that the Rust and the Go SDK of proxy-wasm have built run unchanged.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { checkModule } from '#proxy/filters/wasm-host/abi.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { reservePort, listen } from '#test/support/ports.ts';

const built = execFileSync(join(import.meta.dirname, 'plugins/build.sh'), { encoding: 'utf8' }).trim();
const moduleOf = (name: string) => readFileSync(join(built, `${name}.wasm`));

const jsonOf = async (response: Response) => JSON.parse(await response.text());

let verdictMs = 0;
let served = 0;
let endEvents = () => {};
const origin = createServer((request, response) => {
  const { url, headers } = request;
  if (url === '/check') return void setTimeout(() => response.end('fine'), verdictMs);
  if (url === '/events') {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('one');
    return void (endEvents = () => response.end('two'));
  }
  if (url === '/trailers') {
    response.write('a');
    response.addTrailers({ 'x-sum': '97' });
    return void response.end();
  }
  if (url === '/page') {
    served++;
    return void response.setHeader('cache-control', 'public, max-age=60').setHeader('etag', '"1"').end('page');
  }
  void text(request)
    .catch(() => '')
    .then((body) => response.end(url === '/echo' ? body : JSON.stringify({ url, headers, body })));
});
new WebSocketServer({ server: origin }).on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
beforeAll(async () => {
  await listen(origin);
});
afterAll(() => origin.close().closeAllConnections());

it('names an import that the gateway lacks', () => {
  expect(() => checkModule(moduleOf('rust-redis'))).toThrow(
    'the module imports "env.proxy_redis_init", which the gateway lacks',
  );
});

describe.each(['rust', 'go'])('a module in %s', (language) => {
  let world: World;
  let port = 0;
  const site = (more = {}, listenPort = port) => {
    const servers = [{ url: `http://127.0.0.1:${(origin.address() as AddressInfo).port}` }];
    const plugin = {
      name: 'plugin',
      kind: 'WasmHost',
      code: 'a.wasm',
      parameters: { a: 'b' },
      pools: [{ name: 'auth', servers }],
      ...more,
    };
    const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers }], serverMaxBodySize: -1 };
    const login = { name: 'login', kind: 'Validator', headers: { 'x-key': { values: ['open'] } } };
    const cached = {
      ...proxy,
      pools: [{ servers, memoryCache: { expiration: '1m', maxEntryBytes: 999, codes: [200], methods: ['GET'] } }],
    };
    return manifest(
      server('web', listenPort, [route('/shop', 'cached', { rewriteTarget: '/' }), route('/', 'line')], {
        clientMaxBodySize: -1,
      }),
      pipeline('line', [plugin, proxy]),
      pipeline('cached', [plugin, login, cached]),
    );
  };
  const send = (
    task: string,
    path = '/',
    { headers, ...init }: Omit<RequestInit, 'headers'> & { headers?: Record<string, string> } = {},
  ) => fetch(`http://127.0.0.1:${port}${path}`, { headers: { 'x-do': task, ...headers }, ...init });
  const outcome = async (pending: Promise<Response>) => `${(await pending).status} ${await (await pending).text()}`;
  const inPieces = (...pieces: string[]) => ({
    method: 'POST',
    duplex: 'half' as const,
    body: ReadableStream.from(
      (async function* () {
        for (const piece of pieces)
          yield await new Promise<Buffer>((resolve) => setTimeout(resolve, 30, Buffer.from(piece)));
      })(),
    ),
  });

  beforeAll(async () => {
    port = await reservePort();
    world = await startWorld({
      manifests: { 'web.yaml': site(), 'a.wasm': moduleOf(`${language}-everything`) },
      threads: 1,
    });
  });
  afterAll(() => world[Symbol.asyncDispose]());

  it('reads and changes headers, and reads its configuration and properties', async () => {
    const response = await send('move', '/a?b');
    expect(response.headers.get('x-status')).toBe('200');
    const { url, headers } = await jsonOf(response);
    expect(url).toBe('/moved?a=1');
    expect(headers).toMatchObject({ 'x-configuration': '{"a":"b"}', 'x-path': '/a' });
    expect(headers['x-names']).toMatch(/^:authority :path :method :scheme .*x-do/);
  });

  it('responds itself, to the head or the body of a request, or instead of the server', async () => {
    expect((await send('deny')).headers.get('x-why')).toBe('policy');
    expect(await outcome(send('deny', '/', { method: 'POST', body: 'x'.repeat(99_999) }))).toBe('403 denied');
    expect(await outcome(send('upper', '/', inPieces('a ', 'sec', 'ret')))).toBe('422 found a secret');
    expect(await outcome(send('scan', '/', inPieces('sent on', 'secret', 'more')))).toBe('422 found a secret');
    expect(await outcome(send('hide'))).toBe('404 hidden');
  });

  it('changes bodies, buffered or as they stream', async () => {
    const { headers, body } = await jsonOf(await send('upper', '/', inPieces('a', 'b')));
    expect([headers['content-length'], body]).toEqual(['3', 'AB!']);
    const large = 'x'.repeat(1_000_000);
    expect(await outcome(send('wrap', '/echo', { method: 'POST', body: large }))).toBe(`200 [${large}]`);
    const events = ((await send('chunks', '/events')).body as ReadableStream)
      .pipeThrough(new TextDecoderStream())
      .getReader();
    expect((await events.read()).value).toBe('[one]');
    endEvents();
    expect((await events.read()).value).toBe('[two]');
  });

  it('streams a body of any size, but buffers only 4 MiB', async () => {
    const body = 'x'.repeat(20_000_000);
    expect((await (await send('', '/echo', { method: 'POST', body })).text()).length).toBe(body.length);
    expect((await send('upper', '/', { method: 'POST', body: body.slice(0, 4_200_000) })).status).toBe(413);
  });

  it("answers 503 if a buffered body exceeds the client's share of memory", async () => {
    const tightPort = await reservePort();
    await using tight = await startWorld({
      manifests: { 'web.yaml': site({}, tightPort), 'a.wasm': moduleOf(`${language}-everything`) },
      threads: 1,
      flags: { 'memory-budget': '3', 'memory-share': '1' },
    });
    const post = async (task: string, size: number) => {
      const init = { method: 'POST', headers: { 'x-do': task }, body: 'x'.repeat(size) };
      return (await fetch(`http://127.0.0.1:${tightPort}/echo`, init)).status;
    };
    expect(await post('upper', 3_000_000)).toBe(503);
    await expect.poll(() => post('upper', 100)).toBe(200);
    expect((await tight.metrics()).filter((line) => /event="errors"} [^0]/.test(line))).toEqual([]);
  });

  it('changes the size of a streamed body after it has set another length', async () => {
    const body = 'x'.repeat(1_000_000);
    expect(await outcome(send('longer', '/echo', { method: 'POST', body }))).toBe(`200 ${body}!`);
  });

  it('sees its own response, and trailers, when it logs a request', async () => {
    await outcome(send('log', '/trailers'));
    await expect.poll(() => outcome(send('recall'))).toBe('200 200/97');
    await outcome(send('deny'));
    await expect.poll(() => outcome(send('recall'))).toBe('200 403/');
  });

  it('changes trailers', async () => {
    const request = httpRequest({ host: '127.0.0.1', port, path: '/trailers', headers: { te: 'trailers' } }).end();
    const [response] = await once(request, 'response');
    expect([await text(response), response.trailers]).toEqual(['a', { 'x-sum': '97', 'x-copy': '97' }]);
  });

  it('gets the end of a buffered body that has trailers', async () => {
    const request = httpRequest({ host: '127.0.0.1', port, method: 'POST', headers: { 'x-do': 'upper' } });
    request.write('secret');
    request.addTrailers({ 'x-sum': '1' });
    const [response] = await once(request.end(), 'response');
    expect(await text(response)).toBe('found a secret');
    for (const task of ['wrap', 'chunks']) expect(await outcome(send(task, '/trailers'))).toBe('200 [a]');
  });

  it('holds a request or a response while it calls a pool', async () => {
    const seen = await jsonOf(await send('ask', '/', { method: 'POST', body: 'kept' }));
    expect([seen.headers['x-verdict'], seen.body]).toEqual(['fine', 'kept']);
    const late = await send('ask-later', '/echo', { method: 'POST', body: 'kept' });
    expect([late.headers.get('x-verdict'), await late.text()]).toEqual(['fine', 'kept']);
    verdictMs = 5000;
    for (const task of ['ask', 'ask-later']) {
      await expect(send(task, '/', { signal: AbortSignal.timeout(100) })).rejects.toThrow('timeout');
      expect(await outcome(send(task))).toBe('503 no verdict');
    }
    verdictMs = 0;
  });

  it('works with a rewrite, a login, the cache and a WebSocket', async () => {
    const before = served;
    const page = (task: string, key = 'open') => send(task, '/shoppage', { headers: { 'x-key': key } });
    expect((await page('wrap')).headers.get('etag')).toBe('W/"1"');
    expect([await outcome(page('wrap')), await outcome(page(''))]).toEqual(['200 [page]', '200 page']);
    expect(served - before).toBe(1);
    expect((await page('', 'wrong')).headers.get('x-status')).toBe('400');
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { headers: { 'x-do': 'ask-later' } });
    await once(socket, 'open');
    socket.send('hello');
    expect(String((await once(socket, 'message'))[0])).toBe('hello');
    socket.terminate();
  });

  it('has shared data, metrics, a timer and a log', async () => {
    await send('count');
    const second = await send('count');
    expect([await second.text(), second.headers.get('x-stale')]).toEqual(['++', 'true']);
    await (await send('log')).text();
    await vi.waitFor(async () => {
      const lines = (await world.metrics()).filter((line) => line.includes('default/line'));
      expect(lines).toContainEqual(expect.stringMatching(/^easegress_filter_gauge.*name="ticked"} 7$/));
      const valueOf = (event: string) =>
        Number(
          lines
            .find((line) => line.includes(`event="${event}"`))
            ?.split(' ')
            .at(-1),
        );
      expect(valueOf('requests')).toBe(2 * valueOf('runs'));
    });
  });

  it('fails closed, and starts again', async () => {
    // Rust's SDK logs the message of a panic.
    allowLoggedError('on purpose');
    verdictMs = 300;
    const bystander = send('ask');
    expect((await send('inject')).status).toBe(500);
    expect((await bystander).status).toBe(200);
    for (const task of ['panic', 'loop']) {
      expect((await send(task)).status).toBe(500);
      await vi.waitFor(async () => expect((await send('')).status).toBe(200), 20_000);
    }
  });

  it('keeps serving if it rejects a new configuration', async () => {
    await world.write('web.yaml', site({ configuration: 'wrong' }));
    expect(JSON.stringify(world.status('Pipeline line'))).toContain('it rejects its configuration');
    expect((await send('')).status).toBe(200);
  });
});
