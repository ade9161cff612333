// Runs in a Pod in place of the applications, whose images the ring cannot pull. It describes each request, sets large
// cookies, accepts WebSockets and echoes gRPC messages. Only built-in modules are available there.

import { createHash } from 'node:crypto';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import * as http2 from 'node:http2';
import type { Duplex } from 'node:stream';

export interface Seen {
  readonly pod: string;
  readonly port: number;
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** SHA-256 of the body. */
  readonly digest: string;
}

export const ports = { main: 8080, second: 8081, grpc: 8082, tls: 8443 } as const;

/** Together they exceed the default buffer of nginx for response headers. */
export const loginCookies = Array.from({ length: 6 }, (_, index) => `token${index}=${'t'.repeat(4000)}`);

function answer(
  request: IncomingMessage | http2.Http2ServerRequest,
  response: ServerResponse | http2.Http2ServerResponse,
): void {
  const { method, url, headers, socket } = request;
  if (headers['content-type'] === 'application/grpc') {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    request.pipe(response);
    return;
  }
  response.setHeader('x-powered-by', 'PHP');
  if (url?.endsWith('/authenticate') === true) response.setHeader('set-cookie', loginCookies);
  const hash = createHash('sha256');
  request.on('data', (chunk: Buffer) => hash.update(chunk));
  request.on('end', () => {
    const place = { pod: socket.localAddress, port: socket.localPort };
    response.end(JSON.stringify({ ...place, method, url, headers, digest: hash.digest('hex') }));
  });
}

/** Answers the first frame with the port and the target (RFC 6455, sections 4.2.2 and 5.2). */
function upgrade({ headers, url, socket: { localPort } }: IncomingMessage, socket: Duplex): void {
  const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = `Sec-WebSocket-Accept: ${createHash('sha1').update(key).digest('base64')}`;
  socket.on('error', () => socket.destroy());
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n${accept}\r\n\r\n`);
  const text = Buffer.from(`${localPort} ${url}`);
  socket.once('data', () => socket.end(Buffer.from([0x81, text.length, ...text])));
}

if (import.meta.main) {
  const { ADDRESS: address, CERTIFICATE: cert, KEY: key } = process.env;
  for (const port of [ports.main, ports.second])
    createServer({ maxHeaderSize: 65_536 }, answer).on('upgrade', upgrade).listen(port, address);
  http2.createServer(answer).listen(ports.grpc, address);
  http2.createSecureServer({ cert, key, allowHTTP1: true }, answer).listen(ports.tls, address);
}
