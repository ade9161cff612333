// Limits that apply to a whole proxy, in memory that its data threads share. Each thread also records its own usage, so
// that the replacement of a crashed thread can release it when it first opens the counter.

import { randomInt } from 'node:crypto';
import type { ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { lock, unlock } from '#proxy/common/process/thread-lock.ts';
import type { CounterLease, Counters } from '#proxy/common/process/counter-lease.ts';

/** A counter with a limit. A thread must have only one object per key. */
export class Slots {
  /** The total, then the share of each thread. */
  private readonly counters: Counters;
  private readonly own: number;

  constructor(key: string, { shared, index, count }: ThreadDeps, lease: CounterLease) {
    this.counters = shared(key, 1 + count, lease);
    this.own = 1 + index;
    this.releaseAll();
    lease.onEnd(this, () => this.releaseAll());
  }

  get taken(): number {
    return Atomics.load(this.counters.words, 0);
  }

  take(limit: number): boolean {
    for (let { taken } = this; taken < limit; { taken } = this) {
      if (Atomics.compareExchange(this.counters.words, 0, taken, taken + 1) !== taken) continue;
      Atomics.add(this.counters.words, this.own, 1);
      return true;
    }
    return false;
  }

  release(): void {
    Atomics.sub(this.counters.words, this.own, 1);
    Atomics.sub(this.counters.words, 0, 1);
  }

  private releaseAll(): void {
    Atomics.sub(this.counters.words, 0, Atomics.exchange(this.counters.words, this.own, 0));
  }
}

/** Two words of a hash. */
export type InstanceKey = readonly [number, number];

const buckets = 512;
const ways = 16;
export const maxBusyInstances = buckets * ways;
const word = { salt: 0, lock: 1, entries: 2 } as const;
const field = { first: 0, second: 1, total: 2, threads: 3 } as const;

function openInstanceTable({ shared, count }: Pick<ThreadDeps, 'shared' | 'count'>): Int32Array {
  return shared('function instances', word.entries + maxBusyInstances * (field.threads + count)).words;
}

/** The share of the entries of InstanceSlots that is in use. */
export function instanceTableFill(threads: Pick<ThreadDeps, 'shared' | 'count'>): number {
  const words = openInstanceTable(threads);
  let busy = 0;
  for (let entry: number = word.entries; entry < words.length; entry += field.threads + threads.count)
    if (words[entry + field.total] !== 0) busy++;
  return busy / maxBusyInstances;
}

/** Requests in progress at each instance that has a `concurrency`. An instance has an entry only while it is busy. */
export class InstanceSlots {
  private readonly words: Int32Array;
  private readonly entryWords: number;
  private readonly own: number;

  constructor({ shared, index, count }: ThreadDeps) {
    this.entryWords = field.threads + count;
    this.own = field.threads + index;
    const words = (this.words = openInstanceTable({ shared, count }));
    // The salt prevents anyone from choosing names that fill the bucket of another tenant's instance.
    Atomics.compareExchange(words, word.salt, 0, randomInt(1, 2 ** 31));
    for (let entry: number = word.entries; entry < words.length; entry += this.entryWords) {
      if (words[entry + this.own] === 0) continue;
      Atomics.sub(words, entry + field.total, Atomics.exchange(words, entry + this.own, 0));
    }
  }

  keyOf(name: string): InstanceKey {
    const digest = sha256(`${this.words[word.salt]} ${name}`);
    return [digest.readInt32LE(0), digest.readInt32LE(4)];
  }

  /** Returns the handle for release(), or 0 if the instance is at its limit. */
  take(key: InstanceKey, limit: number): number {
    const { words } = this;
    lock(words, word.lock);
    let entry = this.entryOf(key);
    if (entry !== 0 && Atomics.load(words, entry + field.total) >= limit) entry = 0;
    if (entry !== 0) {
      Atomics.add(words, entry + field.total, 1);
      Atomics.add(words, entry + this.own, 1);
    }
    unlock(words, word.lock);
    return entry;
  }

  release(entry: number): void {
    Atomics.sub(this.words, entry + this.own, 1);
    Atomics.sub(this.words, entry + field.total, 1);
  }

  /** 0 if other instances use the whole bucket. */
  private entryOf([first, second]: InstanceKey): number {
    const { words, entryWords } = this;
    const start = word.entries + ((first >>> 0) % buckets) * ways * entryWords;
    let free = 0;
    for (let entry = start; entry < start + ways * entryWords; entry += entryWords) {
      if (words[entry + field.first] === first && words[entry + field.second] === second) return entry;
      if (free === 0 && Atomics.load(words, entry + field.total) === 0) free = entry;
    }
    if (free === 0) return 0;
    words[free + field.first] = first;
    words[free + field.second] = second;
    return free;
  }
}
