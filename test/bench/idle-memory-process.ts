// The processes that idle-memory.ts starts: a bare server, the gateway, or the clients of either. They answer its
// messages, and exit when it disconnects.

import { createServer as createTcp, connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, createServer as createTls } from 'node:tls';
import { mock, manifest, route, server } from '#test/support/fixtures/manifests.ts';
import { fieldBlock, frame } from '#test/support/clients/http2-peer.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import type { IdleKind } from './idle-memory.ts';

const [role, kind] = process.argv.slice(2) as ['bare' | 'gateway' | 'clients', IdleKind];
const answer = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok';
const request = 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n';
/** Connections that are opened concurrently. */
const together = 50;

process.once('disconnect', () => process.exit());

switch (role) {
  case 'bare':
    process.send?.({ port: await startBare() });
    process.on('message', () => void reportMemory());
    break;
  case 'gateway':
    process.send?.({ port: await startGateway() });
    process.on('message', () => void reportMemory());
    break;
  case 'clients':
    process.on('message', (message) => void open(message as { port: number; open: number }));
    break;
}

async function reportMemory(): Promise<void> {
  // Buffers and handles are freed some turns after their owners.
  for (let i = 0; i < 4; i++) {
    await sleep(150);
    globalThis.gc?.();
  }
  process.send?.({ rss: process.memoryUsage.rss() });
}

async function startBare(): Promise<number> {
  const { certificate, key } = testAuthority('bench').server('a.test');
  const listening =
    kind === 'plain'
      ? createTcp({ noDelay: true }, serveBare)
      : createTls({ cert: certificate, key, ALPNProtocols: ['h2', 'http/1.1'] }, serveBare);
  return listen(listening);
}

function serveBare(socket: Socket): void {
  socket.on('data', answerBare);
  socket.on('error', ignore);
}

function answerBare(this: Socket): void {
  this.write(answer);
}

function ignore(): void {}

async function startGateway(): Promise<number> {
  const port = await reservePort();
  const secure = kind === 'plain' ? {} : inline(testAuthority('bench').server('a.test'));
  const manifests = {
    'web.yaml': manifest(server('web', port, [route('/', 'hello')], secure), mock('hello', 'ok')),
  };
  await startWorld({ manifests, via: 'in-process', threads: 0 });
  return port;
}

const opened: Socket[] = [];

async function open({ port, open: count }: { port: number; open: number }): Promise<void> {
  if (count === 0) await closeAll();
  while (count > opened.length) {
    const batch = Math.min(together, count - opened.length);
    opened.push(...(await Promise.all(Array.from({ length: batch }, () => openOne(port)))));
  }
  process.send?.({ opened: opened.length });
}

async function closeAll(): Promise<void> {
  for (const socket of opened.splice(0)) socket.destroy();
  await sleep(500);
}

function openOne(port: number): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const socket =
    kind === 'plain'
      ? connect(port, '127.0.0.1')
      : connectTls({
          port,
          host: '127.0.0.1',
          servername: 'a.test',
          rejectUnauthorized: false,
          ALPNProtocols: [kind === 'http2' ? 'h2' : 'http/1.1'],
        });
  socket.on('error', reject);
  socket.once(kind === 'plain' ? 'connect' : 'secureConnect', () => socket.write(kind === 'http2' ? opening : request));
  let text = '';
  socket.on('data', (data: Buffer) => {
    text += data.toString('latin1');
    if (text.endsWith('ok')) resolve(socket);
  });
  socket.once('close', () => reject(new Error('the connection was closed')));
  return promise;
}

/** Preface, SETTINGS, their acknowledgement, and one request. */
const opening = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  frame(4, 0, 0),
  frame(4, 1, 0),
  frame(
    1,
    5,
    1,
    fieldBlock([
      [':method', 'GET'],
      [':scheme', 'https'],
      [':path', '/'],
      [':authority', 'a.test'],
    ]),
  ),
]);
