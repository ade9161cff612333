// A backend like the test images of Knative's conformance suite, at a Pod-like address (pod-server.ts). It speaks
// HTTP/1.1 and WebSocket on port 8012, and HTTP/2 and gRPC on port 8013, as Knative's queue-proxy does.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocketServer } from 'ws';

/** The body of a response: what the Pod has received. */
export interface Seen {
  readonly pod: string;
  readonly version: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
}

let next = 1;

export class KnativePod implements AsyncDisposable {
  readonly name: string;
  readonly address = `10.77.${200 + Number(process.env['VITEST_POOL_ID'] ?? '0')}.${next++}`;
  private readonly http1 = createServer((request, response) => void this.answer(request, response));
  private readonly http2 = createHttp2Server((request, response) => this.answerHttp2(request, response));
  private readonly sockets = new Set<Socket>();
  private failed = false;

  private constructor(name: string) {
    this.name = name;
    new WebSocketServer({ server: this.http1 }).on('connection', (socket) => {
      socket.on('message', (message: Buffer) => socket.send(`${message.toString()} ${name}`));
      socket.on('error', () => {});
    });
  }

  static async start(name: string): Promise<KnativePod> {
    const pod = new KnativePod(name);
    for (const [index, server] of [pod.http1, pod.http2].entries()) {
      server.on('connection', (socket: Socket) => pod.sockets.add(socket));
      await once(server.listen(8012 + index, pod.address), 'listening');
    }
    return pod;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await Promise.all([this.http1, this.http2].map((server) => new Promise((resolve) => server.close(resolve))));
  }

  /** `/retry` fails once. `?head=MS` delays the head and `?body=MS` the body. */
  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://pod');
    const { 'k-network-probe': probe, 'k-network-hash': hash = '' } = request.headers;
    if (probe === 'probe') response.setHeader('K-Network-Hash', hash);
    if (pathname === '/retry' && !this.failed) response.statusCode = 503;
    this.failed ||= pathname === '/retry';
    if (searchParams.has('head')) await sleep(Number(searchParams.get('head')));
    if (searchParams.has('body')) {
      response.flushHeaders();
      await sleep(Number(searchParams.get('body')));
    }
    response.end(this.seen(request));
  }

  /** A gRPC stream gets its own messages back. */
  private answerHttp2(request: Http2ServerRequest, response: Http2ServerResponse): void {
    if (request.headers['content-type'] !== 'application/grpc') return void response.end(this.seen(request));
    response.writeHead(200, { 'content-type': 'application/grpc', 'x-pod': this.name });
    response.addTrailers({ 'grpc-status': '0' });
    request.on('data', (chunk: Buffer) => response.write(chunk)).on('end', () => response.end());
  }

  private seen({ httpVersion, headers }: IncomingMessage | Http2ServerRequest): string {
    return JSON.stringify({ pod: this.name, version: httpVersion, headers });
  }
}
