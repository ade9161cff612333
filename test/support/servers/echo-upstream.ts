// A small upstream for `npm start`, samples and tests. It describes each request as JSON: server name, method, URL,
// headers, body size, and the body if it is short. It speaks HTTP/1.1 and cleartext HTTP/2. Clients that accept an
// event stream get three events, half a second apart. WebSocket and gRPC messages are echoed.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { createServer as createTcp, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocketServer } from 'ws';

export interface EchoUpstream extends AsyncDisposable {
  readonly port: number;
}

const events = 3;
const eventGapMs = 500;

/** Resolves when it listens; rejects with EADDRINUSE when the port is taken. */
export async function startEchoUpstream(name: string, port = 0): Promise<EchoUpstream> {
  const server = createServer((request, response) => {
    if (request.headers.accept === 'text/event-stream') {
      request.resume().on('error', () => response.destroy());
      void sendEvents(name, request, response);
    } else {
      answer(name, request, response);
    }
  });
  const http2 = createHttp2((request, response) => {
    if (request.headers['content-type']?.startsWith('application/grpc') === true) echoCall(name, request, response);
    else answer(name, request, response);
  });
  const front = createTcp((socket) =>
    sniff(socket, (isHttp2) => (isHttp2 ? http2 : server).emit('connection', socket)),
  );
  const sockets = new WebSocketServer({ server });
  sockets.on('error', () => {}); // the server's own
  sockets.on('connection', (socket) => {
    socket.on('error', () => {});
    socket.on('message', (message, isBinary) => socket.send(message, { binary: isBinary }));
  });
  const open = new Set<Socket>();
  front.on('connection', (socket: Socket) => {
    open.add(socket);
    socket.on('close', () => open.delete(socket));
  });
  front.listen(port, '127.0.0.1');
  await once(front, 'listening');
  return {
    port: (front.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets.clients) socket.terminate();
      front.close();
      for (const socket of open) socket.destroy();
      await once(front, 'close');
    },
  };
}

/** Detects whether a connection begins with the HTTP/2 preface. */
function sniff(socket: Socket, decided: (isHttp2: boolean) => void): void {
  socket.on('error', () => {});
  socket.once('data', (first: Buffer) => {
    socket.pause();
    decided(first.toString('latin1').startsWith('PRI * HTTP/2'));
    socket.unshift(first);
    socket.resume();
  });
}

type Asked = IncomingMessage | Http2ServerRequest;
type Answering = ServerResponse | Http2ServerResponse;

/** A longer body is only counted. */
const shownBytes = 1024;

function answer(name: string, request: Asked, response: Answering): void {
  let bodyBytes = 0;
  let body = '';
  request.on('data', (chunk: Buffer) => {
    bodyBytes += chunk.length;
    if (bodyBytes <= shownBytes) body += chunk.toString();
  });
  request.on('error', () => response.destroy());
  request.on('end', () => {
    const { method = '', url = '', headers, httpVersion } = request;
    const echo = {
      server: name,
      method,
      url,
      httpVersion,
      headers,
      bodyBytes,
      ...(bodyBytes > 0 && bodyBytes <= shownBytes && { body }),
    };
    response.statusCode = 200;
    response.setHeader('content-type', 'application/json');
    response.setHeader('x-server', name);
    const text = `${JSON.stringify(echo, null, 2)}\n`;
    response.setHeader('content-length', Buffer.byteLength(text));
    response.end(text);
  });
}

function echoCall(name: string, call: Http2ServerRequest, answering: Http2ServerResponse): void {
  call.on('error', () => answering.stream.destroy());
  answering.writeHead(200, { 'content-type': 'application/grpc', 'x-server': name });
  answering.addTrailers({ 'grpc-status': '0' });
  call.pipe(answering);
}

/** Event IDs continue from the last one that the client saw. */
async function sendEvents(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const last = Number(request.headers['last-event-id'] ?? 0);
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-cache' });
  for (let n = 1; n <= events && !response.destroyed; n++) {
    response.write(`id: ${last + n}\ndata: ${JSON.stringify({ server: name, url: request.url })}\n\n`);
    await sleep(eventGapMs);
  }
  response.end();
}
