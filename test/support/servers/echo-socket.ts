// A WebSocket server that echoes every message, for use as an origin in tests.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type ServerOptions, WebSocketServer, type WebSocket } from 'ws';
import { listen } from '../ports.ts';

export interface EchoSocket extends AsyncDisposable {
  readonly port: number;
  readonly sockets: ReadonlySet<WebSocket>;
  /** Connections so far. */
  readonly opened: () => number;
  /** Close codes of connections that have ended, in order. */
  readonly codes: readonly number[];
  /** Resolves when `condition` holds. It is checked whenever a connection opens or closes. */
  until(condition: () => boolean): Promise<void>;
}

export async function startEchoSocket(options: ServerOptions = {}): Promise<EchoSocket> {
  const http = createServer();
  const server = new WebSocketServer({ server: http, ...options });
  const codes: number[] = [];
  let opened = 0;
  let waiting: (() => void)[] = [];
  const changed = (): void => {
    const woken = waiting;
    waiting = [];
    for (const wake of woken) wake();
  };
  server.on('connection', (socket) => {
    opened++;
    socket.on('message', (message, isBinary) => socket.send(message, { binary: isBinary }));
    socket.on('error', () => {});
    socket.on('close', (code) => {
      codes.push(code);
      changed();
    });
    changed();
  });
  await listen(http);
  return {
    port: (http.address() as AddressInfo).port,
    sockets: server.clients,
    opened: () => opened,
    codes,
    async until(condition) {
      while (!condition()) await new Promise<void>((resolve) => waiting.push(resolve));
    },
    async [Symbol.asyncDispose]() {
      for (const socket of server.clients) socket.terminate();
      http.close();
      await once(http, 'close');
    },
  };
}
