// The origin for suites that only test the gateway. It reads the request and responds at once.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { listen } from '#test/support/ports.ts';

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
  const port = await listen(server);
  return {
    port,
    async [Symbol.asyncDispose]() {
      server.close();
      server.closeAllConnections();
      await once(server, 'close');
    },
  };
}
