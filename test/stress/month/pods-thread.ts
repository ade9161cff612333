// The Pods behind the gateway, as servers on addresses of the run's network namespace. They need a thread of their own:
// Node accepts one connection per turn of its event loop, and the clients' turns are long during a burst.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type MessagePort, parentPort } from 'node:worker_threads';
import { Leavers, MixedOrigin } from '../chaos/mixed-origin.ts';
import { podPorts } from './services.ts';

const origins = new Map<string, MixedOrigin>();
let previewConnections = 0;

const commands = {
  start: async (address: string) =>
    void origins.set(address, await MixedOrigin.start(new Leavers(), address, [podPorts.http, podPorts.grpc])),
  stop: (address: string) => origins.get(address)?.[Symbol.asyncDispose](),
  requests: (address: string) => origins.get(address)?.requests,
  inProgress: (address: string) => origins.get(address)?.inProgress,
  previewConnections: () => previewConnections,
};
export type PodCommand = keyof typeof commands;

const isPreview = (address: string): boolean => /^10\.77\.\d\d?\./.test(address);

// One server stands in for the Pods of all previews and teams, and for the partner. It responds with the address that was called. It never closes a
// connection. On loopback it is also a slow authorization server, so that edits meet waiting requests.
const previews = createServer({ keepAliveTimeout: 0 }, ({ url, socket }, response) => {
  if (url === '/authorize') setTimeout(() => response.end(), 400);
  else response.end(socket.localAddress);
});
previews.on('connection', (socket) => {
  if (!isPreview(socket.localAddress ?? '')) return;
  previewConnections++;
  socket.on('close', () => previewConnections--);
});
await once(previews.listen(podPorts.preview, '0.0.0.0'), 'listening');

parentPort?.on('message', ([command, address, reply]: [PodCommand, string, MessagePort]) => {
  void Promise.resolve(commands[command](address)).then((result) => reply.postMessage(result ?? 0));
});
