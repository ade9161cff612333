// Passes values into and out of a module's memory. Texts are bytes here, as strings with one character for each, like the
// values of a HeaderList. Numbers are little-endian.
//
//   data      u32 length, bytes
//   string    u32 length + 1, bytes, 0
//   strings   u32 count, strings

import type { Memory } from '#proxy/toolkit/wasm/engine.ts';

/** Maximum size of a header, a header block or a value. Bodies can be as large as the memory. */
const maxStringBytes = 256 * 1024;
/** Up to this length a loop is faster than a call into Node. */
const shortString = 24;

export class GuestMemory {
  readonly memory: Memory;
  private readonly alloc: (size: number) => number;
  private view: Buffer;

  constructor(memory: Memory, alloc: (size: number) => number) {
    this.memory = memory;
    this.alloc = alloc;
    this.view = Buffer.from(memory.buffer);
  }

  /** Growing the memory detaches the buffer, so the result is only valid until the module runs again. */
  get bytes(): Buffer {
    if (this.view.length === 0) this.view = Buffer.from(this.memory.buffer);
    return this.view;
  }

  readString(address: number): string {
    const length = Math.max(0, this.lengthAt(address) - 1);
    if (length > maxStringBytes) throw new Error(`it passed a string of more than ${maxStringBytes} bytes`);
    return this.view.toString('latin1', address + 4, address + 4 + length);
  }

  /** Returns a copy. */
  readData(address: number): Buffer {
    const length = this.lengthAt(address);
    return Buffer.from(this.view.subarray(address + 4, address + 4 + length));
  }

  writeString(text: string): number {
    const address = this.reserve(text.length + 5);
    this.putString(text, address);
    return address;
  }

  writeStrings(texts: readonly string[]): number {
    const address = this.reserve(texts.reduce((size, text) => size + text.length + 5, 4));
    let at = this.view.writeUInt32LE(texts.length, address);
    for (const text of texts) at = this.putString(text, at);
    return address;
  }

  writeData(data: Uint8Array): number {
    const address = this.reserve(data.length + 4);
    this.view.set(data, this.view.writeUInt32LE(data.length, address));
    return address;
  }

  /** Returns the address after the string. */
  private putString(text: string, address: number): number {
    const { view } = this;
    const start = view.writeUInt32LE(text.length + 1, address);
    if (text.length > shortString) view.write(text, start, 'latin1');
    else for (let i = 0; i < text.length; i++) view[start + i] = text.charCodeAt(i);
    view[start + text.length] = 0;
    return start + text.length + 1;
  }

  private lengthAt(address: number): number {
    const { bytes } = this;
    const length = address >= 0 && address + 4 <= bytes.length ? bytes.readUInt32LE(address) : Infinity;
    if (address + 4 + length > bytes.length) throw new Error('it passed a value that lies outside its memory');
    return length;
  }

  private reserve(size: number): number {
    const address = this.alloc(size);
    if (address <= 0 || address + size > this.bytes.length)
      throw new Error(`\`wasm_alloc\` has no room for ${size} bytes`);
    return address;
  }
}
