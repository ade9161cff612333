// The server that the clients of rolling-clients.ts expect.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { WebSocketServer } from 'ws';
import { listen } from '#test/support/ports.ts';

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
  const port = await listen(http, address);
  return {
    port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets.clients) socket.terminate();
      http.closeAllConnections();
      http.close();
      await once(http, 'close');
    },
  };
}
