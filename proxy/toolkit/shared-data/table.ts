// The shared data of one filter in one proxy: a hash table in shared memory, under one lock. Data threads read and
// write it, and mark what they change. The main thread collects the changes and writes back those of other proxies
// (replica.ts).
//
//   control words │ index by hash │ entries │ changed entries │ heap: key, value, spare room
//
// Keys and values are byte strings, with one character per byte. A deleted key counts against no limit. Its
// entry stays for the main thread to see, until the room is needed.

import { randomInt } from 'node:crypto';
import { dataLimits } from '#proxy/common/contract/reports/shared-data.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { withLock } from '#proxy/common/process/thread-lock.ts';

/** The table has no room, or a key or value is too long. */
export class DataLimitError extends Error {}

/** How an entry has changed since the main thread last saw it. */
export const changes = { none: 0, added: 1, put: 2 } as const;
export type Change = (typeof changes)[keyof typeof changes];

/** Proxies fill the table at the same time, so there is room for twice what one of them may write. */
const reserve = 2;
const maxEntries = dataLimits.keys * reserve;
const heapBytes = dataLimits.bytes * reserve;
const indexSlots = 65_536;

const word = {
  lock: 0,
  seed: 1,
  entries: 2,
  top: 3,
  usedBytes: 4,
  changed: 5,
  deleted: 6,
  deletedBytes: 7,
  clears: 8,
} as const;
const field = { offset: 0, keyLength: 1, valueLength: 2, room: 3, change: 4, isDeleted: 5, isSettled: 6 } as const;
const entryWords = 7;
const indexAt = 16;
const entriesAt = indexAt + indexSlots;
const changedAt = entriesAt + maxEntries * entryWords;
const words = changedAt + maxEntries;
/** A bit of `field.change`: the entry is in the list of changed entries. */
const listed = 4;
/** Any 64-bit integer fits, so counters stay in place. */
const leastRoom = 20;
const maxCountedPrefixes = 64;

/** Untouched pages cost no memory. */
export function createTableMemory(): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer(words * Int32Array.BYTES_PER_ELEMENT + heapBytes);
  new Int32Array(buffer)[word.seed] = randomInt(2 ** 31);
  return buffer;
}

export class DataTable {
  private readonly words: Int32Array;
  private readonly heap: Buffer;
  /** By prefix: how many of the first `seen` entries have it. */
  private readonly counted = new Map<string, { seen: number; count: number }>();
  private countedClears = 0;

  constructor(buffer: SharedArrayBuffer) {
    this.words = new Int32Array(buffer, 0, words);
    this.heap = Buffer.from(buffer, this.words.byteLength);
  }

  get keys(): number {
    return this.entries - this.at(word.deleted);
  }

  get bytes(): number {
    return this.at(word.usedBytes) - this.at(word.deletedBytes);
  }

  private get entries(): number {
    return this.at(word.entries);
  }

  /** Empty if there is none. */
  get(key: string): string {
    return withLock(this.words, word.lock, () => this.valueOf(this.find(key)));
  }

  /** Replaces the value in one step, and returns the new one. Null deletes the key. Throws DataLimitError. */
  update(key: string, change: Change, next: (value: string) => string | null): string {
    if (key.length > dataLimits.keyBytes) throw new DataLimitError(`a key has more than ${dataLimits.keyBytes} bytes`);
    return withLock(this.words, word.lock, () => {
      this.reclaim();
      const found = this.find(key);
      const value = next(this.valueOf(found));
      if (value === null) {
        if (this.delete(found, key)) this.mark(found, changes.put);
        return '';
      }
      if (value.length > dataLimits.valueBytes) {
        throw new DataLimitError(`a value has more than ${dataLimits.valueBytes} bytes`);
      }
      const entry = this.write(found, key, value, 1);
      if (entry === -1) {
        const limits = `${dataLimits.keys} keys or ${sizeText(dataLimits.bytes)}`;
        throw new DataLimitError(`the shared data is full (${limits}); delete it, or change \`sharedData.version\``);
      }
      this.mark(entry, change);
      return value;
    });
  }

  countKeys(prefix: string): number {
    if (prefix.length > dataLimits.keyBytes) return 0;
    return withLock(this.words, word.lock, () => {
      if (this.countedClears !== this.at(word.clears) || this.counted.size > maxCountedPrefixes) this.counted.clear();
      this.countedClears = this.at(word.clears);
      const known = this.counted.get(prefix) ?? { seen: 0, count: 0 };
      this.counted.set(prefix, known);
      for (; known.seen < this.entries; known.seen++) {
        const entry = entryAt(known.seen);
        if (this.has(entry) && this.startsWith(entry, prefix)) known.count++;
      }
      return known.count;
    });
  }

  /** For the main thread: the keys that have changed since the last call. Pass each to settle(). */
  takeChangedKeys(): string[] {
    if (Atomics.load(this.words, word.changed) === 0) return [];
    return withLock(this.words, word.lock, () => {
      const entries = this.words.subarray(changedAt, changedAt + this.at(word.changed));
      this.words[word.changed] = 0;
      for (const entry of entries) this.words[entry + field.change] = this.at(entry + field.change) & ~listed;
      return Array.from(entries, (entry) => this.keyOf(entry));
    });
  }

  /**
   * For the main thread: atomically replaces a value with the result of `next`, which also gets the data threads'
   * pending change. Null stands for a missing key. Returns false if the table is full.
   */
  settle(key: string, next: (value: string | null, change: Change) => string | null): boolean {
    return withLock(this.words, word.lock, () => {
      this.reclaim();
      const found = this.find(key);
      const state = found === -1 ? 0 : this.at(found + field.change);
      const value = next(this.has(found) ? this.valueOf(found) : null, (state & ~listed) as Change);
      if (found !== -1) this.words[found + field.change] = state & listed;
      if (value === null) this.delete(found, key);
      const entry = value === null ? found : this.write(found, key, value, reserve);
      if (entry !== -1) this.words[entry + field.isSettled] = 1;
      return value === null || entry !== -1;
    });
  }

  clear(): void {
    withLock(this.words, word.lock, () => {
      if (this.entries > 0) this.words.fill(0, indexAt, entriesAt);
      this.words.fill(0, word.entries, word.clears);
      this.words[word.clears] = this.at(word.clears) + 1;
    });
  }

  private at(index: number): number {
    return this.words[index] as number;
  }

  /** A put takes precedence over the adds that follow it, because its value includes them. */
  private mark(entry: number, change: Change): void {
    const state = this.at(entry + field.change);
    this.words[entry + field.change] = listed | Math.max(state & ~listed, change);
    if ((state & listed) !== 0) return;
    this.words[changedAt + this.at(word.changed)] = entry;
    this.words[word.changed] = this.at(word.changed) + 1;
  }

  /** The key's slot in the index, or the free slot where it belongs. */
  private slotOf(key: string): number {
    let hash = this.at(word.seed);
    for (let i = 0; i < key.length; i++) {
      hash = Math.imul(hash ^ key.charCodeAt(i), 0x5bd1e995);
      hash ^= hash >>> 15;
    }
    for (; ; hash++) {
      const slot = indexAt + (hash & (indexSlots - 1));
      const entry = this.at(slot);
      if (entry === 0 || (this.at(entry + field.keyLength) === key.length && this.startsWith(entry, key))) return slot;
    }
  }

  /** The first word of the entry, or -1. */
  private find(key: string): number {
    return key.length > dataLimits.keyBytes ? -1 : this.at(this.slotOf(key)) || -1;
  }

  private startsWith(entry: number, prefix: string): boolean {
    if (this.at(entry + field.keyLength) < prefix.length) return false;
    const offset = this.at(entry + field.offset);
    for (let i = 0; i < prefix.length; i++) if (this.heap[offset + i] !== prefix.charCodeAt(i)) return false;
    return true;
  }

  private keyOf(entry: number): string {
    const offset = this.at(entry + field.offset);
    return this.heap.toString('latin1', offset, offset + this.at(entry + field.keyLength));
  }

  private valueOf(entry: number): string {
    if (entry === -1) return '';
    const start = this.at(entry + field.offset) + this.at(entry + field.keyLength);
    return this.heap.toString('latin1', start, start + this.at(entry + field.valueLength));
  }

  /** Returns the entry, or -1 if the table would exceed its limits times `factor`. */
  private write(found: number, key: string, value: string, factor: number): number {
    const room = Math.max(leastRoom, value.length);
    const fits = this.has(found) && room <= this.at(found + field.room) && room * 2 > this.at(found + field.room);
    const entry = fits ? found : this.place(found, key, room, factor);
    if (entry === -1) return -1;
    this.heap.write(value, this.at(entry + field.offset) + key.length, 'latin1');
    this.words[entry + field.valueLength] = value.length;
    return entry;
  }

  private place(found: number, key: string, room: number, factor: number): number {
    const size = key.length + room;
    const growth = found === -1 ? size : room - this.at(found + field.room);
    const isNew = !this.has(found);
    const added = isNew ? size : growth;
    if (added > 0 && this.bytes + added > dataLimits.bytes * factor) return -1;
    if (isNew && this.keys >= dataLimits.keys * factor) return -1;
    if (this.at(word.usedBytes) + growth > heapBytes || (found === -1 && this.entries === maxEntries)) return -1;
    if (isNew && found !== -1) this.countDeleted(found, -1);
    const slot = this.slotOf(key);
    if (this.at(word.top) + size > heapBytes) this.compact(found);
    const entry = found === -1 ? entryAt(this.entries) : found;
    const offset = this.at(word.top);
    this.heap.write(key, offset, 'latin1');
    this.words.set([offset, key.length, 0, room], entry);
    this.words[word.top] = offset + size;
    this.words[word.usedBytes] = this.at(word.usedBytes) + growth;
    if (found !== -1) return entry;
    this.words.fill(0, entry + field.change, entry + entryWords);
    this.words[word.entries] = this.entries + 1;
    this.words[slot] = entry;
    return entry;
  }

  private has(entry: number): boolean {
    return entry !== -1 && this.at(entry + field.isDeleted) === 0;
  }

  private sizeOf(entry: number): number {
    return this.at(entry + field.keyLength) + this.at(entry + field.room);
  }

  /** False if there is no such key. */
  private delete(entry: number, key: string): boolean {
    if (!this.has(entry)) return false;
    this.write(entry, key, '', reserve);
    this.countDeleted(entry, 1);
    return true;
  }

  private countDeleted(entry: number, step: 1 | -1): void {
    this.words[entry + field.isDeleted] = Number(step === 1);
    this.words[word.deleted] = this.at(word.deleted) + step;
    this.words[word.deletedBytes] = this.at(word.deletedBytes) + step * this.sizeOf(entry);
    // Makes countKeys() start over.
    this.words[word.clears] = this.at(word.clears) + 1;
  }

  /**
   * Compacts the entries when the table is nearly full. A deleted entry is dropped, unless the main thread knows its
   * key and has not collected the deletion yet.
   */
  private reclaim(): void {
    const freeBytes = heapBytes - this.at(word.usedBytes);
    const hasRoom = this.entries < maxEntries && freeBytes >= dataLimits.keyBytes + dataLimits.valueBytes;
    if (hasRoom || this.at(word.deleted) === 0) return;
    const end = entryAt(this.entries);
    this.words.fill(0, indexAt, entriesAt);
    this.words[word.entries] = this.words[word.changed] = 0;
    for (let from = entriesAt; from < end; from += entryWords) {
      const change = (this.at(from + field.change) & ~listed) as Change;
      if (!this.has(from) && (change === changes.none || this.at(from + field.isSettled) === 0)) {
        this.countDeleted(from, -1);
        this.words[word.usedBytes] = this.at(word.usedBytes) - this.sizeOf(from);
        continue;
      }
      const entry = entryAt(this.entries);
      this.words.copyWithin(entry, from, from + entryWords);
      this.words[word.entries] = this.entries + 1;
      this.words[this.slotOf(this.keyOf(entry))] = entry;
      this.words[entry + field.change] = changes.none;
      if (change !== changes.none) this.mark(entry, change);
    }
  }

  /** Leaves out the entry that is about to move. */
  private compact(moving: number): void {
    const former = Buffer.from(this.heap.subarray(0, this.at(word.top)));
    let top = 0;
    for (let entry = entriesAt; entry < entryAt(this.entries); entry += entryWords) {
      if (entry === moving) continue;
      const offset = this.at(entry + field.offset);
      const size = this.sizeOf(entry);
      this.words[entry + field.offset] = top;
      top += former.copy(this.heap, top, offset, offset + size);
    }
    this.words[word.top] = top;
  }
}

function entryAt(index: number): number {
  return entriesAt + index * entryWords;
}
