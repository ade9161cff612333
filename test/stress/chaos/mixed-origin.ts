// The backend of the mixed run, once over HTTP/1.1 and once over cleartext HTTP/2, with the same responses. Each
// response depends only on the request:
//
//   GET /k/<n>           the text of `expectedBody(n)`
//   POST /echo           the body, as it arrives; gRPC calls get the same, with `grpc-status` in the trailers
//   GET /big/<bytes>     the pattern, as fast as it is read
//   POST /sum[/slow]     `<bytes>` when the body was the pattern; `slow` reads it in small chunks
//   GET /events          an event every 100 ms until the client leaves
//   /hold/<id>           a response head and nothing more, until the client leaves, which `Leavers` records
//   /hostile             holds in the same way, and is counted
//   WebSocket            echoes its messages

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocketServer } from 'ws';
import { expectedBody } from './origin.ts';
import { isPattern, largestPiece, patternAt } from './pattern.ts';

/** Node's HTTP/1.1 and HTTP/2 servers have equivalent requests and responses with different types. */
type Request = IncomingMessage;
type Response = ServerResponse;

export const eventPauseMs = 100;

/** The IDs of requests whose clients have disconnected, across all backends. */
export class Leavers {
  private readonly known = new Map<string, PromiseWithResolvers<number>>();

  left(id: string): void {
    this.of(id).resolve(performance.now());
  }

  /** Resolves with the time at which the disconnect was seen. */
  async seen(id: string): Promise<number> {
    const at = await this.of(id).promise;
    this.known.delete(id);
    return at;
  }

  private of(id: string): PromiseWithResolvers<number> {
    const known = this.known.get(id) ?? Promise.withResolvers<number>();
    this.known.set(id, known);
    return known;
  }
}

export class MixedOrigin implements AsyncDisposable {
  /** The number of requests so far, without WebSockets. */
  requests = 0;
  inProgress = 0;
  /** The number of requests for /hostile so far. */
  hostile = 0;
  /** Responses that wait for their client to leave. */
  open = 0;
  /** Requests that arrive while this is set never get a response. */
  hangs = false;
  private readonly sockets = new Set<Socket>();
  private readonly http1: Server;
  private readonly http2: Server;
  private readonly leavers: Leavers;
  private readonly webSockets: WebSocketServer;

  private constructor(leavers: Leavers) {
    this.leavers = leavers;
    const http1 = createServer({ keepAliveTimeout: 600_000, requestTimeout: 0 }, (request, response) =>
      this.answer(request, response),
    );
    const http2 = createHttp2Server((request, response) =>
      this.answer(request as unknown as Request, response as unknown as Response),
    );
    http2.on('session', (session) => session.on('error', () => session.destroy()));
    [this.http1, this.http2] = [http1, http2];
    this.webSockets = new WebSocketServer({ server: http1 });
    this.webSockets.on('connection', (client) => {
      client.on('error', () => client.terminate());
      client.on('message', (message, isBinary) => client.send(message, { binary: isBinary }));
    });
    for (const server of [this.http1, this.http2]) {
      server.on('connection', (socket: Socket) => {
        this.sockets.add(socket);
        socket.on('close', () => this.sockets.delete(socket));
      });
    }
  }

  /** `ports` are those of HTTP/1.1 and of HTTP/2. */
  static async start(leavers: Leavers, address = '127.0.0.1', ports = [0, 0]): Promise<MixedOrigin> {
    const origin = new MixedOrigin(leavers);
    for (const [index, server] of [origin.http1, origin.http2].entries()) {
      await new Promise<void>((resolve) => server.listen(ports[index], address, 1024, resolve));
    }
    return origin;
  }

  get http1Port(): number {
    return portOf(this.http1);
  }

  get http2Port(): number {
    return portOf(this.http2);
  }

  /** Closes the gateway's keep-alive connections. */
  closeConnections(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.closeConnections();
    this.webSockets.close();
    for (const server of [this.http1, this.http2]) await new Promise((resolve) => server.close(resolve));
  }

  private answer(request: Request, response: Response): void {
    request.on('error', () => {});
    response.on('error', () => {});
    this.requests++;
    this.inProgress++;
    response.on('close', () => this.inProgress--);
    if (this.hangs) return;
    const [, verb = '', value = '', more = ''] = (request.url ?? '').split('/');
    if (verb === 'k') {
      request.resume();
      response.end(expectedBody(Number(value)));
    } else if (verb === 'echo' || verb.startsWith('grpc')) {
      echo(request, response, value === 'hold' ? () => this.hold(more, request, response) : null);
    } else if (verb === 'big') {
      void big(response, Number(value));
    } else if (verb === 'sum') {
      void sum(request, response, value === 'slow');
    } else if (verb === 'events') {
      this.events(response);
    } else if (verb === 'hold' || verb === 'hostile') {
      if (verb === 'hostile') this.hostile++;
      request.resume();
      this.hold(value, request, response);
      response.writeHead(200, { 'content-type': 'text/plain' });
      response.write('held');
    } else {
      request.resume();
      response.writeHead(404).end();
    }
  }

  private hold(id: string, request: Request, response: Response): void {
    this.open++;
    response.on('close', () => {
      this.open--;
      if (id !== '') this.leavers.left(id);
      request.destroy();
    });
  }

  private events(response: Response): void {
    this.open++;
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    let n = 0;
    const timer = setInterval(() => response.write(`id: ${n}\ndata: ${expectedBody(n++ % 50)}\n`), eventPauseMs);
    response.on('close', () => {
      clearInterval(timer);
      this.open--;
    });
  }
}

function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

function echo(request: Request, response: Response, hold: (() => void) | null): void {
  const type = request.headers['content-type'] ?? 'application/octet-stream';
  const grpc = type.startsWith('application/grpc');
  response.writeHead(200, {
    'content-type': type,
    ...(grpc && request.httpVersion === '1.1' ? { trailer: 'grpc-status' } : {}),
  });
  response.flushHeaders();
  hold?.();
  request.on('data', (chunk: Buffer) => {
    if (!response.write(chunk)) {
      request.pause();
      response.once('drain', () => request.resume());
    }
  });
  request.on('end', () => {
    if (hold !== null) return;
    if (grpc) response.addTrailers({ 'grpc-status': '0', 'grpc-message': 'done' });
    response.end();
  });
}

async function big(response: Response, bytes: number): Promise<void> {
  response.writeHead(200, { 'content-length': String(bytes) });
  const closed = new Promise<void>((resolve) => response.on('close', resolve));
  let over = false;
  void closed.then(() => (over = true));
  for (let at = 0; at < bytes && !over;) {
    const piece = patternAt(at, Math.min(64 * 1024, bytes - at, largestPiece));
    at += piece.length;
    if (!response.write(piece)) await Promise.race([closed, new Promise((resolve) => response.once('drain', resolve))]);
  }
  if (!over) response.end();
}

async function sum(request: Request, response: Response, slowly: boolean): Promise<void> {
  let at = 0;
  let right = true;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      right &&= isPattern(chunk, at);
      at += chunk.length;
      if (slowly) await sleep(5);
    }
  } catch {
    return; // the client has left
  }
  response.end(right ? String(at) : 'the body differs');
}
