// Integers and string literals of field blocks (RFC 7541 5). QPACK uses the same ones, with other prefixes (RFC 9204 4.1).

import { charCode } from '#proxy/common/primitives/text/char-code.ts';
import { classes, isValue } from '#proxy/protocols/http/chars.ts';
import { decodedBound, decodeHuffman } from './huffman.ts';

/** Above all allowed field and table sizes. */
const largestNumber = 0x0fff_ffff;
export const noBytes: Buffer = Buffer.alloc(0);

let scratch: Buffer = Buffer.allocUnsafeSlow(4096);

export class PrimitiveReader {
  protected data: Buffer = noBytes;
  protected at = 0;
  protected end = 0;
  protected failed = false;

  protected begin(data: Buffer, start: number, end: number): void {
    this.data = data;
    this.at = start;
    this.end = end;
    this.failed = false;
  }

  /** An integer with an n-bit prefix. The caller has checked that its first byte is there. */
  protected number(prefix: number): number {
    const mask = (1 << prefix) - 1;
    const { data, end } = this;
    let value = (data[this.at++] as number) & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      if (this.at >= end) break;
      const byte = data[this.at++] as number;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value > largestNumber ? this.fail() : value;
    }
    return this.fail();
  }

  private fail(): number {
    this.failed = true;
    return 0;
  }

  /** A string literal, with one character per byte. The bit above the prefix of its length marks Huffman coding. */
  protected text(prefix: number): string {
    const { data, end } = this;
    if (this.failed || this.at >= end) {
      this.failed = true;
      return '';
    }
    const coded = ((data[this.at] as number) & (1 << prefix)) !== 0;
    const length = this.number(prefix);
    const start = this.at;
    if (this.failed || length > end - start) {
      this.failed = true;
      return '';
    }
    this.at = start + length;
    if (!coded) return data.toString('latin1', start, start + length);
    const bound = decodedBound(length);
    if (bound > scratch.length) scratch = Buffer.allocUnsafeSlow(bound);
    const size = decodeHuffman(data, start, start + length, scratch);
    if (size < 0) {
      this.failed = true;
      return '';
    }
    return scratch.toString('latin1', 0, size);
  }
}

/** Writes without Huffman coding. The caller must provide enough memory. */
export class PrimitiveWriter {
  /** Output memory and position. */
  memory: Buffer = noBytes;
  at = 0;

  protected number(pattern: number, prefix: number, value: number): void {
    const { memory } = this;
    const mask = (1 << prefix) - 1;
    if (value < mask) {
      memory[this.at++] = pattern | value;
      return;
    }
    memory[this.at++] = pattern | mask;
    let rest = value - mask;
    while (rest >= 0x80) {
      memory[this.at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    memory[this.at++] = rest;
  }

  protected name(pattern: number, prefix: number, text: string): void {
    this.number(pattern, prefix, text.length);
    this.at += this.memory.write(text, this.at, 'latin1');
  }

  /** Returns false, and goes back to the `start` of the field, if the value is invalid. */
  protected value(text: string, start: number): boolean {
    const { memory } = this;
    const { length } = text;
    this.number(0, 7, length);
    let { at } = this;
    for (let i = 0; i < length; i++) {
      const code = charCode(text, i);
      if (code > 255 || ((classes[code] as number) & isValue) === 0) {
        this.at = start;
        return false;
      }
      memory[at++] = code;
    }
    this.at = at;
    return true;
  }
}
