// Counts the requests in progress at a pool, over all data threads. Each thread also counts its own, so that the main thread
// can release those of a thread that crashed. The rules of a route have one limit for a backend, but each has its own
// counts for the metrics.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import {
  CounterLease,
  type Counters,
  type OpenCounters,
  privateCounters,
} from '#proxy/common/process/counter-lease.ts';

const word = { active: 0, refused: 1, threads: 2 } as const;
const maxThreads = 256;
const slots = word.threads + maxThreads;

type Limit = Pick<UpstreamContent, 'maxConcurrent' | 'routeBackend'>;

export class Concurrency {
  private readonly own: Counters;
  /** The counts that the limit applies to. They are `own` unless the pool belongs to a route. */
  private limited: Counters;
  private max: number;
  /** The requests that this object has admitted and not yet released. */
  private held = 0;
  /** The versions of the pool that use this object. */
  private versions = 1;
  private lease: CounterLease;

  /** Without `shared`, only this object sees the counts. */
  constructor(upstream: string, limit: Limit, shared?: { readonly counters: OpenCounters }) {
    const { maxConcurrent: max = 0, routeBackend } = limit;
    this.max = max;
    const lease = (this.lease = new CounterLease(upstream));
    this.own = shared?.counters(`concurrency ${upstream}`, slots, lease) ?? privateCounters(slots);
    const ofRoute =
      routeBackend === undefined ? undefined : shared?.counters(`limit ${routeBackend} ${max}`, slots, lease);
    this.limited = ofRoute ?? this.own;
  }

  get active(): number {
    return Atomics.load(this.own.words, word.active);
  }

  get refused(): number {
    return Atomics.load(this.own.words, word.refused) >>> 0;
  }

  get isFull(): boolean {
    return Atomics.load(this.limited.words, word.active) >= this.max;
  }

  acquire(thread = 0): boolean {
    const { limited, own } = this;
    for (;;) {
      const active = Atomics.load(limited.words, word.active);
      if (active >= this.max) break;
      if (Atomics.compareExchange(limited.words, word.active, active, active + 1) !== active) continue;
      Atomics.add(limited.words, word.threads + thread, 1);
      if (limited !== own) add(own, thread, 1);
      this.held++;
      return true;
    }
    Atomics.add(own.words, word.refused, 1);
    return false;
  }

  release(thread = 0): void {
    this.held--;
    add(this.own, thread, -1);
    if (this.limited !== this.own) add(this.limited, thread, -1);
    this.freeIfUnused();
  }

  /** The counts stay until the requests in progress have ended. */
  dispose(): void {
    this.versions--;
    this.freeIfUnused();
  }

  private freeIfUnused(): void {
    if (this.versions === 0 && this.held === 0) this.lease.release();
  }

  /** Takes the limit and the lease of the pool's next version. The requests in progress count towards it. */
  changeTo(next: Concurrency, thread = 0): this {
    if (this.limited !== this.own) add(this.limited, thread, -this.held);
    this.limited = next.limited === next.own ? this.own : next.limited;
    if (this.limited !== this.own) add(this.limited, thread, this.held);
    this.max = next.max;
    this.lease.release();
    this.lease = next.lease;
    this.versions++;
    return this;
  }

  /** Releases the requests of a thread that has crashed. */
  releaseAll(thread: number): void {
    for (const { words } of [this.own, this.limited]) {
      Atomics.sub(words, word.active, Atomics.exchange(words, word.threads + thread, 0));
    }
  }
}

function add({ words }: Counters, thread: number, requests: number): void {
  Atomics.add(words, word.threads + thread, requests);
  Atomics.add(words, word.active, requests);
}
