// The least that a program on Node's sockets does for a request. It parses, checks, counts and logs nothing.

import path from 'node:path';
import type { Peer } from './peer.ts';

export const nodeFloor: Peer = {
  name: 'floor in Node',
  prepare({ port, upstreamPort, task }) {
    const size = task.cached === true ? 1024 : task.root === undefined ? 0 : 10_000;
    const args = [port, upstreamPort, size, task.certificate?.both ?? ''].map(String);
    return [process.execPath, path.join(import.meta.dirname, 'node-floor-server.js'), ...args];
  },
};
