// The servers of the filters' contract suite. The origin behaves as the path `/SCENE/ID` says, and reports each request to
// the test. The companion is whatever else a filter talks to: mirror, authentication server, provider and remote filter.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { standInProvider } from '#test/support/servers/stand-in-provider.ts';
import { listen } from '#test/support/ports.ts';

export const page = `<a href="/help">Help</a> ${'internal text, '.repeat(8)}`;
export const modified = 'Wed, 01 Jan 2025 00:00:00 GMT';
export const firstEvent = 'data: 1\n\n';
export const lastEvent = 'data: 2\n\n';

/** A request at the origin. */
interface Visit {
  readonly closed: Promise<unknown>;
  /** Sends the last event of a stream. */
  readonly finish: () => void;
}

export class Servers implements Disposable {
  readonly ports = { http1: 0, http2: 0, companion: 0 };
  private readonly visits = new Map<string, PromiseWithResolvers<Visit>>();
  private readonly stack = new DisposableStack();
  private readonly provider = new Map(standInProvider());

  async start(): Promise<this> {
    const http1 = createServer((request, response) => this.serve(request, response));
    http1.on('upgrade', (_, socket) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
      socket.once('data', () => socket.write('\x81\x02ho', 'latin1'));
    });
    this.ports.http1 = await this.listen(http1);
    this.ports.http2 = await this.listen(createHttp2((request, response) => this.serve(request, response)));
    this.ports.companion = await this.listen(
      createServer((request, response) => void this.assist(request, response).catch(() => response.destroy())),
    );
    return this;
  }

  /** Resolves when the origin has the request for that path. */
  visit(path: string): Promise<Visit> {
    return this.visitOf(path).promise;
  }

  [Symbol.dispose](): void {
    this.stack.dispose();
  }

  private visitOf(path: string): PromiseWithResolvers<Visit> {
    const visit = this.visits.get(path) ?? Promise.withResolvers<Visit>();
    this.visits.set(path, visit);
    return visit;
  }

  private async listen(server: Server): Promise<number> {
    server.on('connection', (socket: Socket) => {
      socket.on('error', () => {});
      this.stack.defer(() => socket.destroy());
    });
    const port = await listen(server);
    this.stack.defer(() => server.close());
    return port;
  }

  private serve(request: IncomingMessage | Http2ServerRequest, reply: ServerResponse | Http2ServerResponse): void {
    // Both types have the same methods, but their overloads cannot be called on a union.
    const response = reply as ServerResponse;
    const path = request.url ?? '';
    const closed = new Promise((resolve) => response.on('close', resolve));
    this.visitOf(path).resolve({ closed, finish: () => response.end(lastEvent) });
    request.on('error', () => {});
    const scene = path.split('/')[1];
    if (scene === 'grpc') {
      response.writeHead(200, { 'content-type': 'application/grpc' }).addTrailers({ 'grpc-status': '0' });
      request.pipe(response);
      return;
    }
    request.resume();
    if (scene === 'empty') response.writeHead(204).end();
    else if (scene === 'upload') response.writeHead(413, { 'content-type': 'text/plain' }).end('too large');
    else if (scene === 'events') response.writeHead(200, { 'content-type': 'text/event-stream' }).write(firstEvent);
    else if (scene !== 'silent') servePage(request.headers, response, scene === 'packed');
  }

  private async assist(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '', 'http://companion');
    const body = await text(request);
    const headers = new Headers({ host: request.headers.host ?? '' });
    const provided = this.provider.get(url.pathname)?.({ url, body, headers });
    if (provided !== undefined) {
      response.writeHead(provided.status ?? 200, {
        'content-type': 'application/json',
        location: provided.location ?? '',
      });
      response.end(JSON.stringify(provided.body));
    } else if (url.pathname === '/remote-request') {
      response.end(JSON.stringify({ ...(JSON.parse(body) as object), response: null }));
    } else {
      response.end(url.pathname === '/remote-response' ? body : '');
    }
  }
}

/** Supports validators and ranges, like a file server. `packed` compresses the page, whatever the client accepts. */
function servePage(asked: IncomingMessage['headers'], response: ServerResponse, packed: boolean): void {
  const validators = { etag: '"v1"', 'last-modified': modified, 'cache-control': 'public, max-age=600' };
  if (asked['if-none-match']?.includes('"v1"') ?? asked['if-modified-since'] === modified) {
    response.writeHead(304, validators).end();
    return;
  }
  const whole = packed ? gzipSync(page) : Buffer.from(page);
  const from = /^bytes=(\d+)-$/.exec(asked.range ?? '')?.[1];
  const body = whole.subarray(Number(from ?? 0));
  response.writeHead(from === undefined ? 200 : 206, {
    ...validators,
    'content-type': 'text/html',
    'content-length': body.length,
    'accept-ranges': 'bytes',
    ...(packed && { 'content-encoding': 'gzip' }),
    ...(from !== undefined && { 'content-range': `bytes ${from}-${whole.length - 1}/${whole.length}` }),
  });
  response.end(body);
}
