// A server on loopback that accepts connections and reads, but never sends anything.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { listen } from '../ports.ts';

export interface MuteServer extends Disposable {
  readonly port: number;
  /** Resolves with the first connection. */
  readonly reached: Promise<unknown>;
}

export async function startMuteServer(): Promise<MuteServer> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.resume());
    socket.on('error', () => {}).on('close', () => sockets.delete(socket));
  });
  await listen(server);
  return {
    port: (server.address() as AddressInfo).port,
    reached: once(server, 'connection'),
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
