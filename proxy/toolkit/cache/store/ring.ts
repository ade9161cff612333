// Records in shared memory: a ring of segments that is written in order, and a hash index into it. When the ring is full,
// the oldest segment is emptied. Records that are in use are moved ahead before that happens.
//
//   index:    bucket ─▶ 16 slots (serial, hash, position, length, owner)
//   segment:  [text length · text · body] [ … ]
//
// Only writers take the lock. A reader copies a record and then checks that its slot is unchanged. A writer sets the serial
// number last, so the ring is consistent at every step, and the lock of a thread that has died can simply be released.

import { tryLock, unlock } from '#proxy/common/process/thread-lock.ts';
import {
  type CacheMemory,
  controlWord,
  segmentBuffer,
  segmentCount,
  slotsPerBucket,
  slotWord,
  slotWords,
} from './memory.ts';

/** Identifies one record for as long as it is stored. */
export interface Handle {
  readonly slot: number;
  readonly serial: number;
}

export interface Content {
  readonly text: string;
  readonly body: Buffer;
}

/** Positions count in these units, so that 32 bits address 32 GiB. */
const unitBytes = 16;
const prefixBytes = 4;
/** After this time a writer gives up, and the response is not stored. */
const lockTimeoutMs = 250;
export const noBytes = Buffer.alloc(0);

export class Ring {
  private readonly memory: CacheMemory;
  private readonly control: Int32Array;
  private readonly index: Int32Array;
  private readonly segmentUnits: number;

  constructor(memory: CacheMemory) {
    this.memory = memory;
    this.control = memory.control;
    this.index = memory.index;
    this.segmentUnits = memory.segmentBytes / unitBytes;
  }

  /** Segments that may be used. */
  get active(): number {
    return Atomics.load(this.control, controlWord.active);
  }

  get evicted(): number {
    return Atomics.load(this.control, controlWord.evicted) >>> 0;
  }

  get wasWritten(): boolean {
    return Atomics.load(this.control, controlWord.serial) !== 0;
  }

  /** Only a part of the digest is compared, so the caller must check the key in the record. */
  find(digest: Buffer): Handle | null {
    const hash = digest.readInt32LE(4);
    for (let i = 0, slot = this.bucketOf(digest); i < slotsPerBucket; i++, slot += slotWords) {
      const serial = Atomics.load(this.index, slot);
      if (serial !== 0 && this.index[slot + slotWord.hash] === hash) return { slot, serial };
    }
    return null;
  }

  has({ slot, serial }: Handle): boolean {
    return Atomics.load(this.index, slot) === serial;
  }

  /** Returns a copy, or null if the record is gone. */
  read(handle: Handle, part: 'text' | 'all'): Content | null {
    const positionAt = handle.slot + slotWord.position;
    while (this.has(handle)) {
      const position = Atomics.load(this.index, positionAt);
      const bytes = this.bytesAt(position, Atomics.load(this.index, handle.slot + slotWord.length));
      if (bytes === null) return null;
      const bodyStart = prefixBytes + bytes.readUInt32LE(0);
      const text = bytes.toString('utf8', prefixBytes, bodyStart);
      const body = part === 'all' && bodyStart < bytes.length ? copyOf(bytes.subarray(bodyStart)) : noBytes;
      if (Atomics.load(this.index, positionAt) === position && this.has(handle)) return { text, body };
    }
    return null;
  }

  /** Replaces the record with the same digest. Returns null if it cannot be stored. */
  write(digest: Buffer, owner: number, { text, body }: Content): Handle | null {
    const textBytes = Buffer.byteLength(text);
    const length = prefixBytes + textBytes + body.length;
    if (length > this.memory.segmentBytes || !tryLock(this.control, controlWord.lock, lockTimeoutMs)) return null;
    try {
      const position = this.reserve(length);
      const bytes = this.bytesAt(position, length);
      if (bytes === null) return null;
      bytes.writeUInt32LE(textBytes);
      bytes.write(text, prefixBytes);
      copyInto(bytes.subarray(prefixBytes + textBytes), body);
      const { index } = this;
      const slot = this.find(digest)?.slot ?? this.freeSlot(digest);
      const serial = (Atomics.load(this.control, controlWord.serial) % 0x7fff_ffff) + 1;
      Atomics.store(this.control, controlWord.serial, serial);
      Atomics.store(index, slot, 0);
      Atomics.store(index, slot + slotWord.hash, digest.readInt32LE(4));
      Atomics.store(index, slot + slotWord.position, position);
      Atomics.store(index, slot + slotWord.length, length);
      Atomics.store(index, slot + slotWord.owner, owner);
      Atomics.store(index, slot, serial);
      return { slot, serial };
    } finally {
      unlock(this.control, controlWord.lock);
    }
  }

  remove({ slot, serial }: Handle): boolean {
    return Atomics.compareExchange(this.index, slot, serial, 0) === serial;
  }

  /** Moves a record to the front if it is in the older half of the ring. */
  touch(handle: Handle): void {
    const { slot } = handle;
    if (
      this.turnsLeft(slot) * 2 > (this.control[controlWord.active] as number) ||
      !tryLock(this.control, controlWord.lock)
    )
      return;
    try {
      const length = Atomics.load(this.index, slot + slotWord.length);
      const position = this.reserve(length);
      const from = this.bytesAt(Atomics.load(this.index, slot + slotWord.position), length);
      const to = this.bytesAt(position, length);
      if (from === null || to === null || !this.has(handle)) return;
      to.set(from);
      Atomics.store(this.index, slot + slotWord.position, position);
    } finally {
      unlock(this.control, controlWord.lock);
    }
  }

  forEach(visit: (handle: Handle, owner: number, length: number) => void): void {
    if (!this.wasWritten) return;
    const { index } = this;
    for (let slot = 0; slot < index.length; slot += slotWords) {
      if (index[slot] === 0) continue;
      const serial = Atomics.load(index, slot);
      if (serial === 0) continue;
      visit({ slot, serial }, index[slot + slotWord.owner] as number, index[slot + slotWord.length] as number);
    }
  }

  /** Released segments get new, untouched buffers. Other threads cannot use those until they receive them. */
  resize(active: number): boolean {
    if (!tryLock(this.control, controlWord.lock, lockTimeoutMs)) return false;
    try {
      for (let segment = active; segment < this.active; segment++) {
        this.empty(segment);
        const buffer = segmentBuffer(this.memory.segmentBytes);
        const generation = Atomics.add(this.control, controlWord.generations + segment, 1) + 1;
        this.memory.segments[segment] = { generation, buffer };
      }
      Atomics.store(this.control, controlWord.active, Math.min(active, segmentCount));
      if (Atomics.load(this.control, controlWord.current) >= active) this.begin(0);
      return true;
    } finally {
      unlock(this.control, controlWord.lock);
    }
  }

  private bucketOf(digest: Buffer): number {
    const bucketWords = slotsPerBucket * slotWords;
    return (digest.readUInt32LE(0) % (this.index.length / bucketWords)) * bucketWords;
  }

  private bytesAt(position: number, length: number): Buffer | null {
    const number = Math.floor(position / this.segmentUnits);
    const segment = this.memory.segments[number];
    const offset = (position % this.segmentUnits) * unitBytes;
    if (segment?.generation !== Atomics.load(this.control, controlWord.generations + number)) return null;
    // A reader may have the position of one record and the length of its successor.
    return offset + length > this.memory.segmentBytes ? null : Buffer.from(segment.buffer, offset, length);
  }

  private reserve(length: number): number {
    const { control } = this;
    const units = Math.ceil(length / unitBytes);
    if (Atomics.load(control, controlWord.used) + units > this.segmentUnits) {
      this.begin((Atomics.load(control, controlWord.current) + 1) % this.active);
    }
    return (
      Atomics.load(control, controlWord.current) * this.segmentUnits + Atomics.add(control, controlWord.used, units)
    );
  }

  private begin(segment: number): void {
    this.empty(segment);
    Atomics.store(this.control, controlWord.current, segment);
    Atomics.store(this.control, controlWord.used, 0);
  }

  private empty(segment: number): void {
    const { index } = this;
    const start = segment * this.segmentUnits;
    const end = start + this.segmentUnits;
    for (let slot = 0; slot < index.length; slot += slotWords) {
      const position = index[slot + slotWord.position] as number;
      if (position >= start && position < end && index[slot] !== 0) this.evict(slot);
    }
  }

  private freeSlot(digest: Buffer): number {
    let oldest = this.bucketOf(digest);
    for (let i = 0, slot = oldest; i < slotsPerBucket; i++, slot += slotWords) {
      if (this.index[slot] === 0) return slot;
      if (this.turnsLeft(slot) < this.turnsLeft(oldest)) oldest = slot;
    }
    this.evict(oldest);
    return oldest;
  }

  private evict(slot: number): void {
    Atomics.store(this.index, slot, 0);
    if (this.index[slot + slotWord.owner] !== 0) Atomics.add(this.control, controlWord.evicted, 1);
  }

  /** How many more times the ring can begin a new segment until it evicts the record: 1 if its segment is emptied next. */
  private turnsLeft(slot: number): number {
    const segment = Math.floor((this.index[slot + slotWord.position] as number) / this.segmentUnits);
    const ahead = segment - (this.control[controlWord.current] as number);
    return ahead > 0 ? ahead : ahead + (this.control[controlWord.active] as number);
  }
}

/** Not from Node's pool: a small, long-lived copy would keep a whole block of it alive. */
function copyOf(bytes: Buffer): Buffer {
  return copyInto(Buffer.allocUnsafeSlow(bytes.length), bytes);
}

/** Both have the same length. fill() uses memcpy, whereas set() copies unaligned shared memory byte by byte. */
function copyInto(target: Buffer, source: Buffer): Buffer {
  return source.length === 0 ? target : target.fill(source);
}
