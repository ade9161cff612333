// A loopback port on which connections hang, as with a Pod whose node has lost power. Its listener never accepts, and
// its backlog is full.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';

export interface DeafPort extends AsyncDisposable {
  readonly port: number;
}

const program = `
const { createServer } = require('node:net');
const { parentPort, workerData: done } = require('node:worker_threads');
const server = createServer();
server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => {
  parentPort.postMessage(server.address().port);
  Atomics.wait(done, 0, 0);
  process.exit();
});
`;

/** Linux queues one connection more than the backlog, and ignores any further connections. */
const held = 2;

export async function startDeafPort(): Promise<DeafPort> {
  const done = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(program, { eval: true, workerData: done });
  const [port] = (await once(worker, 'message')) as [number];
  const sockets: Socket[] = [];
  for (let i = 0; i < held; i++) {
    const socket = connect({ port, host: '127.0.0.1' });
    socket.on('error', () => {});
    sockets.push(socket);
    await once(socket, 'connect');
  }
  return {
    port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      Atomics.store(done, 0, 1);
      Atomics.notify(done, 0);
      await worker.terminate();
    },
  };
}
