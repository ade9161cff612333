// Metrics of a listener in memory that the main thread and the data threads share: open and waiting connections, concurrent
// requests, and refused connections by reason. Each thread only writes its own words, except for the first one, which limits
// the connections of the port in all threads together.
//
//   word 0: connections of the port · 1 … n: of each thread · then for each thread the words of `statIndex`

/** Why a connection was closed before a request was read. */
export const turnedAway = ['port', 'address', 'header', 'descriptors', 'cpu', 'memory'] as const;
/**
 * `port`: too many waiting connections. `address`: too many from one address. `header`: a missing PROXY header.
 * `descriptors`: too few file descriptors left for more clients. `cpu` and `memory`: the proxy was too short of
 * that resource for a TLS handshake.
 */
export type TurnedAway = (typeof turnedAway)[number];

/**
 * Each thread has its own CPU cache line, because some words change with every request. Only the first thread writes
 * `port` and `limit`, which are the port's number and its `maxConnections`.
 */
export const statIndex = {
  waiting: 0,
  inFlight: 1,
  turnedAway: 2,
  closedIdle: 13,
  port: 14,
  limit: 15,
  perThread: 16,
} as const;

export function wordsFor(threads: number): number {
  return 1 + threads * (1 + statIndex.perThread);
}

/** The words of one thread. Writes are ignored if `words` only has the connection limit, as in some tests. */
export function statsOf(words: Int32Array, thread: number): Int32Array {
  const threads = threadsOf(words);
  if (thread >= threads) return new Int32Array(statIndex.perThread);
  const from = 1 + threads + thread * statIndex.perThread;
  return words.subarray(from, from + statIndex.perThread);
}

export function threadsOf(words: Int32Array): number {
  return Math.floor((words.length - 1) / (1 + statIndex.perThread));
}

/** The sum of a metric over all threads. */
export function sumOf(words: Int32Array, index: number): number {
  const threads = threadsOf(words);
  let sum = 0;
  for (let thread = 0; thread < threads; thread++) {
    sum += Atomics.load(words, 1 + threads + thread * statIndex.perThread + index);
  }
  return sum;
}

/** Each thread counts its request before it checks the sum, so that threads cannot exceed the limit together. */
export class RequestCount {
  private readonly words: Int32Array;
  private readonly own: Int32Array;

  constructor(words: Int32Array, thread: number) {
    this.words = words;
    this.own = statsOf(words, thread);
  }

  add(): void {
    Atomics.add(this.own, statIndex.inFlight, 1);
  }

  remove(): void {
    Atomics.sub(this.own, statIndex.inFlight, 1);
  }

  /** Sum over all threads. */
  get total(): number {
    return sumOf(this.words, statIndex.inFlight);
  }
}
