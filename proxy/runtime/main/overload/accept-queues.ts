// Reads how many connections the kernel has accepted for each port, but no thread has taken yet. Linux only.

import { closeSync, openSync, readSync } from 'node:fs';

/** For a listening socket, the column `rx_queue` is the length of its accept queue. */
const listening = /^ *\d+: [\dA-F]+:([\dA-F]{4}) [\dA-F]+:0000 0A [\dA-F]+:([\dA-F]+) /gm;
const otherState = /^ *\d+: \S+ \S+ (?!0A)\w\w /m;

/** By port number. Empty if the system has no such tables. */
export function readAcceptQueues(): Map<number, number> {
  const queues = new Map<number, number>();
  for (const [, port = '', length = ''] of `${listeningRows('tcp')}\n${listeningRows('tcp6')}`.matchAll(listening)) {
    const number = Number.parseInt(port, 16);
    queues.set(number, (queues.get(number) ?? 0) + Number.parseInt(length, 16));
  }
  return queues;
}

/** The kernel lists listening sockets first, so the rows of thousands of connections need not be read. */
function listeningRows(table: string): string {
  let text = '';
  try {
    const file = openSync(`/proc/net/${table}`, 'r');
    try {
      const page = Buffer.allocUnsafe(4096);
      for (let size = readSync(file, page); size > 0; size = readSync(file, page)) {
        const rows = page.toString('latin1', 0, size);
        text += rows;
        if (otherState.test(rows)) break;
      }
    } finally {
      closeSync(file);
    }
  } catch {
    // The table is missing without IPv6 and outside Linux, and cannot be opened without a free descriptor.
  }
  return text;
}
