// Passes values into and out of the memory of a proxy-wasm module. Texts are bytes, with one character for each.
//
//   pairs   u32 count, (u32 name length, u32 value length)*, (name, 0, value, 0)*

import type { Memory } from '#proxy/toolkit/wasm/engine.ts';
import { maxHeaderBytesPerRun } from '../messages.ts';
import { status } from './abi.ts';

export type Pairs = readonly (readonly [name: string, value: string])[];

export class PluginMemory {
  readonly memory: Memory;
  private readonly allocate: (size: number) => number;
  private view: Buffer;

  constructor(memory: Memory, allocate: (size: number) => number) {
    this.memory = memory;
    this.allocate = allocate;
    this.view = Buffer.from(memory.buffer);
  }

  /** Growing the memory detaches the buffer, so the result is only valid until the module runs again. */
  get bytes(): Buffer {
    if (this.view.length === 0) this.view = Buffer.from(this.memory.buffer);
    return this.view;
  }

  text(address: number, size: number): string {
    if (size > maxHeaderBytesPerRun) throw new Error(`it passed a string of more than ${maxHeaderBytesPerRun} bytes`);
    return this.checked(address, size).toString('latin1', address, address + size);
  }

  /** Returns a copy. */
  data(address: number, size: number): Buffer {
    return Buffer.from(this.checked(address, size).subarray(address, address + size));
  }

  pairs(address: number, size: number): Pairs {
    if (size < 4) return [];
    const block = Buffer.from(this.text(address, size), 'latin1');
    const count = block.readUInt32LE(0);
    let at = 4 + count * 8;
    const next = (lengthAt: number): string => {
      const start = at;
      if (at < size) at += block.readUInt32LE(lengthAt) + 1;
      if (at > size || at === start) throw new Error('it passed a damaged list of headers');
      return block.toString('latin1', start, at - 1);
    };
    const pairs: [string, string][] = [];
    for (let i = 0; i < count; i++) pairs.push([next(4 + i * 8), next(8 + i * 8)]);
    return pairs;
  }

  /** Copies `value` into memory that the module then owns, and writes its address and size. Returns the status. */
  give(value: string | Buffer | undefined, addressAt: number, sizeAt: number): number {
    if (value === undefined) return status.notFound;
    const address = value.length === 0 ? 0 : this.allocate(value.length);
    if (address === 0 && value.length > 0) throw new Error(`it has no room for ${value.length} bytes`);
    const bytes = this.checked(address, value.length);
    if (typeof value === 'string') bytes.write(value, address, 'latin1');
    else value.copy(bytes, address);
    bytes.writeUInt32LE(address, addressAt);
    return this.giveNumber(value.length, sizeAt);
  }

  giveNumber(value: number | bigint, at: number): number {
    if (typeof value === 'bigint') this.bytes.writeBigInt64LE(value, at);
    else this.bytes.writeUInt32LE(value, at);
    return status.ok;
  }

  private checked(address: number, size: number): Buffer {
    const { bytes } = this;
    if (address < 0 || size < 0 || address + size > bytes.length)
      throw new Error('it passed a value that lies outside its memory');
    return bytes;
  }
}

export function serialized(pairs: Pairs): Buffer {
  const block = Buffer.alloc(pairs.reduce((size, [name, value]) => size + name.length + value.length + 10, 4));
  let at = block.writeUInt32LE(pairs.length);
  for (const pair of pairs) for (const text of pair) at = block.writeUInt32LE(text.length, at);
  for (const pair of pairs) for (const text of pair) at += block.write(text, at, 'latin1') + 1;
  return block;
}
