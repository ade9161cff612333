// All Pods of the row `mixed` as one process, which listens on every address of the row's network namespace. The query
// of a request describes its response (visits.ts). The only argument is the port.

import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';

const content = Buffer.alloc(200_000, 'x');
const chunkBytes = 8192;

const headersByKind: Readonly<Record<string, (id: string) => Record<string, string>>> = {
  page: (id) => ({
    'Content-Type': 'text/html; charset=utf-8',
    'Cache-Control': 'private, no-cache',
    'Set-Cookie': `csrf=${id}; Path=/; Secure; SameSite=Lax`,
    'Content-Security-Policy': `default-src 'self'; script-src 'nonce-${id}'`,
    Vary: 'Cookie',
  }),
  file: (id) => ({
    'Content-Type': 'text/javascript',
    'Cache-Control': 'public, max-age=3600',
    'Last-Modified': 'Thu, 01 Oct 2026 08:00:00 GMT',
    ETag: `"${id}"`,
  }),
  api: (id) => ({ 'content-type': 'application/json', 'cache-control': 'no-store', 'x-trace-id': id }),
};

// Only the gateways close idle connections, so that no request meets a closing one.
createServer({ keepAliveTimeout: 0 }, (request, response) => {
  const [path = '', reply = ''] = (request.url ?? '').split('?reply=');
  const [kind = '', status, size, framing, waitMs] = reply.split('-');
  const body = content.subarray(0, Number(size));
  const respond = (receivedAt: number): void => {
    response.writeHead(Number(status), {
      ...headersByKind[kind]?.(randomUUID()),
      ...(framing === 'sized' && body.length > 0 && { 'Content-Length': body.length }),
      'X-Path': path,
      'X-Waited-Ms': (performance.now() - receivedAt).toFixed(2),
    });
    for (let at = 0; at < body.length; at += chunkBytes) response.write(body.subarray(at, at + chunkBytes));
    response.end();
  };
  request.resume().once('end', () => setTimeout(respond, Number(waitMs), performance.now()));
}).listen(Number(process.argv[2]), '0.0.0.0', 4096);
