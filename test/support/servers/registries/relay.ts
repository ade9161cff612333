// A relay between a driver and a registry. It can terminate TLS, and simulate a registry that is down, silent or
// broken.

import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { listen } from '#test/support/ports.ts';
import type { Route } from './registry-server.ts';

/** With `answer`, each connection gets these bytes and is closed. */
export type RelayMode = 'pass' | 'down' | 'silent' | { readonly answer: string };

export interface Relay extends Route, Disposable {
  /** Connections so far. */
  readonly made: number;
  /** Currently open connections. */
  readonly open: number;
  /** Bytes from the registry so far. */
  readonly received: number;
  /** Also closes all connections. */
  play(mode: RelayMode): void;
}

export async function startRelay(ports: readonly number[], tls?: TlsOptions): Promise<Relay> {
  const sockets = new Set<Socket>();
  const servers = new Map<number, Server>();
  let mode: RelayMode = 'pass';
  let made = 0;
  let open = 0;
  let received = 0;
  const track = (socket: Socket): Socket => {
    sockets.add(socket);
    return socket
      .setNoDelay()
      .on('error', () => socket.destroy())
      .on('close', () => sockets.delete(socket));
  };
  const accept = (port: number, near: Socket): void => {
    made++;
    open++;
    track(near).on('close', () => open--);
    if (mode === 'down') near.destroy();
    else if (mode === 'silent') near.resume();
    else if (mode === 'pass') {
      const far = track(connect(port, '127.0.0.1')).on('data', ({ length }: Buffer) => (received += length));
      near
        .on('close', () => far.destroy())
        .pipe(far)
        .on('close', () => near.end())
        .pipe(near);
    } else {
      const { answer } = mode;
      near.once('data', () => near.end(answer));
    }
  };
  for (const port of ports) {
    const take = (near: Socket): void => accept(port, near);
    const server =
      tls === undefined ? createServer(take) : createTlsServer({ ...tls, ALPNProtocols: ['http/1.1', 'h2'] }, take);
    servers.set(port, server);
    await listen(server);
  }
  const play = (next: RelayMode): void => {
    mode = next;
    for (const socket of sockets) socket.destroy();
  };
  return {
    tls: tls !== undefined,
    portOf: (port) => (servers.get(port)?.address() as AddressInfo | undefined)?.port ?? 0,
    get made() {
      return made;
    },
    get open() {
      return open;
    },
    get received() {
      return received;
    },
    play,
    [Symbol.dispose]() {
      play('down');
      for (const server of servers.values()) server.close();
    },
  };
}
