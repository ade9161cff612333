// QPACK (RFC 9204) without a dynamic table. We announce a table of size 0 and never use the client's, so no block depends on
// another stream, and one encoder and one decoder serve all connections of a thread.

import { kindOf } from '#proxy/protocols/http2/fields/field-kinds.ts';
import { outgoing, type OutgoingName } from '#proxy/protocols/http2/fields/outgoing-fields.ts';
import { decodeResult, type FieldSink } from '#proxy/protocols/http2/hpack/hpack-decoder.ts';
import { noBytes, PrimitiveReader, PrimitiveWriter } from '#proxy/protocols/http2/hpack/primitives.ts';
import { frameType, writeVarint } from './frames.ts';
import { staticFields } from './static-table.ts';

const entries = staticFields.map(([name, value]) => ({ name, value, kind: kindOf(name, value) }));
const firstOfName = new Map(staticFields.map(([name], index) => [name, index] as const).toReversed());
const statusIndexes = new Map(
  entries.flatMap(({ name, value }, index) => (name === ':status' ? [[Number(value), index]] : [])),
);
const statusName = firstOfName.get(':status') ?? 0;

export class QpackDecoder extends PrimitiveReader {
  /** Returns one of `decodeResult`. */
  decode(data: Buffer, sink: FieldSink): number {
    // The Required Insert Count must be 0, and the Base cannot be negative (RFC 9204 4.5.1).
    if (data.length < 2 || data[0] !== 0 || (data[1] as number) >= 0x80) return decodeResult.invalid;
    this.begin(data, 1, data.length);
    this.number(7);
    let wanted = true;
    while (wanted && !this.failed && this.at < data.length) wanted = this.line(data[this.at] as number, sink);
    this.data = noBytes;
    if (this.failed) return decodeResult.invalid;
    return wanted ? decodeResult.ok : decodeResult.tooMuch;
  }

  /** Of the five representations (RFC 9204 4.5.2 to 4.5.6), those that refer to the dynamic table fail. */
  private line(first: number, sink: FieldSink): boolean {
    let name: string | undefined;
    if (first >= 0xc0) {
      const entry = entries[this.number(6)];
      if (entry !== undefined && !this.failed) return sink.field(entry.name, entry.value, entry.kind);
    } else if ((first & 0xd0) === 0x50) name = entries[this.number(4)]?.name;
    else if ((first & 0xe0) === 0x20) name = this.text(3);
    if (name === undefined) this.failed = true;
    const value = this.text(7);
    return name !== undefined && !this.failed && sink.field(name, value, kindOf(name, value));
  }
}

/** Room for the type and length of the frame. */
const frameHeadBytes = 5;
const reusedBytes = 16 * 1024;

export class QpackEncoder extends PrimitiveWriter {
  private readonly reused = Buffer.allocUnsafeSlow(reusedBytes);

  /** `bound`: the maximum size of the fields. */
  begin(bound: number): void {
    const needed = frameHeadBytes + 16 + bound;
    this.memory = needed <= reusedBytes ? this.reused : Buffer.allocUnsafeSlow(needed);
    this.at = this.memory.writeUInt16BE(0, frameHeadBytes);
  }

  status(status: number): void {
    const index = statusIndexes.get(status);
    if (index !== undefined) return this.number(0xc0, 6, index);
    this.number(0x50, 4, statusName);
    this.name(0, 7, String(status));
  }

  /** Returns false, without writing anything, if the value is invalid. */
  field({ name, use }: OutgoingName, value: string): boolean {
    const start = this.at;
    const index = firstOfName.get(name);
    const isSecret = use === outgoing.secret;
    if (index === undefined) this.name(isSecret ? 0x30 : 0x20, 3, name);
    else this.number(isSecret ? 0x70 : 0x50, 4, index);
    return this.value(value, start);
  }

  /** Returns the HEADERS frame. */
  end(): Buffer {
    const length = this.at - frameHeadBytes;
    const start = frameHeadBytes - 1 - (length < 0x40 ? 1 : length < 0x4000 ? 2 : 4);
    this.memory[start] = frameType.headers;
    writeVarint(this.memory, start + 1, length);
    const frame = Buffer.allocUnsafe(this.at - start);
    this.memory.copy(frame, 0, start, this.at);
    return frame;
  }
}
