// Answers each read with prepared bytes, or passes it on unread. Like the gateway, it writes once per turn of the event loop.
// It is JavaScript, because stripping types costs memory.

import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';

const [port, upstreamPort, size, pemFile] = process.argv.slice(2);
const response = Buffer.from(`HTTP/1.1 200 OK\r\nContent-Length: ${size}\r\n\r\n${'x'.repeat(Number(size))}`);
const buffer = Buffer.alloc(65_536);
const queue = [];

function send(socket, data) {
  if (queue.push([socket, data]) > 1) return;
  setImmediate(() => {
    for (const [to, bytes] of queue.splice(0)) to.write(bytes, 'latin1');
  });
}

function serve(client) {
  client.on('error', () => {});
  if (size !== '0') return void client.on('data', () => send(client, response));
  const onread = { buffer, callback: (length) => send(client, buffer.toString('latin1', 0, length)) };
  const origin = connect({ host: '127.0.0.1', port: Number(upstreamPort), noDelay: true, onread }).on(
    'error',
    () => {},
  );
  client.on('data', (data) => send(origin, data)).on('close', () => origin.destroy());
}

const pem = pemFile === '' ? null : readFileSync(pemFile);
const server =
  pem === null
    ? createServer({ noDelay: true }, serve)
    : createTlsServer({ noDelay: true, key: pem, cert: pem }, serve);
server.listen({ host: '127.0.0.1', port: Number(port), backlog: 4096 });
