// Attacks on HTTP/1.1, one connection each.

import type { Socket } from 'node:net';
import { floodMs, flood, Http1Listener, openSocket, type Attack, type Ending, type Place } from './attack.ts';

interface Row {
  readonly id: string;
  readonly requests?: number;
  readonly timeoutSeconds?: number;
  readonly act: (socket: Socket, place: Place) => Promise<void>;
}

function attack({ id, requests = 0, timeoutSeconds = 15, act }: Row): Attack {
  return {
    id,
    known: '',
    protocol: 'http1',
    requests,
    ends: ['told', 'closed'],
    timeoutSeconds,
    async run(place): Promise<Ending> {
      const { socket } = await openSocket(place, 'http1');
      const listener = new Http1Listener(socket);
      await act(socket, place);
      return listener.ending(timeoutSeconds);
    },
  };
}

function begin({ host }: Place, method = 'GET', path = '/hostile'): string {
  return `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n`;
}

export const http1Attacks: readonly Attack[] = [
  attack({
    id: 'a head without end',
    act: (socket, place) => {
      socket.write(begin(place));
      return flood(socket, 1000, (i) => Buffer.from(`x-${i}: ${'a'.repeat(8000)}\r\n`));
    },
  }),
  attack({
    id: 'fields without number',
    act: (socket, place) => {
      socket.write(begin(place));
      return flood(socket, 1000, () => Buffer.from('a:\r\n'.repeat(100)));
    },
  }),
  attack({
    id: 'a target without end',
    act: (socket) => {
      socket.write('GET /');
      return flood(socket, 1000, () => Buffer.alloc(8000, 'a'));
    },
  }),
  attack({
    id: 'a head byte by byte',
    timeoutSeconds: 25,
    act: (socket, place) => drip(socket, Buffer.from(`${begin(place)}x: ${'a'.repeat(1000)}`)),
  }),
  attack({
    id: 'pipelined requests, answers unread',
    requests: 0,
    timeoutSeconds: 75,
    act: async (socket, place) => {
      socket.pause();
      const piece = Buffer.from(`${begin(place, 'GET', '/big/100000')}\r\n`.repeat(100));
      await flood(socket, 1000, () => piece);
    },
  }),
  attack({
    id: 'chunks with giant extensions',
    requests: 1,
    act: (socket, place) => {
      socket.write(`${begin(place, 'POST')}Transfer-Encoding: chunked\r\n\r\n`);
      return flood(socket, 1000, () => Buffer.from(`1;${'x'.repeat(8000)}\r\na\r\n`));
    },
  }),
  attack({
    id: 'a chunk size without end',
    requests: 1,
    act: (socket, place) => {
      socket.write(`${begin(place, 'POST')}Transfer-Encoding: chunked\r\n\r\n`);
      return flood(socket, 1000, () => Buffer.alloc(8000, '0'));
    },
  }),
  attack({
    id: 'trailers without end',
    requests: 1,
    act: (socket, place) => {
      socket.write(`${begin(place, 'POST')}Transfer-Encoding: chunked\r\n\r\n0\r\n`);
      return flood(socket, 1000, (i) => Buffer.from(`x-${i}: ${'a'.repeat(8000)}\r\n`));
    },
  }),
];

async function drip(socket: Socket, bytes: Buffer): Promise<void> {
  const end = performance.now() + floodMs;
  for (let at = 0; at < bytes.length && !socket.destroyed && performance.now() < end; at++) {
    socket.write(bytes.subarray(at, at + 1));
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}
