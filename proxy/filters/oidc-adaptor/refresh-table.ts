// Lets the data threads of a proxy agree on which of them refreshes a session, and passes the result to the others. All
// OIDCAdaptors share one table of a fixed size. New results overwrite the oldest ones, so a reader must authenticate
// the bytes that it gets. A lost entry only means that another thread repeats the refresh.
//
//   lock · next free byte | entries: (digest, two deadlines, start, length) × n | results, as a ring

import { maxRecordMs } from '#proxy/common/contract/reports/login-refreshes.ts';
import { type Expiry, hasExpired } from '#proxy/common/process/expiry.ts';
import { withLock } from '#proxy/common/process/thread-lock.ts';

export const refreshTableKey = 'login-refreshes';
export const refreshTableWords = 512 * 1024;
/** How long a result is usually kept. The new cookie only arrives with a response, which may be slow. */
export const rememberMs = 60_000;
/** Longer than all requests of a refresh can take. Another thread takes over after that, because the first has ended. */
export const leaseMs = 20_000;

const nextFreeAt = 4;
const entriesAt = 8;
const digestBytes = 16;
/** Byte offsets in an entry. The length is 0 while the refresh is running. */
const field = { monotonic: 16, wall: 24, start: 32, length: 36 } as const;
const entryBytes = 40;
const buckets = 256;
const bucketEntries = 16;
export const refreshTableEntries = buckets * bucketEntries;
const resultsAt = entriesAt + refreshTableEntries * entryBytes;

export class RefreshTable {
  private readonly words: Int32Array;
  private readonly bytes: Buffer;

  constructor(words: Int32Array) {
    this.words = words;
    this.bytes = Buffer.from(words.buffer, words.byteOffset, words.byteLength);
  }

  /** Returns the stored result, if there is one. After `claimed`, the caller has `forMs` to refresh and call finish(). */
  claim(
    digest: Buffer,
    now: number,
    forMs: number,
  ): 'claimed' | 'running' | { readonly result: string; readonly until: Expiry } {
    const { bytes } = this;
    return withLock(this.words, 0, () => {
      const entry = this.entryFor(digest);
      const until = {
        monotonic: bytes.readDoubleLE(entry + field.monotonic),
        wall: bytes.readDoubleLE(entry + field.wall),
      };
      if (hasExpired(until, now) || !this.holds(entry, digest)) {
        this.write(entry, digest, { monotonic: now + forMs, wall: Number.POSITIVE_INFINITY }, '');
        return 'claimed';
      }
      const start = bytes.readUInt32LE(entry + field.start);
      const length = bytes.readUInt32LE(entry + field.length);
      return length === 0 ? 'running' : { result: bytes.toString('base64url', start, start + length), until };
    });
  }

  /** `result` is in base64url. */
  finish(digest: Buffer, result: string, until: Expiry): void {
    withLock(this.words, 0, () => this.write(this.entryFor(digest), digest, until, result));
  }

  /** The share of the entries or of the ring that unexpired refreshes take, whichever is larger. */
  fill(now: number): number {
    const { bytes } = this;
    let [entries, resultBytes] = [0, 0];
    for (let entry = entriesAt; entry < resultsAt; entry += entryBytes) {
      if (bytes.readDoubleLE(entry + field.monotonic) <= now) continue;
      entries++;
      resultBytes += bytes.readUInt32LE(entry + field.length);
    }
    return Math.min(1, Math.max(entries / refreshTableEntries, resultBytes / (bytes.length - resultsAt)));
  }

  /** The entry with this digest, or else the entry of its bucket that is needed least. */
  private entryFor(digest: Buffer): number {
    const first = entriesAt + (digest.readUInt16LE(0) % buckets) * bucketEntries * entryBytes;
    let leastNeeded = first;
    for (let entry = first; entry < first + bucketEntries * entryBytes; entry += entryBytes) {
      if (this.holds(entry, digest)) return entry;
      if (this.neededUntil(entry) < this.neededUntil(leastNeeded)) leastNeeded = entry;
    }
    return leastNeeded;
  }

  private neededUntil(entry: number): number {
    const deadline = this.bytes.readDoubleLE(entry + field.monotonic);
    const isRunning = deadline > 0 && this.bytes.readUInt32LE(entry + field.length) === 0;
    // A lease is shorter than the life of a result, so by its deadline alone a running refresh would be dropped first.
    return isRunning ? deadline + maxRecordMs : deadline;
  }

  private holds(entry: number, digest: Buffer): boolean {
    return digest.compare(this.bytes, entry, entry + digestBytes, 0, digestBytes) === 0;
  }

  private write(entry: number, digest: Buffer, until: Expiry, result: string): void {
    const { bytes } = this;
    const nextFree = bytes.readUInt32LE(nextFreeAt);
    const start = nextFree === 0 || nextFree + result.length >= bytes.length ? resultsAt : nextFree;
    const length = bytes.write(result, start, 'base64url');
    bytes.writeUInt32LE(start + length, nextFreeAt);
    digest.copy(bytes, entry, 0, digestBytes);
    bytes.writeDoubleLE(until.monotonic, entry + field.monotonic);
    bytes.writeDoubleLE(until.wall, entry + field.wall);
    bytes.writeUInt32LE(start, entry + field.start);
    bytes.writeUInt32LE(length, entry + field.length);
  }
}
