// Decodes field blocks (RFC 7541) and passes each field directly to a sink, with its kind. Each connection has a decoder.
// Both sides share the state of the dynamic table, so a block must be decoded completely even if its fields are not needed,
// and an error ends the connection.

import { kindOf } from '../fields/field-kinds.ts';
import { noBytes, PrimitiveReader } from './primitives.ts';
import { staticFields } from './static-table.ts';

export interface FieldSink {
  /** `kind` is one of fieldKind. Returns false to stop decoding. */
  field(name: string, value: string, kind: number): boolean;
}

export const decodeResult = { ok: 0, invalid: 1, tooMuch: 2 } as const;

interface Entry {
  readonly name: string;
  readonly value: string;
  readonly kind: number;
}

const entryOverhead = 32;
const statics: readonly Entry[] = staticFields.map(([name, value]) => ({ name, value, kind: kindOf(name, value) }));

export class HpackDecoder extends PrimitiveReader {
  private readonly maxTable: number;
  private tableLimit: number;
  private tableSize = 0;
  /** A ring buffer: entry i, newest first, is ring[(newest - i) & mask]. */
  private ring: (Entry | null)[] = noRing;
  private newest = -1;
  private count = 0;

  /** `maxTable` is our SETTINGS_HEADER_TABLE_SIZE. */
  constructor(maxTable: number) {
    super();
    this.maxTable = maxTable;
    this.tableLimit = maxTable;
  }

  /** Decodes a complete field block: `data` from `start` to `end`. */
  decode(data: Buffer, start: number, end: number, sink: FieldSink): number {
    this.begin(data, start, end);
    let fields = 0;
    while (this.at < end) {
      const first = data[this.at] as number;
      let wanted = true;
      if (first >= 0x80) {
        const entry = this.entryAt(this.number(7));
        if (entry === null) return decodeResult.invalid;
        wanted = sink.field(entry.name, entry.value, entry.kind);
        fields++;
      } else if (first >= 0x40) {
        wanted = this.literal(6, sink);
        fields++;
      } else if (first >= 0x20) {
        // Only allowed at the start of a block (RFC 7541 4.2).
        if (fields > 0 || !this.resize(this.number(5))) return decodeResult.invalid;
      } else {
        wanted = this.literal(4, sink);
        fields++;
      }
      if (this.failed) return decodeResult.invalid;
      if (!wanted) return decodeResult.tooMuch;
    }
    this.data = noBytes;
    return decodeResult.ok;
  }

  private literal(prefix: 4 | 6, sink: FieldSink): boolean {
    const index = this.number(prefix);
    let name = '';
    if (index === 0) {
      name = this.text(7);
    } else {
      const entry = this.entryAt(index);
      if (entry === null) {
        this.failed = true;
        return true;
      }
      name = entry.name;
    }
    const value = this.text(7);
    if (this.failed) return true;
    const kind = kindOf(name, value);
    if (prefix === 6) this.insert({ name, value, kind });
    return sink.field(name, value, kind);
  }

  private entryAt(index: number): Entry | null {
    if (index <= statics.length) return index === 0 ? null : (statics[index - 1] as Entry);
    const i = index - statics.length - 1;
    if (i >= this.count) return null;
    return this.ring[(this.newest - i) & (this.ring.length - 1)] as Entry;
  }

  private insert(entry: Entry): void {
    const size = entry.name.length + entry.value.length + entryOverhead;
    this.evict(this.tableLimit - size);
    // An entry larger than the table empties it (RFC 7541 4.4).
    if (size > this.tableLimit) return;
    if (this.count === this.ring.length) this.grow();
    this.newest = (this.newest + 1) & (this.ring.length - 1);
    this.ring[this.newest] = entry;
    this.count++;
    this.tableSize += size;
  }

  private evict(limit: number): void {
    const mask = this.ring.length - 1;
    while (this.tableSize > limit && this.count > 0) {
      const at = (this.newest - this.count + 1) & mask;
      const oldest = this.ring[at] as Entry;
      this.ring[at] = null;
      this.tableSize -= oldest.name.length + oldest.value.length + entryOverhead;
      this.count--;
    }
  }

  private grow(): void {
    const ring: (Entry | null)[] = Array.from({ length: Math.max(8, this.ring.length * 2) }, () => null);
    for (let i = 0; i < this.count; i++) {
      ring[this.count - 1 - i] = this.ring[(this.newest - i) & (this.ring.length - 1)] as Entry;
    }
    this.ring = ring;
    this.newest = this.count - 1;
  }

  private resize(limit: number): boolean {
    if (limit > this.maxTable || this.failed) return false;
    this.tableLimit = limit;
    this.evict(limit);
    return true;
  }
}

const noRing: (Entry | null)[] = [];
