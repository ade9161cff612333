// A TCP relay that plays the network between two programs: it counts bytes, delays them, closes connections, or silently
// drops all traffic, as when a machine on the path fails.

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { listen } from '../ports.ts';

export interface TcpRelay extends AsyncDisposable {
  readonly port: number;
  /** Connections that were made so far. */
  made: number;
  /** Bytes sent to the connecting side. */
  received: number;
  /** The delay in milliseconds for data that arrives from here on, in each direction. */
  delayMs: number;
  /** Closes all connections. New connections still work. */
  cut(): void;
  /** Existing connections stay open but go silent; new ones work. */
  pull(): void;
  /** New connections are accepted, but go silent too. */
  swallow(): void;
  /** New connections work again. Existing connections stay as they are. */
  mend(): void;
}

interface RelayOptions {
  /** The relay terminates TLS. */
  readonly tls?: TlsOptions | undefined;
  /** Sees each new connection. If it returns true, the connection is not relayed. */
  readonly takes?: (socket: Socket) => boolean;
}

export async function startTcpRelay(to: number, { tls, takes }: RelayOptions = {}): Promise<TcpRelay> {
  const sockets = new Set<Socket>();
  const silent = new WeakSet<Socket>();
  let swallowing = false;
  const track = (socket: Socket): Socket => {
    sockets.add(socket);
    return socket.on('error', () => {}).on('close', () => sockets.delete(socket));
  };
  const pass = (from: Socket, into: Socket): void => {
    // Timers of different lengths can fire out of order, so each runs the oldest action.
    const actions: (() => void)[] = [];
    let last = 0;
    const forward = (act: () => void): void => {
      if (silent.has(from)) return;
      if (relay.delayMs === 0 && actions.length === 0) return act();
      last = Math.max(last, performance.now() + relay.delayMs);
      actions.push(act);
      setTimeout(() => actions.shift()?.(), Math.max(0, last - performance.now()));
    };
    from.on('data', (chunk) =>
      forward(() => {
        // Pausing would limit the throughput of a delayed connection.
        if (into.writable && !into.write(chunk) && relay.delayMs === 0) from.pause();
      }),
    );
    into.on('drain', () => silent.has(from) || from.resume());
    from.on('end', () => forward(() => into.end()));
    from.on('close', (hadError) => forward(() => (hadError ? into.destroy() : into.destroySoon())));
  };
  const options = { allowHalfOpen: true, noDelay: true };
  const accept = (near: Socket): void => {
    relay.made++;
    track(near);
    if (takes?.(near) === true) return;
    if (swallowing) return void near.pause();
    const far = track(connect({ port: to, host: '127.0.0.1', ...options }));
    far.on('data', ({ length }: Buffer) => (relay.received += length));
    pass(near, far);
    pass(far, near);
  };
  const server = tls === undefined ? createServer(options, accept) : createTlsServer({ ...options, ...tls }, accept);
  const relay: TcpRelay = {
    port: await listen(server),
    made: 0,
    received: 0,
    delayMs: 0,
    cut() {
      for (const socket of sockets) socket.destroy();
    },
    pull() {
      for (const socket of sockets) silent.add(socket.pause());
    },
    swallow() {
      swallowing = true;
      relay.pull();
    },
    mend() {
      swallowing = false;
    },
    async [Symbol.asyncDispose]() {
      relay.cut();
      await once(server.close(), 'close');
    },
  };
  return relay;
}
