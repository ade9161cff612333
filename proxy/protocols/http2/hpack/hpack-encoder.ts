// Encodes field blocks (RFC 7541), without Huffman coding. Names in the static table are sent as an index. A value is added
// to the dynamic table if it occurs twice in a row for its name, and is sent as an index from the third time on. Values that
// change each time therefore do not displace others. The caller must provide enough memory.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { outgoing, type OutgoingName } from '../fields/outgoing-fields.ts';
import { PrimitiveWriter } from './primitives.ts';
import { staticFields } from './static-table.ts';

/** The last value that was sent for a name. */
interface Last {
  value: string;
  /** Number of its table entry, or -1. */
  entry: number;
}

const entryOverhead = 32;
const staticCount = staticFields.length;
/** Maximum number of names with a remembered value, per connection. */
const maxLasts = 64;
/** Maximum table size, even if the peer allows more. */
const maxTable = 4096;
/** Longer values are not added to the table. */
const maxRepeated = 256;
/** Maximum overhead of a field: an index and two lengths. */
const fieldOverhead = 12;

const statusIndexes: Readonly<Record<number, number>> = {
  200: 8,
  204: 9,
  206: 10,
  304: 11,
  400: 12,
  404: 13,
  500: 14,
};

export class HpackEncoder extends PrimitiveWriter {
  private tableLimit = maxTable;
  private tableSize = 0;
  /** Sizes of the table entries, oldest first, starting at `oldest`. */
  private sizes: number[] = [];
  private oldest = 0;
  /** Number of the next entry. */
  private added = 0;
  private lasts: Map<string, Last> | null = null;
  /** Table size changes to announce: the smallest since the last block, and the latest. */
  private smallest = -1;

  /** The peer's SETTINGS_HEADER_TABLE_SIZE. */
  resize(limit: number): void {
    const size = Math.min(limit, maxTable);
    if (size === this.tableLimit) return;
    this.smallest = this.smallest === -1 ? size : Math.min(this.smallest, size);
    this.tableLimit = size;
    this.evict(size);
  }

  /** Must be called before the first field of a block. */
  begin(memory: Buffer, at: number): void {
    this.memory = memory;
    this.at = at;
    if (this.smallest === -1) return;
    if (this.smallest < this.tableLimit) this.number(0x20, 5, this.smallest);
    this.number(0x20, 5, this.tableLimit);
    this.smallest = -1;
  }

  status(status: number): void {
    const index = statusIndexes[status];
    if (index !== undefined) {
      this.memory[this.at++] = 0x80 | index;
      return;
    }
    this.memory[this.at++] = 8;
    this.memory[this.at++] = 3;
    this.digits(status);
  }

  /** Returns false, without writing anything, if the value is invalid. */
  field(name: OutgoingName, value: string): boolean {
    const { repeats } = name;
    if (repeats && value.length <= maxRepeated) {
      const last = this.lasts?.get(name.name);
      if (last !== undefined && last.value === value) {
        if (last.entry >= this.oldest && last.entry !== -1) {
          this.number(0x80, 7, staticCount + this.added - last.entry);
          return true;
        }
        if (!this.literal(0x40, name, value)) return false;
        last.entry = this.add(name.name.length + value.length + entryOverhead);
        return true;
      }
      if (!this.literal(0, name, value)) return false;
      this.remember(last, name, value);
      return true;
    }
    return this.literal(name.use === outgoing.secret ? 0x10 : 0, name, value);
  }

  /** Writes an indexed field of the static table. */
  indexed(index: number): void {
    this.memory[this.at++] = 0x80 | index;
  }

  /** Discards the block since begin(). The next block therefore clears the table on both sides. */
  startOver(): void {
    this.evict(0);
    this.lasts = null;
    this.smallest = 0;
  }

  private remember(last: Last | undefined, name: OutgoingName, value: string): void {
    if (last !== undefined) {
      last.value = value;
      last.entry = -1;
      return;
    }
    this.lasts ??= new Map();
    if (this.lasts.size < maxLasts) this.lasts.set(name.name, { value, entry: -1 });
  }

  private literal(pattern: number, name: OutgoingName, value: string): boolean {
    const start = this.at;
    const { index } = name;
    if (index > 0) {
      this.number(pattern, pattern === 0x40 ? 6 : 4, index);
    } else {
      this.memory[this.at++] = pattern;
      this.name(0, 7, name.name);
    }
    return this.value(value, start);
  }

  private digits(status: number): void {
    this.memory[this.at++] = 48 + Math.floor(status / 100);
    this.memory[this.at++] = 48 + (Math.floor(status / 10) % 10);
    this.memory[this.at++] = 48 + (status % 10);
  }

  private add(size: number): number {
    this.evict(this.tableLimit - size);
    if (size > this.tableLimit) return -1;
    this.sizes.push(size);
    this.tableSize += size;
    return this.added++;
  }

  private evict(limit: number): void {
    let gone = 0;
    while (this.tableSize > limit && gone < this.sizes.length) {
      this.tableSize -= this.sizes[gone] as number;
      gone++;
    }
    if (gone === 0) return;
    this.sizes.splice(0, gone);
    this.oldest += gone;
  }
}

/** Maximum encoded size of the fields. */
export function fieldsBound({ names, values }: HeaderList): number {
  let bound = 0;
  for (let i = 0; i < names.length; i++) {
    bound += (names[i] as string).length + (values[i] as string).length + fieldOverhead;
  }
  return bound;
}
