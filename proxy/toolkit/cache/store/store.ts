// A data thread's access to the cache of the proxy. It keeps decoded copies of the records that it has used last, so that a
// hit on a popular URL needs neither a digest nor a copy. A copy is only used while its record is still in the ring.

import { LRUCache } from 'lru-cache';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { PendingFetches } from './flights.ts';
import type { CacheMemory, Segment } from './memory.ts';
import type { CacheDirectory, Entry, StoredResponse } from './records.ts';
import { type Handle, noBytes, Ring } from './ring.ts';

/** Estimated size of the objects of a copy. */
const bytesPerCopy = 600;

export class CacheStore {
  readonly flights: PendingFetches;
  private readonly memory: CacheMemory;
  private readonly ring: Ring;
  private readonly copies: LRUCache<string, Entry<unknown>>;

  constructor(memory: CacheMemory, thread: number) {
    this.memory = memory;
    this.ring = new Ring(memory);
    this.flights = new PendingFetches(memory, thread);
    this.copies = new LRUCache({ maxSize: memory.segmentBytes });
  }

  get maxRecordBytes(): number {
    return this.memory.segmentBytes;
  }

  directory(key: string): CacheDirectory | null {
    return this.get<CacheDirectory>(key)?.record ?? null;
  }

  response(key: string): Entry | null {
    return this.get(key);
  }

  /** The body of a response in another coding. It only exists among the copies of this thread. */
  encoded(entry: Entry, coding: string): Buffer | null {
    const copy = this.copies.get(`${coding}\n${entry.record.key}`);
    return copy?.slot === entry.slot && copy.serial === entry.serial ? copy.body : null;
  }

  putEncoded({ slot, serial, record }: Entry, coding: string, body: Buffer): void {
    const size = bytesPerCopy + 2 * record.key.length + body.buffer.byteLength;
    this.copies.set(`${coding}\n${record.key}`, { slot, serial, record: null, body }, { size });
  }

  putDirectory(directory: CacheDirectory): void {
    this.ring.write(sha256(directory.key), 0, { text: JSON.stringify(directory), body: noBytes });
  }

  putResponse(response: StoredResponse, body: Buffer): Handle | null {
    return this.ring.write(sha256(response.key), ownerOf(response.unit), { text: JSON.stringify(response), body });
  }

  remove(handle: Handle): void {
    this.ring.remove(handle);
  }

  /** Invalidates all responses of a directory, including those that are being fetched. */
  invalidate(key: string): void {
    this.flights.noteChange(key);
    const handle = this.ring.find(sha256(key));
    if (handle !== null) this.ring.remove(handle);
  }

  /** The main thread has shrunk the store. */
  replaceSegments(segments: readonly Segment[]): void {
    Object.assign(this.memory.segments, segments);
    this.copies.clear();
  }

  private get<T extends { readonly key: string }>(key: string): Entry<T> | null {
    // The form of a key determines the type of its record.
    const copy = this.copies.get(key) as Entry<T> | undefined;
    const entry = copy !== undefined && this.ring.has(copy) ? copy : this.load<T>(key);
    if (entry !== null) this.ring.touch(entry);
    return entry;
  }

  private load<T extends { readonly key: string }>(key: string): Entry<T> | null {
    const handle = this.ring.find(sha256(key));
    const content = handle === null ? null : this.ring.read(handle, 'all');
    if (handle === null || content === null) return null;
    const { text, body } = content;
    const record = JSON.parse(text) as T;
    if (record.key !== key) return null;
    const entry = { slot: handle.slot, serial: handle.serial, record, body };
    this.copies.set(record.key, entry, { size: bytesPerCopy + 2 * text.length + body.length });
    return entry;
  }
}

/** Marks the responses of a pipeline in the index. Never 0, which marks directories. */
export function ownerOf(unit: string): number {
  return sha256(unit).readInt32LE(0) || 1;
}

/** The pipeline only passes the store on, so its type is checked here. Call it while the filter is being built. */
export function cacheStoreOf(scope: { cacheStore(): object }): CacheStore {
  const store = scope.cacheStore();
  if (store instanceof CacheStore) return store;
  throw new TypeError('the data thread has no cache');
}
