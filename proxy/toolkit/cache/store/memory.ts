// The shared memory of a proxy's cache. The main thread creates it; pages cost nothing until they are written to.

export const segmentCount = 16;
export const slotsPerBucket = 16;
/** Words of a slot in the index. A slot is empty if its serial number is 0. */
export const slotWord = { serial: 0, hash: 1, position: 2, length: 3, owner: 4 } as const;
export const slotWords = 5;
export const flightCount = 16_384;
/** `generations` is followed by one word for each segment. */
export const controlWord = { lock: 0, serial: 1, active: 2, current: 3, used: 4, evicted: 5, generations: 6 } as const;

const bytesPerSlot = 512;
const pageBytes = 4096;

export interface Segment {
  /** Increases when the main thread replaces the buffer to free its memory. */
  readonly generation: number;
  readonly buffer: SharedArrayBuffer;
}

export interface CacheMemory {
  readonly control: Int32Array;
  readonly index: Int32Array;
  /** The tables of flights.ts. */
  readonly leases: Int32Array;
  readonly uncacheable: Int32Array;
  readonly changes: Int32Array;
  /** Two words for each flight: its tag, and the time. */
  readonly failures: Int32Array;
  readonly segmentBytes: number;
  /** Changed in place, so that the start options of a thread do not keep a replaced buffer alive. */
  readonly segments: Segment[];
}

export function createCacheMemory(bytes: number): CacheMemory {
  const segmentBytes = Math.ceil(bytes / segmentCount / pageBytes) * pageBytes;
  const control = words(controlWord.generations + segmentCount);
  control[controlWord.active] = segmentCount;
  return {
    control,
    index: words(Math.ceil(bytes / bytesPerSlot / slotsPerBucket) * slotsPerBucket * slotWords),
    leases: words(flightCount),
    uncacheable: words(flightCount),
    changes: words(flightCount),
    failures: words(2 * flightCount),
    segmentBytes,
    segments: Array.from({ length: segmentCount }, () => ({
      generation: 0,
      buffer: segmentBuffer(segmentBytes),
    })),
  };
}

/**
 * V8 maps a growable buffer directly from the kernel. An ordinary one comes from malloc, which keeps freed blocks of this
 * size, and touches all their pages when it reuses them.
 */
export function segmentBuffer(bytes: number): SharedArrayBuffer {
  return new SharedArrayBuffer(bytes, { maxByteLength: bytes });
}

function words(count: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(count * Int32Array.BYTES_PER_ELEMENT));
}
