// Named counters shared by all threads of a proxy, such as the usage of a rate limit. The arena is a fixed block of
// shared memory with its own directory, so a thread can find or create counters without asking the main thread. An entry
// is freed when no thread has a lease on it. If the arena is full, each thread counts alone, which is reported.
//
//   head  |  buckets of the directory  |  a byte for each block, 1 if it is in use  |  blocks  |  permanent entries
//
// An entry is one block with its header, followed by its counters. Permanent entries have no lease. They have their own
// area, so that users' objects cannot crowd them out.

import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { type CounterLease, type Counters, privateCounters } from '#proxy/common/process/counter-lease.ts';
import { withLock } from '#proxy/common/process/thread-lock.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';

/** Data threads have the indexes below this one. */
const mainThread = 256;
/** No block below `firstFree` is free. `unshared` has a word for each thread: its leases that found no room. */
const head = { lock: 0, blocks: 1, usedBlocks: 2, firstFree: 3, nextPermanent: 4, unshared: 5, size: 272 } as const;
/** `holders` has a bit for each thread. A permanent entry keeps the bits of all threads that have opened it. */
const header = { hash: 0, next: 2, bucket: 3, blocks: 4, holders: 5 } as const;
const blockWords = 16;
const buckets = 16_384;
export const arenaBlocks = 262_144;
const firstMark = head.size + buckets;
const firstBlock = firstMark + arenaBlocks / 4;
/** The tables of rate limits, budgets and logins take 9.6 Mi words of this, and the instances of functions up to 2.1 Mi. */
const permanentWords = 13 * 1024 * 1024;

/** One thread's use of an entry. */
interface Hold {
  /** The handle that all users in the thread share. */
  readonly counters: { words: Int32Array };
  leases: number;
}

/** Untouched pages cost no memory. */
export function createArena(permanent = permanentWords, blocks = arenaBlocks): SharedArrayBuffer {
  const firstPermanent = firstBlock + blocks * blockWords;
  const words = new Int32Array(new SharedArrayBuffer((firstPermanent + permanent) * Int32Array.BYTES_PER_ELEMENT));
  words[head.blocks] = blocks;
  words[head.nextPermanent] = firstPermanent;
  return words.buffer;
}

/** A thread must take all of its leases on a key through one object. */
export class SharedArena {
  private readonly words: Int32Array;
  private readonly marks: Uint8Array;
  private readonly thread: number;
  private readonly warn: ((key: string) => void) | undefined;
  private readonly logThrottle = new Throttle();
  /** The entries on which this thread has leases, by their position in the arena. */
  private readonly holds = new Map<number, Hold>();
  private readonly unshared = new Set<CounterLease>();
  private mayHaveInherited = true;

  /** `warn` is called with a key that does not fit, at most once a minute. */
  constructor(buffer: SharedArrayBuffer, warn?: (key: string) => void, thread = mainThread) {
    this.words = new Int32Array(buffer);
    this.marks = new Uint8Array(buffer, firstMark * Int32Array.BYTES_PER_ELEMENT, this.at(head.blocks));
    this.warn = warn;
    this.thread = thread;
  }

  /** All threads get the same counters for a key. New counters start at zero, and are permanent without a lease. */
  readonly counters = (key: string, slots: number, lease?: CounterLease): Counters => {
    if (lease?.hasEnded === true) return privateCounters(slots);
    const digest = sha256(`${slots} ${key}`);
    const shared = withLock(this.words, head.lock, () => {
      const entry = this.find(digest) || this.create(digest, slots, lease === undefined);
      if (entry === 0) return null;
      const words = this.words.subarray(entry + blockWords, entry + blockWords + slots);
      Atomics.or(this.words, entry + header.holders + (this.thread >> 5), 1 << (this.thread & 31));
      return this.isPermanent(entry) ? { words } : this.hold(entry, words, lease);
    });
    if (shared === null) this.reportFull(key, lease);
    return shared ?? privateCounters(slots);
  };

  /** The share of the blocks that is in use. */
  get fill(): number {
    return this.at(head.usedBlocks) / this.marks.length;
  }

  /** The size of the permanent entries that a data thread has opened. Their pages become resident as keys arrive. */
  get openedTableBytes(): number {
    let opened = 0;
    for (let entry = firstBlock + this.marks.length * blockWords; entry < this.at(head.nextPermanent);) {
      const words = this.at(entry + header.blocks) * blockWords;
      const dataThreads = this.words.subarray(entry + header.holders, entry + header.holders + mainThread / 32);
      if (dataThreads.some((bits) => bits !== 0)) opened += words;
      // Zero if another thread is just creating the entry.
      if (words === 0) break;
      entry += words;
    }
    return opened * Int32Array.BYTES_PER_ELEMENT;
  }

  /** Whether any thread has a lease on these counters. */
  isLeased(key: string, slots: number): boolean {
    const digest = sha256(`${slots} ${key}`);
    return withLock(this.words, head.lock, () => this.find(digest) !== 0);
  }

  /** The leases that found no room, in the thread that has the most. */
  get unsharedLeases(): number {
    return Math.max(...this.words.subarray(head.unshared, head.unshared + mainThread));
  }

  *states(): Generator<UnitState> {
    const reason = 'the table of shared counters was full; remove limits that you do not need, then restart the proxy';
    for (const { unit } of this.unshared)
      yield {
        unit,
        kind: 'limit',
        subject: 'a limit or circuit breaker',
        state: 'counted per thread',
        degraded: true,
        reason,
      };
  }

  /**
   * A thread inherits the entries of the crashed thread that it replaces, so that the crash resets no limit. It calls this
   * method once it has built its units, to free the entries that it does not need. Further calls do nothing.
   */
  dropInherited(): void {
    if (!this.mayHaveInherited) return;
    this.mayHaveInherited = false;
    this.publishUnshared();
    withLock(this.words, head.lock, () => {
      for (let bucket: number = head.size; bucket < firstMark; bucket++) {
        for (let entry = this.at(bucket); entry !== 0; entry = this.at(entry + header.next))
          if (!this.isPermanent(entry) && !this.holds.has(entry)) this.leave(entry);
      }
    });
  }

  /** Returns the position of the entry, or 0 if there is none. */
  private find(digest: Buffer): number {
    const [first, second] = [digest.readInt32LE(0), digest.readInt32LE(4)];
    for (let entry = this.at(bucketOf(digest)); entry !== 0; entry = this.at(entry + header.next))
      if (this.at(entry + header.hash) === first && this.at(entry + header.hash + 1) === second) return entry;
    return 0;
  }

  /** Returns 0 if there is no room. */
  private create(digest: Buffer, slots: number, isPermanent: boolean): number {
    const blocks = 1 + Math.ceil(slots / blockWords);
    const entry = isPermanent ? this.allocatePermanent(blocks) : this.allocate(blocks);
    if (entry === 0) return 0;
    const bucket = bucketOf(digest);
    this.words.set([digest.readInt32LE(0), digest.readInt32LE(4), this.at(bucket), bucket, blocks], entry);
    this.words[bucket] = entry;
    return entry;
  }

  private allocatePermanent(blocks: number): number {
    const entry = this.at(head.nextPermanent);
    if (entry + blocks * blockWords > this.words.length) return 0;
    this.words[head.nextPermanent] = entry + blocks * blockWords;
    return entry;
  }

  /** Takes the first gap that is large enough, so that few pages are ever touched. */
  private allocate(blocks: number): number {
    const { marks, words } = this;
    let start = marks.indexOf(0, this.at(head.firstFree));
    words[head.firstFree] = start === -1 ? marks.length : start;
    while (start !== -1) {
      let end = start;
      while (end < start + blocks && marks[end] === 0) end++;
      if (end === start + blocks) break;
      start = marks.indexOf(0, end);
    }
    if (start === -1) return 0;
    marks.fill(1, start, start + blocks);
    Atomics.add(words, head.usedBlocks, blocks);
    const entry = firstBlock + start * blockWords;
    words.fill(0, entry, entry + blocks * blockWords);
    return entry;
  }

  private hold(entry: number, words: Int32Array, lease: CounterLease | undefined): Counters {
    const hold = this.holds.getOrInsertComputed(entry, () => ({ counters: { words }, leases: 0 }));
    if (lease?.onEnd(entry, () => this.release(entry, hold)) !== false) hold.leases++;
    return hold.counters;
  }

  private release(entry: number, hold: Hold): void {
    if (--hold.leases > 0) return;
    this.holds.delete(entry);
    // The entry may be reused for another key, so late users of the handle get private counters. These start at zero,
    // because a copy could contain a lock that another thread holds at this moment.
    hold.counters.words = new Int32Array(hold.counters.words.length);
    withLock(this.words, head.lock, () => this.leave(entry));
  }

  /** Frees the entry unless another thread holds it. Its header stays readable until the blocks are reused. */
  private leave(entry: number): void {
    const { words } = this;
    Atomics.and(words, entry + header.holders + (this.thread >> 5), ~(1 << (this.thread & 31)));
    if (words.subarray(entry + header.holders, entry + blockWords).some((bits) => bits !== 0)) return;
    let link = this.at(entry + header.bucket);
    while (this.at(link) !== entry) link = this.at(link) + header.next;
    words[link] = this.at(entry + header.next);
    const [start, blocks] = [(entry - firstBlock) / blockWords, this.at(entry + header.blocks)];
    this.marks.fill(0, start, start + blocks);
    words[head.firstFree] = Math.min(this.at(head.firstFree), start);
    Atomics.sub(words, head.usedBlocks, blocks);
  }

  private reportFull(key: string, lease: CounterLease | undefined): void {
    if (this.logThrottle.allows(performance.now())) this.warn?.(key);
    if (lease === undefined) return;
    this.unshared.add(lease);
    this.publishUnshared();
    lease.onEnd(this.unshared, () => {
      this.unshared.delete(lease);
      this.publishUnshared();
    });
  }

  private publishUnshared(): void {
    this.words[head.unshared + this.thread] = this.unshared.size;
  }

  private isPermanent(entry: number): boolean {
    return entry >= firstBlock + this.marks.length * blockWords;
  }

  private at(index: number): number {
    return this.words[index] ?? 0;
  }
}

function bucketOf(digest: Buffer): number {
  return head.size + (digest.readUInt32LE(8) % buckets);
}
