// Counts the requests in progress at a pool, over all data threads. Each thread also counts its own, so that the main thread
// can release those of a thread that crashed. The rules of a route have one limit for a backend, but each has its own
// counts for the metrics.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';

const word = { active: 0, refused: 1, threads: 2 } as const;
const maxThreads = 256;
const slots = word.threads + maxThreads;

type Limit = Pick<UpstreamContent, 'maxConcurrent' | 'routeBackend'>;

export class Concurrency {
  private readonly own: Int32Array;
  /** The counts that the limit applies to. They are `own` unless the pool belongs to a route. */
  private limited: Int32Array;
  private max: number;
  /** The requests that this object has admitted and not yet released. */
  private held = 0;

  /** Without `shared`, only this object sees the counts. */
  constructor(upstream: string, limit: Limit, shared?: { counters(key: string, slots: number): Int32Array }) {
    const { maxConcurrent: max = 0, routeBackend } = limit;
    this.max = max;
    this.own = shared?.counters(`concurrency ${upstream}`, slots) ?? new Int32Array(slots);
    const ofRoute = routeBackend === undefined ? undefined : shared?.counters(`limit ${routeBackend} ${max}`, slots);
    this.limited = ofRoute ?? this.own;
  }

  get active(): number {
    return Atomics.load(this.own, word.active);
  }

  get refused(): number {
    return Atomics.load(this.own, word.refused) >>> 0;
  }

  get isFull(): boolean {
    return Atomics.load(this.limited, word.active) >= this.max;
  }

  acquire(thread = 0): boolean {
    const { limited, own } = this;
    for (;;) {
      const active = Atomics.load(limited, word.active);
      if (active >= this.max) break;
      if (Atomics.compareExchange(limited, word.active, active, active + 1) !== active) continue;
      Atomics.add(limited, word.threads + thread, 1);
      if (limited !== own) add(own, thread, 1);
      this.held++;
      return true;
    }
    Atomics.add(own, word.refused, 1);
    return false;
  }

  release(thread = 0): void {
    this.held--;
    add(this.own, thread, -1);
    if (this.limited !== this.own) add(this.limited, thread, -1);
  }

  /** Takes the limit of the pool's next version. The requests in progress count towards it. */
  changeTo(next: Concurrency, thread = 0): this {
    if (this.limited !== this.own) add(this.limited, thread, -this.held);
    this.limited = next.limited === next.own ? this.own : next.limited;
    if (this.limited !== this.own) add(this.limited, thread, this.held);
    this.max = next.max;
    return this;
  }

  /** Releases the requests of a thread that has crashed. */
  releaseAll(thread: number): void {
    for (const words of [this.own, this.limited]) {
      Atomics.sub(words, word.active, Atomics.exchange(words, word.threads + thread, 0));
    }
  }
}

function add(words: Int32Array, thread: number, requests: number): void {
  Atomics.add(words, word.threads + thread, requests);
  Atomics.add(words, word.active, requests);
}
