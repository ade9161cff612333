// The server that the clients of rolling-clients.ts expect.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { WebSocketServer } from 'ws';

/** Echoes request targets, streamed bodies and WebSocket messages. */
export async function startRollingOrigin(address = '127.0.0.1'): Promise<AsyncDisposable & { readonly port: number }> {
  const http = createServer((request, response) => {
    if (request.url === '/mirror') {
      response.writeHead(200, { 'content-type': 'application/x-test' });
      response.flushHeaders();
      request.pipe(response);
    } else {
      response.end(request.url);
    }
  });
  const sockets = new WebSocketServer({ server: http });
  sockets.on('connection', (socket) => {
    socket.on('error', () => {});
    socket.on('message', (data, isBinary) => socket.send(data, { binary: isBinary }));
  });
  http.listen(0, address);
  await once(http, 'listening');
  return {
    port: (http.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets.clients) socket.terminate();
      http.closeAllConnections();
      http.close();
      await once(http, 'close');
    },
  };
}
