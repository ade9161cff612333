// Named counters shared by all data threads of a proxy, such as the usage of a rate limit. The arena is a fixed block
// of shared memory with its own directory, so a thread can find or create a counter without asking main. Counters are
// never freed. When the arena is full, new counters are per thread, which is reported and counted. Lookups happen when
// a filter is built, never per request.
//
//   words: lock · next free word · entries · lost  |  directory: (hash, hash, offset, slots) × n  |  counters

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { withLock } from '#proxy/common/process/thread-lock.ts';

const word = { lock: 0, next: 1, entries: 2, lost: 3, directory: 4 } as const;
const entryWords = 4;
const directoryEntries = 16_384;
const firstCounter = word.directory + directoryEntries * entryWords;
/** The tables of rate limits and budgets take 9.1 Mi words of this. */
const defaultWords = 13 * 1024 * 1024;

/** Untouched pages cost no memory. */
export function createArena(words = defaultWords): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer(Math.max(words, firstCounter + 1) * Int32Array.BYTES_PER_ELEMENT);
  new Int32Array(buffer)[word.next] = firstCounter;
  return buffer;
}

export class SharedArena {
  private readonly words: Int32Array;
  private readonly full: (key: string) => void;

  /** `full` is called with each key that does not fit. */
  constructor(buffer: SharedArrayBuffer, full: (key: string) => void) {
    this.words = new Int32Array(buffer);
    this.full = full;
  }

  /** Returns the key's counters, which all threads share. They start at zero. */
  counters(key: string, slots: number): Int32Array {
    const digest = sha256(`${slots} ${key}`);
    const offset = withLock(this.words, word.lock, () => this.find(digest, slots));
    if (offset !== 0) return this.words.subarray(offset, offset + slots);
    Atomics.add(this.words, word.lost, 1);
    this.full(key);
    return new Int32Array(slots);
  }

  /** The number of keys that did not fit. */
  get lost(): number {
    return Atomics.load(this.words, word.lost);
  }

  /** Offset of the key's counters, 0 when there is no room for them. */
  private find(digest: Buffer, slots: number): number {
    const { words } = this;
    const first = digest.readInt32LE(0);
    const second = digest.readInt32LE(4);
    let at = digest.readUInt32LE(8) % directoryEntries;
    // The directory is at most three quarters full, so there is always an empty entry.
    for (;;) {
      const entry = word.directory + at * entryWords;
      const offset = words[entry + 2] as number;
      if (offset === 0) return this.make(entry, first, second, slots);
      if (words[entry] === first && words[entry + 1] === second) return offset;
      at = (at + 1) % directoryEntries;
    }
  }

  private make(entry: number, first: number, second: number, slots: number): number {
    const { words } = this;
    const offset = words[word.next] as number;
    const entries = words[word.entries] as number;
    if (entries >= (directoryEntries / 4) * 3 || offset + slots > words.length) return 0;
    words[word.next] = offset + slots;
    words[word.entries] = entries + 1;
    words[entry] = first;
    words[entry + 1] = second;
    words[entry + 2] = offset;
    words[entry + 3] = slots;
    return offset;
  }
}
