// Limits client connections on all ports together, so that file descriptors remain for upstream connections, admin pages and
// files. Threads share the counters. Each thread also has its own counter, so that its connections can be subtracted if it
// crashes.
//
//   word 0: of all threads · 1 … n: of each thread

export function createClientCounters(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer((1 + threads) * Int32Array.BYTES_PER_ELEMENT);
}

/** Subtracts the connections of a thread that has ended. */
export function forgetClients(buffer: SharedArrayBuffer, thread: number): void {
  const counts = new Int32Array(buffer);
  Atomics.sub(counts, 0, Atomics.exchange(counts, 1 + thread, 0));
}

export class ClientSlots {
  /** 0 means unlimited. */
  readonly max: number;
  private readonly counts: Int32Array;
  private readonly share: number;

  constructor(max: number, buffer = createClientCounters(1), thread = 0) {
    this.max = max;
    this.counts = new Int32Array(buffer);
    this.share = 1 + thread;
  }

  get open(): number {
    return Atomics.load(this.counts, 0);
  }

  take(): boolean {
    if (Atomics.add(this.counts, 0, 1) >= this.max && this.max > 0) {
      Atomics.sub(this.counts, 0, 1);
      return false;
    }
    Atomics.add(this.counts, this.share, 1);
    return true;
  }

  leave(): void {
    Atomics.sub(this.counts, 0, 1);
    Atomics.sub(this.counts, this.share, 1);
  }
}
