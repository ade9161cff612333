// The metrics of HTTP/3. Each data thread writes its own row of shared counters, and the main thread sums them.

import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import type { ThreadContext } from '#proxy/runtime/worker/thread-feature.ts';

/** Names that end in `_total` are counters. */
const help = {
  sockets: 'UDP sockets that are bound for HTTP/3.',
  connections: 'Open QUIC connections.',
  handshakes: 'QUIC connections that are being opened or closed.',
  memory_bytes: 'Memory of the QUIC modules.',
  connections_total: 'QUIC connections that were opened.',
  retries_total: 'Clients that had to prove their address, because many handshakes were open.',
  refused_total:
    'QUIC handshakes that were refused, because too many were open, the thread was overloaded or the port was closing.',
  migrations_total: 'QUIC connections that moved to another address or port of their client.',
  forwarded_total: 'Datagrams that were passed to the thread of their connection.',
  relayed_total: 'Datagrams that were passed to the proxy that has their connection.',
  resets_total: 'Stateless resets, which tell a client that its connection has ended.',
  unknown_total: 'Datagrams that were dropped, because no known proxy has issued their connection ID.',
  dropped_total: 'Datagrams that were dropped, because the queue of a thread or a socket was full.',
  traps_total: 'Failures of a QUIC module. Each ends the QUIC connections of one port in one thread.',
} as const;

export type Stat = keyof typeof help;
export type AddStat = (stat: Stat, change: number) => void;

const names = Object.keys(help) as Stat[];
/** A connection ID can name this many threads. */
export const maxThreads = 256;
const key = 'http3/stats';
const words = maxThreads * names.length;

/** Clears the gauges, which may still hold values of a thread that crashed. */
export function openStats({ shared, index }: Pick<ThreadContext, 'shared' | 'index'>): AddStat {
  const row = shared(key, words).words.subarray(index * names.length);
  for (const [at, name] of names.entries()) if (!name.endsWith('_total')) row[at] = 0;
  return (stat, change) => void Atomics.add(row, names.indexOf(stat), change);
}

export function registerStats(metrics: Metrics, arena: SharedArrayBuffer): void {
  const rows = new SharedArena(arena).counters(key, words).words;
  for (const [at, name] of names.entries()) {
    metrics[name.endsWith('_total') ? 'counter' : 'gauge'](
      { name: `easegress_http3_${name}`, help: help[name] },
      () => {
        let sum = 0;
        for (let word = at; word < words; word += names.length) sum += Atomics.load(rows, word) >>> 0;
        return sum;
      },
    );
  }
}
