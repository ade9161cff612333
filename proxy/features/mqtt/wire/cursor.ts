// Reads the data types of section 1.5 from the body of one packet, and refuses what is not well-formed.

import { isUtf8 } from 'node:buffer';

import { code, Violation } from './codes.ts';

export class Cursor {
  readonly bytes: Buffer;
  readonly end: number;
  at: number;

  constructor(bytes: Buffer, at: number, end: number) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  get done(): boolean {
    return this.at === this.end;
  }

  /** Steps over `count` bytes and returns where they start. */
  skip(count: number): number {
    const start = this.at;
    if (start + count > this.end) throw new Violation(code.malformed, 'A field is longer than its packet.');
    this.at += count;
    return start;
  }

  byte(): number {
    return this.bytes[this.skip(1)] ?? 0;
  }

  uint16(): number {
    return (this.byte() << 8) | this.byte();
  }

  uint32(): number {
    return this.bytes.readUInt32BE(this.skip(4));
  }

  varint(): number {
    let value = 0;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new Violation(code.malformed, 'A variable byte integer has more than four bytes.');
  }

  packetId(): number {
    const id = this.uint16();
    if (id === 0) throw new Violation(code.protocolError, 'The packet identifier must not be 0.');
    return id;
  }

  binary(): Buffer {
    return this.bytes.subarray(this.skip(this.uint16()), this.at);
  }

  text(): string {
    const start = this.skip(this.uint16());
    const text = this.bytes.toString('utf8', start, this.at);
    // The decoder turns ill-formed bytes into U+FFFD, which a client may also have sent on purpose.
    if (text.includes('\0') || (text.includes('\ufffd') && !isUtf8(this.bytes.subarray(start, this.at)))) {
      throw new Violation(code.malformed, 'A string is not valid UTF-8 or contains U+0000.');
    }
    return text;
  }

  finish(): void {
    if (!this.done) throw new Violation(code.malformed, 'The packet has bytes after its last field.');
  }
}
