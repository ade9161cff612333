// The HTTP side that the stand-ins for Consul, Eureka and Nacos have in common.

import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { listen } from '#test/support/ports.ts';

export interface Call {
  readonly method: string;
  /** Still percent-encoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface Reply {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Text is sent as it is, and everything else as JSON. */
  readonly body?: unknown;
}

export interface JsonServer extends AsyncDisposable {
  readonly port: number;
  readonly calls: Call[];
  readonly server: Server;
}

export async function startJsonServer(answer: (call: Call) => Reply | Promise<Reply>): Promise<JsonServer> {
  const calls: Call[] = [];
  const server = createServer((request, response) => {
    const serve = async (): Promise<void> => {
      const [path = '', query] = (request.url ?? '').split('?');
      const { method = '', headers } = request;
      const call = { method, path, query: new URLSearchParams(query), headers, body: await text(request) };
      calls.push(call);
      const { status = 200, body = '', headers: extra } = await answer(call);
      const plain = typeof body === 'string';
      response.writeHead(status, { 'content-type': plain ? 'text/plain' : 'application/json', ...extra });
      response.end(plain ? body : JSON.stringify(body));
    };
    serve().catch(() => response.destroy());
  });
  await listen(server);
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : 0,
    calls,
    server,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
    },
  };
}
