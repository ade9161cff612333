// A TCP relay that can silently drop all traffic, as when a machine on the path fails. Both sides keep an open
// connection on which nothing arrives.

import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface SeveredLink extends AsyncDisposable {
  readonly port: number;
  /** Connections that were made so far. */
  readonly made: number;
  /** Existing connections go silent; new ones work. */
  pull(): void;
  /** New connections are accepted, but go silent too. */
  swallow(): void;
  /** New connections work again. Existing connections stay as they are. */
  mend(): void;
}

export async function severedLink(to: number): Promise<SeveredLink> {
  const sockets = new Set<Socket>();
  let made = 0;
  let swallowing = false;
  const pull = (): void => {
    for (const socket of sockets) {
      socket.unpipe();
      socket.removeAllListeners('close');
      socket.pause();
    }
  };
  const server = createServer({ allowHalfOpen: true }, (near) => {
    made++;
    if (swallowing) {
      sockets.add(near);
      near.on('error', () => {});
      return void near.pause();
    }
    const far = connect({ port: to, host: '127.0.0.1', allowHalfOpen: true });
    for (const socket of [near, far]) {
      sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => sockets.delete(socket));
    }
    near.pipe(far);
    far.pipe(near);
    near.on('close', () => far.destroy());
    far.on('close', () => near.destroy());
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    get made() {
      return made;
    },
    pull,
    swallow() {
      swallowing = true;
      pull();
    },
    mend() {
      swallowing = false;
    },
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}
