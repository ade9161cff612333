// The entry point of a function's worker: restricts what the function can access, loads its module, and serves calls.
// The files in this folder import only each other and built-in modules, because the worker cannot read files
// (../program.ts).

import { parentPort, workerData } from 'node:worker_threads';
import { Bodies } from './bodies.ts';
import { installBodyLengths } from './body-lengths.ts';
import { Calls, handlerOf } from './calls.ts';
import { Fetches } from './fetches.ts';
import { cell, type Post, type ToWorker, type WorkerData } from './messages.ts';
import { faultOf, Output } from './output.ts';
import { loadFunction, restrictGlobals } from './restrictions.ts';
import { connectSockets } from './sockets.ts';
import { installWebClasses } from './web-classes.ts';

const data = workerData as WorkerData;
const post: Post = (message, transfer = []) => parentPort?.postMessage(message, transfer);
const output = new Output(post);
const bodies = new Bodies(post);
const fetches = new Fetches(post, bodies);
const receiveSocket = connectSockets(post);
let calls: Calls | null = null;

parentPort?.on('message', (message: ToWorker) => {
  switch (message.type) {
    case 'call':
      return calls?.start(message);
    case 'abort':
      return calls?.abort(message.id, message.timedOut);
    case 'ping':
      return void Atomics.store(data.cells, cell.pong, message.number);
    case 'fetched':
    case 'fetchFailed':
      return fetches.receive(message);
    case 'socket':
      return receiveSocket(message);
    case 'pull':
    case 'cancel':
    case 'chunk':
    case 'end':
      return bodies.receive(message);
    default:
      return message satisfies never;
  }
});

// An error outside a call, as in a timer, must not end the other calls of the worker.
process.on('uncaughtException', (error) => output.error(error));
process.on('unhandledRejection', (error) => output.error(error));
output.captureConsole();
installBodyLengths();
installWebClasses();
globalThis.fetch = (input, init) => fetches.fetch(input, init);
// Packages that are bundled for browsers or workers find the globals by this name.
Reflect.set(globalThis, 'self', globalThis);
restrictGlobals(data.granted);
Object.assign(process.env, data.env);

post({ type: 'loading' });
try {
  calls = new Calls(handlerOf(await loadFunction(data)), data, { post, bodies, output });
  post({ type: 'loaded' });
} catch (error) {
  post({ type: 'loadFailed', fault: faultOf(error) });
}
