// The newest traced request in each bucket of the duration histograms, in shared memory. Each data thread writes to a
// table of its own, and the main thread reads them during a scrape.
//
// The table has a fixed size, whatever the number of routes. Slots that are 1,024 apart share their entries, but buckets
// never do, so the many fast requests cannot displace a slow one.

export interface Exemplar {
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  readonly seconds: number;
  /** The end of the request, in milliseconds since 1970. */
  readonly time: number;
}

export const exemplarsPerBucket = 1024;

/** An entry in 32-bit words. `version` is odd during a write. The duration and the time follow as doubles. */
const word = { version: 0, slot: 1, traceId: 2, perEntry: 10 } as const;
const double = { seconds: 3, time: 4, perEntry: 5 } as const;

export function exemplarBytes(buckets: number): number {
  return buckets * exemplarsPerBucket * word.perEntry * Uint32Array.BYTES_PER_ELEMENT;
}

export class ExemplarTable {
  private readonly words: Uint32Array;
  private readonly doubles: Float64Array;
  private readonly buckets: number;
  /** A request is stored for several slots in a row, so its id is parsed once. */
  private parsedId = '';
  private readonly parsed = new Uint32Array(4);

  /** The table occupies `memory` from `offset` to the end. If that is empty, it stores nothing. */
  constructor(memory: SharedArrayBuffer, offset: number) {
    this.words = new Uint32Array(memory, offset);
    this.doubles = new Float64Array(memory, offset);
    this.buckets = this.words.byteLength / exemplarBytes(1);
  }

  write(slot: number, bucket: number, { traceId, seconds, time }: Exemplar): void {
    if (bucket >= this.buckets) return;
    const { words, doubles } = this;
    const entry = entryOf(slot, bucket);
    const at = entry * word.perEntry;
    // `| 1` also works if a thread crashed in the middle of a write.
    const writing = (words[at + word.version] as number) | 1;
    Atomics.store(words, at + word.version, writing);
    words[at + word.slot] = slot;
    words.set(this.wordsOf(traceId), at + word.traceId);
    doubles[entry * double.perEntry + double.seconds] = seconds;
    doubles[entry * double.perEntry + double.time] = time;
    Atomics.store(words, at + word.version, writing + 1);
  }

  /** null if the bucket has none, or if it is being replaced right now. */
  read(slot: number, bucket: number): Exemplar | null {
    const { words, doubles } = this;
    const entry = entryOf(slot, bucket);
    const at = entry * word.perEntry;
    if (words[at + word.slot] !== slot) return null;
    const version = Atomics.load(words, at + word.version);
    let traceId = '';
    for (let i = 0; i < 4; i++) traceId += (words[at + word.traceId + i] as number).toString(16).padStart(8, '0');
    const seconds = doubles[entry * double.perEntry + double.seconds] as number;
    const time = doubles[entry * double.perEntry + double.time] as number;
    const isOfSlot = words[at + word.slot] === slot;
    const isWhole = version % 2 === 0 && Atomics.load(words, at + word.version) === version;
    return isOfSlot && isWhole ? { traceId, seconds, time } : null;
  }

  /** Called when a slot is reassigned to another name. */
  forget(slot: number): void {
    for (let bucket = 0; bucket < this.buckets; bucket++) {
      const at = entryOf(slot, bucket) * word.perEntry + word.slot;
      if (this.words[at] === slot) this.words[at] = 0;
    }
  }

  private wordsOf(traceId: string): Uint32Array {
    if (traceId === this.parsedId) return this.parsed;
    this.parsedId = traceId;
    // B3 also allows 64-bit ids.
    const digits = traceId.padStart(32, '0');
    for (let i = 0; i < 4; i++) this.parsed[i] = Number.parseInt(digits.slice(i * 8, i * 8 + 8), 16);
    return this.parsed;
  }
}

function entryOf(slot: number, bucket: number): number {
  return bucket * exemplarsPerBucket + (slot % exemplarsPerBucket);
}
