// Measures how long a gateway stalls. Every 4 ms this program sends a request for an unknown host, which the gateway
// answers itself. A late answer also counts for the requests that were due meanwhile. mixed.ts gives the program
// real-time priority, so that the delays of the clients and the origin stay out of its figures.
//
// The arguments are the port, a server name for TLS, and the seconds. The output is a `Stalls` as JSON.

import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { quantile } from '../figures.ts';

/** The waits are in milliseconds. */
export type Stalls = Readonly<Record<'p99' | 'p999' | 'longest' | 'requests', number>>;

const periodMs = 4;
const [port, servername, seconds] = process.argv.slice(2);
/** Timers only resolve milliseconds, so the program sleeps in Atomics.wait(). */
const neverNotified = new Int32Array(new SharedArrayBuffer(4));

const waits: number[] = [];
const end = performance.now() + 1000 * Number(seconds);
let requests = 0;
while (performance.now() < end) {
  const socket = connect({ host: '127.0.0.1', port: Number(port), servername, rejectUnauthorized: false }).setNoDelay();
  await once(socket, 'secureConnect');
  await probeUntilClosed(socket);
  socket.destroy();
}
const [p99, p999, longest] = [quantile(waits, 0.99), quantile(waits, 0.999), quantile(waits, 1)];
console.log(JSON.stringify({ p99, p999, longest, requests } satisfies Stalls));

/** Gateways limit the requests of a connection. The time for the next handshake is no stall. */
async function probeUntilClosed(socket: TLSSocket): Promise<void> {
  for (let due = performance.now(); due < end;) {
    Atomics.wait(neverNotified, 0, 0, Math.max(0, due - performance.now()));
    socket.write('HEAD / HTTP/1.1\r\nHost: nobody.invalid\r\n\r\n');
    const head = String(await once(socket, 'data'));
    for (const now = performance.now(); due <= now; due += periodMs) waits.push(now - due);
    requests++;
    if (!/^HTTP\/1\.1 (404|421) .*\r\n\r\n$/s.test(head))
      throw new Error(`the probe expects 404 or 421, but got ${head}`);
    if (/^connection: close/im.test(head)) return;
  }
}
