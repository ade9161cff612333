// The origin for suites that only test the gateway. It reads the request and responds at once.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface PlainOrigin extends AsyncDisposable {
  readonly port: number;
}

export async function startOrigin(body: string, headers: Readonly<Record<string, string>> = {}): Promise<PlainOrigin> {
  const server = createServer((request, response) => {
    request.on('error', () => response.destroy());
    request.resume().on('end', () => {
      response.writeHead(200, headers);
      response.end(body);
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.close();
      server.closeAllConnections();
      await once(server, 'close');
    },
  };
}
