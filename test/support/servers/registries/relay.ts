// A relay between a driver and a registry. It can terminate TLS, and simulate a registry that is down, silent or
// broken.

import type { Socket } from 'node:net';
import type { TlsOptions } from 'node:tls';
import { startTcpRelay } from '../relay.ts';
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
  let mode: RelayMode = 'pass';
  let open = 0;
  const takes = (socket: Socket): boolean => {
    open++;
    socket.on('close', () => open--);
    const played = mode;
    if (played === 'pass') return false;
    socket.resume().on('end', () => socket.end());
    if (played === 'down') socket.destroy();
    else if (played !== 'silent') socket.once('data', () => socket.end(played.answer));
    return true;
  };
  const options = { takes, tls: tls && { ...tls, ALPNProtocols: ['http/1.1', 'h2'] } };
  const relays = await Promise.all(ports.map((port) => startTcpRelay(port, options)));
  return {
    tls: tls !== undefined,
    portOf: (port) => relays[ports.indexOf(port)]?.port ?? 0,
    get made() {
      return relays.reduce((sum, { made }) => sum + made, 0);
    },
    get open() {
      return open;
    },
    get received() {
      return relays.reduce((sum, { received }) => sum + received, 0);
    },
    play(next) {
      mode = next;
      for (const relay of relays) relay.cut();
    },
    [Symbol.dispose]() {
      mode = 'down';
      for (const relay of relays) void relay[Symbol.asyncDispose]();
    },
  };
}
