// A TCP relay that delays all data, like a distant or overloaded machine.

import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface SlowLink extends AsyncDisposable {
  readonly port: number;
  /** The delay in milliseconds for data that arrives from here on, in each direction. */
  delayMs: number;
}

export async function slowLink(to: number): Promise<SlowLink> {
  const sockets = new Set<Socket>();
  const pass = (from: Socket, into: Socket): void => {
    // Timers of different lengths can fire out of order, so each runs the oldest action.
    const actions: (() => void)[] = [];
    let last = 0;
    const later = (act: () => void): void => {
      last = Math.max(last, performance.now() + link.delayMs);
      actions.push(act);
      setTimeout(() => actions.shift()?.(), last - performance.now());
    };
    from.on('data', (chunk) => later(() => into.writable && into.write(chunk)));
    from.on('end', () => later(() => into.end()));
    from.on('error', () => into.destroy());
    from.on('close', () => sockets.delete(from));
  };
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
    const far = connect({ port: to, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
    for (const socket of [near, far]) sockets.add(socket);
    pass(near, far);
    pass(far, near);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const link: SlowLink = {
    port: (server.address() as AddressInfo).port,
    delayMs: 0,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
  return link;
}
