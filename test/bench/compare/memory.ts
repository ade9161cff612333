// Memory of each gateway, for comparison: idle, with 5,000 idle keep-alive connections that have carried a request, and
// after load. The bars for our own memory are checked by idle-memory.ts and rest.ts.

import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { startContestant } from './contestant.ts';
import { load } from './load.ts';
import { plainTask, type Peer } from '../peers/peer.ts';
import { memoryMb } from '../processes.ts';
import { rows } from './rows.ts';

export interface MemoryResult {
  readonly peer: string;
  readonly idleMb: number;
  readonly connections: number;
  readonly connectedMb: number;
  readonly afterLoadMb: number;
}

export async function measureMemory(options: {
  dir: string;
  upstreamPort: number;
  peers: readonly Peer[];
}): Promise<MemoryResult[]> {
  const { dir, upstreamPort, peers } = options;
  const results: MemoryResult[] = [];
  for (const peer of peers) {
    await using contestant = await startContestant(peer, { task: plainTask, dir, upstreamPort, cores: '1' });
    const { pid, port } = contestant;
    await sleep(2000);
    const idleMb = memoryMb(pid);
    const sockets = await openIdle(port, 5000);
    await sleep(2000);
    const connectedMb = memoryMb(pid);
    for (const socket of sockets) socket.destroy();
    for (const row of rows.filter(({ name }) => name === 'base')) await load({ row, port, dir }, 10);
    await sleep(5000);
    results.push({ peer: peer.name, idleMb, connections: sockets.length, connectedMb, afterLoadMb: memoryMb(pid) });
  }
  return results;
}

/** Opens connections one batch at a time, sends one request on each and waits for its response. */
async function openIdle(port: number, count: number): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const batch = Math.min(100, count - sockets.length);
    sockets.push(...(await Promise.all(Array.from({ length: batch }, () => openOne(port)))));
  }
  return sockets;
}

function openOne(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', reject);
    socket.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n');
    socket.once('data', () => resolve(socket));
  });
}
