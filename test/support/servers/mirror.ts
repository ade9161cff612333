// The echo server of Easegress's own examples: it describes the request as plain text, with names of header fields as Go
// writes them. `X-Server` names the server.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { EchoUpstream } from './echo-upstream.ts';

export async function startMirror(name: string, port = 0): Promise<EchoUpstream> {
  const server = createServer((request, response) => {
    const describe = async (): Promise<void> => {
      const body = await text(request);
      const fields = Object.entries(request.headersDistinct).filter(([field]) => field !== 'host');
      const lines = [
        'Your Request',
        '==============',
        `Method: ${request.method ?? ''}`,
        `URL   : ${request.url ?? ''}`,
        'Header:',
        ...fields.map(([field, values = []]) => `    ${canonical(field)}: [${values.join(' ')}]`),
        `Body  : ${body}`,
      ];
      response.writeHead(200, { 'content-type': 'text/plain; charset=utf-8', 'x-server': name });
      response.end(`${lines.join('\n')}\n`);
    };
    describe().catch(() => response.destroy());
  });
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

function canonical(field: string): string {
  return field.replaceAll(/(?<=^|-)[a-z]/g, (letter) => letter.toUpperCase());
}

export interface Mirrored {
  readonly method: string;
  readonly url: string;
  /** Key: the lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Parses the server's description of a request. */
export function readMirrored(described: string): Mirrored {
  const [, method = '', url = '', fields = '', body = ''] =
    /^Your Request\n=+\nMethod: (.*)\nURL {3}: (.*)\nHeader:\n((?: {4}.*\n)*)Body {2}: ([^]*)\n$/.exec(described) ?? [];
  const headers = [...fields.matchAll(/^ {4}([^:]+): \[(.*)\]$/gm)].map(([, name = '', value = '']) => [
    name.toLowerCase(),
    value,
  ]);
  return { method, url, headers: Object.fromEntries(headers) as Record<string, string>, body };
}
