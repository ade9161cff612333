// An origin in its own thread, so that it can reset connections before the test's thread notices. This reproduces a
// busy gateway reusing a pooled connection whose reset is still unread in the kernel.

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export interface ThreadOrigin extends AsyncDisposable {
  readonly port: number;
  /** When this returns, every connection has been reset, and nothing has run on this thread in the meantime. */
  resetWhileThisThreadWaits(): void;
}

/** Responds to each request with its method and the number of its connection. */
const program = `
const { createServer } = require('node:net');
const { parentPort, workerData: done } = require('node:worker_threads');
const sockets = new Set();
let connections = 0;
const server = createServer((socket) => {
  const number = ++connections;
  sockets.add(socket);
  socket.on('error', () => {});
  socket.on('data', (data) => {
    const text = data.toString('latin1').split(' ')[0] + ' ' + number;
    socket.write('HTTP/1.1 200 OK\\r\\nContent-Length: ' + text.length + '\\r\\n\\r\\n' + text);
  });
  socket.on('close', () => {
    sockets.delete(socket);
    if (sockets.size > 0) return;
    Atomics.store(done, 0, 1);
    Atomics.notify(done, 0);
  });
});
server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
parentPort.on('message', () => {
  for (const socket of sockets) socket.resetAndDestroy();
});
`;

export async function startThreadOrigin(): Promise<ThreadOrigin> {
  const done = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(program, { eval: true, workerData: done });
  const [port] = (await once(worker, 'message')) as [number];
  return {
    port,
    resetWhileThisThreadWaits() {
      Atomics.store(done, 0, 0);
      worker.postMessage('reset');
      Atomics.wait(done, 0, 0);
    },
    async [Symbol.asyncDispose]() {
      await worker.terminate();
    },
  };
}
