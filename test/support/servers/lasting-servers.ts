// The servers for clients/lasting-clients.ts. None of them listens yet.

import { createServer as createHttp, type Server } from 'node:http';
import { createServer as createHttp2, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer, type Server as TcpServer } from 'node:net';
import { WebSocketServer } from 'ws';

export function tcpEcho(): TcpServer {
  return createServer((socket) => socket.on('error', () => {}).pipe(socket));
}

/** Echoes WebSocket messages, and answers other requests with endless server-sent events. */
export function webEcho(): Server {
  const server = createHttp((_, response) => {
    response.setHeader('content-type', 'text/event-stream');
    const timer = setInterval(() => response.write('data: tick\n\n'), 50);
    response.on('close', () => clearInterval(timer));
  });
  new WebSocketServer({ server }).on('connection', (peer) =>
    peer.on('error', () => {}).on('message', (message) => peer.send(message)),
  );
  return server;
}

/** Echoes the messages of a gRPC call. A call to a path that ends with `/Collect` gets no response. */
export function grpcStreamEcho(): Http2Server {
  return createHttp2().on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {});
    if (headers[':path']?.endsWith('/Collect') === true) return void stream.resume();
    stream.respond({ 'content-type': 'application/grpc' });
    stream.pipe(stream);
  });
}
