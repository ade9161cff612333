// Counts the requests in progress at a pool, over all data threads. Each thread also counts its own, so that the main thread
// can release those of a thread that crashed.

const word = { active: 0, refused: 1, threads: 2 } as const;
const maxThreads = 256;

export class Concurrency {
  private readonly words: Int32Array;

  /** Without `shared`, only this object sees the counts. */
  constructor(upstream: string, shared?: { counters(key: string, slots: number): Int32Array }) {
    const slots = word.threads + maxThreads;
    this.words = shared?.counters(`concurrency ${upstream}`, slots) ?? new Int32Array(slots);
  }

  get active(): number {
    return Atomics.load(this.words, word.active);
  }

  get refused(): number {
    return Atomics.load(this.words, word.refused) >>> 0;
  }

  acquire(limit: number, thread = 0): boolean {
    const { words } = this;
    for (let { active } = this; active < limit; { active } = this) {
      if (Atomics.compareExchange(words, word.active, active, active + 1) !== active) continue;
      Atomics.add(words, word.threads + thread, 1);
      return true;
    }
    Atomics.add(words, word.refused, 1);
    return false;
  }

  release(thread = 0): void {
    Atomics.sub(this.words, word.threads + thread, 1);
    Atomics.sub(this.words, word.active, 1);
  }

  releaseAll(thread: number): void {
    Atomics.sub(this.words, word.active, Atomics.exchange(this.words, word.threads + thread, 0));
  }
}
