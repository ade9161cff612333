import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import zlib from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { hasEncoderFor, maxEncoderStreams } from '#proxy/toolkit/compression/compressed-body.ts';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

type Fields = Record<string, string>;

const page = Array.from({ length: 500 }, (_, i) => `<li>item ${i}</li>`).join('\n');
const decoders = { gzip: zlib.createGunzip, br: zlib.createBrotliDecompress, zstd: zlib.createZstdDecompress };
const codings = ['gzip', 'br', 'zstd'] as const;
const rest = new AsyncDisposableStack();
let world: World;
let port = 0;
let originPort = 0;
let respond: (response: ServerResponse) => void;

beforeAll(async () => {
  originPort = await reservePort();
  rest.use(createServer((_, response) => respond(response)).listen(originPort, '127.0.0.1'));
  port = await reservePort();
  const own = {
    encodings: ['gzip', 'br'],
    contentTypes: ['*/*'],
    excludedContentTypes: ['Text/HTML'],
    levels: { gzip: 9 },
  };
  const web = manifest(
    server('web', port, [
      { pathPrefix: '/own', backendPool: { servers: [{ url: `http://127.0.0.1:${originPort}` }], compression: own } },
      route('/forward', 'forward'),
      route('/', 'usual'),
    ]),
    pipeline('forward', [{ name: 'proxy', kind: 'SimpleHTTPProxy', allow: ['*:*'], compression: {} }]),
    proxying('usual', originPort, {}, { compression: { minLength: 100 } }),
  );
  world = rest.use(await startWorld({ manifests: { 'web.yaml': web } }));
});

afterAll(() => rest.disposeAsync());

function serve(fields: Fields = {}, status = 200, body = page): void {
  const length = status === 204 || status === 304 ? {} : { 'content-length': body.length };
  respond = (response) =>
    response.writeHead(status, { 'content-type': 'text/html', etag: '"a"', ...length, ...fields }).end(body);
}

function open(
  accepted: string | null,
  options: { path?: string; method?: string; headers?: Fields } = {},
): Promise<IncomingMessage> {
  const headers = { ...(accepted === null ? {} : { 'accept-encoding': accepted }), ...options.headers };
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, agent: false, ...options, headers }, resolve)
      .on('error', reject)
      .end();
  });
}

async function ask(...args: Parameters<typeof open>) {
  const response = await open(...args);
  const coding = codings.find((name) => name === response.headers['content-encoding']);
  const body = await buffer(coding === undefined ? response : response.pipe(decoders[coding]()));
  return { coding, headers: response.headers, text: body.toString() };
}

/** A response that the test writes itself. */
async function stream(accepted: string, type: string): Promise<[ServerResponse, IncomingMessage]> {
  const { promise, resolve } = Promise.withResolvers<ServerResponse>();
  respond = (response) => {
    response.writeHead(200, { 'content-type': type }).flushHeaders();
    resolve(response);
  };
  return Promise.all([promise, open(accepted)]);
}

describe('negotiation', () => {
  it.each([
    ['gzip, deflate, br, zstd', 'zstd'],
    ['gzip, deflate, br', 'br'],
    ['GZIP', 'gzip'],
    ['x-gzip', 'gzip'],
    ['br;q=0.5, gzip ; Q=0.8', 'gzip'],
    ['*', 'zstd'],
    ['zstd;q=0, *', 'br'],
    ['gzip, identity;q=0', 'gzip'],
    ['gzip;q=0.5, identity', undefined],
    ['gzip;q=0', undefined],
    ['gzip;q=high', undefined],
    ['*;q=0', undefined],
    ['identity;q=0', undefined],
    ['deflate', undefined],
    ['', undefined],
    [null, undefined],
  ])('answers Accept-Encoding %j with %s, and always with Vary', async (accepted, coding) => {
    serve();
    const etag = coding === undefined ? '"a"' : 'W/"a"';
    expect(await ask(accepted)).toMatchObject({ coding, text: page, headers: { vary: 'Accept-Encoding', etag } });
  });

  it.each([
    ['/', 'Application/JSON; charset=utf-8', 'br'],
    ['/', 'image/svg+xml', 'br'],
    ['/', 'image/png', undefined],
    ['/', 'application/grpc+json', undefined],
    ['/own', 'image/png', 'gzip'],
    ['/own', 'text/html; charset=utf-8', undefined],
  ])('follows the settings of %s for %s', async (path, type, coding) => {
    serve({ 'content-type': type });
    expect(await ask('br, gzip', { path })).toMatchObject({ coding, text: page });
  });
});

describe('a compressed response', () => {
  it('has no fields that describe the original bytes, and is counted', async () => {
    serve({ vary: 'Origin', 'accept-ranges': 'bytes', 'content-digest': 'sha-256=:YQ==:' });
    const { headers } = await ask('gzip');
    expect(headers.vary).toBe('Origin, Accept-Encoding');
    for (const name of ['content-length', 'accept-ranges', 'content-digest']) expect(headers).not.toHaveProperty(name);
    expect(await world.metrics()).toContainEqual(expect.stringMatching(/filter_events_total.*usual.*event="gzip"/));
  });

  it.each(['W/"a"', '"a"'])('is revalidated with the ETag %s that the client has', async (etag) => {
    serve({}, 304);
    expect(await ask('gzip', { headers: { 'if-none-match': etag } })).toMatchObject({
      coding: undefined,
      headers: { etag },
    });
  });

  it.each(codings)('arrives intact with %s if it has several megabytes', async (coding) => {
    serve({}, 200, page.repeat(400));
    expect(await ask(coding)).toMatchObject({ coding, text: page.repeat(400) });
  });

  it('is valid for the gzip program if it comes in many parts', async () => {
    serve({}, 200, page.repeat(50));
    const { status, stdout } = spawnSync('gzip', ['-d'], { input: await buffer(await open('gzip')) });
    expect([status, stdout.toString()]).toEqual([0, page.repeat(50)]);
  });

  it.each(codings)('is aborted when the server fails midway, with %s', async (coding) => {
    const [origin, response] = await stream(coding, 'text/plain');
    origin.write(page, () => origin.destroy());
    await expect(buffer(response)).rejects.toThrow('aborted');
  });
});

describe('compression', () => {
  it.each<[string, Fields, number, string]>([
    ['with no-transform', { 'cache-control': 'public, No-Transform' }, 200, page],
    ['if it is encoded already', { 'content-encoding': 'deflate' }, 200, page],
    ['if it is partial', { 'content-range': `bytes 0-${page.length - 1}/99999` }, 206, page],
    ['without content', {}, 204, ''],
    ['if it is empty', {}, 200, ''],
    ['below minLength', {}, 200, 'a'.repeat(99)],
  ])('skips a response %s', async (_, fields, status, text) => {
    serve(fields, status, text);
    expect(await ask('gzip')).toMatchObject({ coding: undefined, text, headers: { ...fields, etag: '"a"' } });
  });

  it('skips a response to HEAD', async () => {
    serve();
    const headers = { 'content-length': String(page.length), etag: '"a"' };
    expect(await ask('gzip', { method: 'HEAD' })).toMatchObject({ coding: undefined, headers });
  });
});

describe('streams', () => {
  it.each([
    ['text/event-stream', 'zstd, br, gzip', 'gzip'],
    ['application/x-ndjson', 'br', 'br'],
    ['application/x-ndjson', 'zstd', 'zstd'],
  ] as const)('deliver each %s message before the next is written, for %s', async (type, accepted, coding) => {
    const [origin, response] = await stream(accepted, type);
    const decoded = response.pipe(decoders[coding]()).setEncoding('utf8');
    for (const message of ['data: one\n\n', 'data: two\n\n', 'data: one\n\n']) {
      origin.write(message);
      expect(await once(decoded, 'data')).toEqual([message]);
    }
    origin.end();
    await once(decoded, 'end');
  });

  it('fall back to gzip while all other encoders are busy, and free their encoders when clients disconnect', async () => {
    const responses: IncomingMessage[] = [];
    for (let i = 0; i <= maxEncoderStreams; i++) responses.push((await stream('br, gzip', 'text/plain'))[1]);
    expect(responses.slice(-2).map(({ headers }) => headers['content-encoding'])).toEqual(['br', 'gzip']);
    for (const response of responses) response.socket.resetAndDestroy();
    await vi.waitFor(() => expect(hasEncoderFor('br')).toBe(true), 20_000);
  });
});

describe('SimpleHTTPProxy', () => {
  it.each(['zstd, br, gzip', null])('uses gzip for all content types with Accept-Encoding %j', async (accepted) => {
    serve({ 'content-type': 'application/octet-stream' });
    const host = `127.0.0.1:${originPort}`;
    expect(await ask(accepted, { path: `http://${host}/forward`, headers: { host } })).toMatchObject({
      coding: 'gzip',
      text: page,
    });
  });
});
