// What each data thread publishes in shared memory four times a second, for the other threads and for the main thread.

const word = { ticks: 0, originSockets: 1, perThread: 2 } as const;

export function createThreadLoads(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(threads * word.perThread * Int32Array.BYTES_PER_ELEMENT);
}

export class ThreadLoads {
  private readonly words: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.words = new Int32Array(buffer);
  }

  publish(thread: number, originSockets: number): void {
    Atomics.add(this.words, thread * word.perThread + word.ticks, 1);
    Atomics.store(this.words, thread * word.perThread + word.originSockets, originSockets);
  }

  /** This number changes for as long as the thread's event loop turns. */
  ticks(thread: number): number {
    return Atomics.load(this.words, thread * word.perThread + word.ticks);
  }

  /** The connections of all threads to upstream servers. */
  get originSockets(): number {
    let sum = 0;
    for (let at = word.originSockets; at < this.words.length; at += word.perThread) sum += Atomics.load(this.words, at);
    return sum;
  }
}
