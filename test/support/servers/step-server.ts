// A server for the tests of workflows. The first segment of a path says what the server does:
//
//   /status/404    responds with that status            /text/TEXT     responds with that text
//   /hold/NAME     waits until the test responds        /flaky/NAME    fails the first request with 503
//   /bytes/N       a JSON string of N characters        anything else  describes the request as JSON

import { EventEmitter, once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { listen } from '../ports.ts';

export interface SeenCall {
  /** The method and the target. */
  readonly line: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly response: ServerResponse;
}

export async function startStepServer() {
  const calls: SeenCall[] = [];
  const arrivals = new EventEmitter();
  const server = createServer((request, response) => {
    const { method, url = '', headers } = request;
    const line = `${method} ${url}`;
    const [, action, argument = ''] = url.replace(/\?.*/, '').split('/');
    const respond = (body: string): void => {
      const isFirst = !calls.some((call) => call.line === line);
      calls.push({ line, headers, body, response });
      arrivals.emit('call');
      response.setHeader('Content-Type', 'application/json').setHeader('Cache-Control', 'public, max-age=600');
      if (action === 'status') response.writeHead(Number(argument), { 'Retry-After': 7 }).end('{"from":"server"}');
      else if (action === 'flaky' && isFirst) response.writeHead(503).end();
      else if (action === 'text') response.end(decodeURIComponent(argument));
      else if (action === 'bytes') response.end(JSON.stringify('x'.repeat(Number(argument))));
      else if (action !== 'hold') response.end(JSON.stringify({ line, headers, body }));
    };
    text(request).then(respond, () => response.destroy());
  });
  const port = await listen(server);
  return {
    port,
    url: `http://127.0.0.1:${port}`,
    calls,
    lines: (): string[] => calls.map(({ line }) => line),
    /** Resolves once the call has arrived. */
    async call(line: string): Promise<SeenCall> {
      for (;;) {
        const found = calls.find((call) => call.line === line);
        if (found !== undefined) return found;
        await once(arrivals, 'call');
      }
    },
    [Symbol.dispose]: (): void => server.close().closeAllConnections(),
  };
}
