import { createHash, type Hash } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline as pipe } from 'node:stream/promises';
import { describe, expect, it } from 'vitest';
import { manifest, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

// Responses are streamed, so they may be of any size unless the object sets a limit.

const total = 24 * 1024 * 1024;
const pieceSize = 64 * 1024;

function* pieces(): Generator<Buffer> {
  for (let offset = 0; offset < total; offset += pieceSize) yield Buffer.alloc(pieceSize, offset / pieceSize);
}

const digest = hashOf(pieces()).digest('hex');

function hashOf(data: Iterable<Buffer>): Hash {
  const hash = createHash('sha256');
  for (const piece of data) hash.update(piece);
  return hash;
}

/** Serves HTTP/1.1 and HTTP/2 on separate ports. It sends Content-Length if the path contains `announced`. */
async function startOrigins(): Promise<AsyncDisposable & { readonly ports: readonly [number, number] }> {
  const http1Server = http.createServer((request, response) => {
    if (request.url?.includes('announced') === true) response.setHeader('content-length', total);
    void pipe(Readable.from(pieces()), response).catch(() => {});
  });
  const http2Server = http2.createServer();
  http2Server.on('stream', (stream: http2.ServerHttp2Stream, headers) => {
    const announced = headers[':path']?.includes('announced') === true;
    stream.respond({ ':status': 200, ...(announced ? { 'content-length': total } : {}) });
    void pipe(Readable.from(pieces()), stream).catch(() => {});
  });
  const servers = [http1Server, http2Server];
  for (const each of servers) {
    await listen(each);
  }
  const [first, second] = servers.map((each) => (each.address() as AddressInfo).port);
  return {
    ports: [first ?? 0, second ?? 0],
    async [Symbol.asyncDispose]() {
      const closed = servers.map((each) => once(each, 'close'));
      for (const each of servers) each.close();
      await Promise.all(closed);
    },
  };
}

interface Download {
  readonly status: number | undefined;
  readonly length: string | undefined;
  readonly digest: string;
}

async function overHttp1(port: number, path: string): Promise<Download> {
  const request = http.get({ host: '127.0.0.1', port, path, agent: false });
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  const hash = createHash('sha256');
  await pipe(response, hash);
  return { status: response.statusCode, length: response.headers['content-length'], digest: hash.digest('hex') };
}

async function overHttp2(port: number, path: string): Promise<Download> {
  const session = http2.connect(`http://127.0.0.1:${port}`);
  try {
    const stream = session.request({ ':path': path });
    const [headers] = (await once(stream, 'response')) as [http2.IncomingHttpHeaders & { ':status'?: number }];
    const hash = createHash('sha256');
    await pipe(stream, hash);
    return { status: headers[':status'], length: headers['content-length'], digest: hash.digest('hex') };
  } finally {
    session.close();
  }
}

describe('a 24 MiB download', () => {
  it('arrives intact over HTTP/1.1 and HTTP/2, with or without Content-Length', async () => {
    await using origins = await startOrigins();
    const port = await reservePort();
    const [http1Port, http2Port] = origins.ports;
    const pools = [{ servers: [{ url: `h2c://127.0.0.1:${http2Port}` }] }];
    await using _world = await startWorld({
      manifests: {
        'web.yaml': manifest(
          server('web', port, [route('/1', 'one'), route('/2', 'two')]),
          proxying('one', http1Port),
          pipeline('two', [{ name: 'proxy', kind: 'Proxy', pools }]),
        ),
      },
    });
    for (const length of [String(total), undefined]) {
      const name = length === undefined ? 'open' : 'announced';
      expect(await overHttp1(port, `/1/${name}`)).toEqual({ status: 200, length, digest });
      expect(await overHttp2(port, `/2/${name}`)).toEqual({ status: 200, length, digest });
    }
  });

  it('is refused when the pool or the filter sets a lower limit', async () => {
    await using origins = await startOrigins();
    const port = await reservePort();
    const [origin] = origins.ports;
    const bound = { serverMaxBodySize: 4 * 1024 * 1024 };
    await using world = await startWorld({
      manifests: {
        'web.yaml': manifest(
          server('web', port, [route('/pool', 'pool'), route('/filter', 'filter')]),
          proxying('pool', origin, bound),
          proxying('filter', origin, {}, bound),
        ),
      },
    });
    for (const path of ['/pool/announced', '/filter/announced']) {
      expect((await overHttp1(port, path)).status).toBe(500);
      expect(await world.logged(path)).toMatchObject({ 'error.type': 'UpstreamTooLarge' });
    }
  });
});
