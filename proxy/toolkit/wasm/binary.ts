// Reads and writes just enough of the WebAssembly binary format to inspect a module and add to it.
//
// https://webassembly.github.io/spec/core/binary/index.html

/** The module cannot be used. The message says why. */
export class ModuleError extends Error {}

export const sectionIds = {
  type: 1,
  import: 2,
  function: 3,
  table: 4,
  memory: 5,
  global: 6,
  export: 7,
  start: 8,
  code: 10,
} as const;
/** The required order of sections. Later proposals inserted two sections between existing ones. */
const order = [1, 2, 3, 4, 5, 13, 6, 7, 8, 9, 12, 10, 11];
const headerBytes = 8;

export const externalKinds = { function: 0, table: 1, memory: 2, global: 3 } as const;

export interface Limits {
  readonly initial: number;
  readonly maximum: number;
}

interface Section {
  readonly id: number;
  body: Uint8Array;
}

export class Sections {
  private readonly header: Uint8Array;
  private all: Section[] = [];

  constructor(module: Uint8Array) {
    this.header = module.subarray(0, headerBytes);
    const reader = new Reader(module, headerBytes);
    while (!reader.atEnd()) {
      const id = reader.byte();
      this.all.push({ id, body: reader.bytes(reader.unsigned()) });
    }
  }

  has(id: number): boolean {
    return this.all.some((section) => section.id === id);
  }

  /** A missing section reads as an empty list. */
  read(id: number): Reader {
    return new Reader(this.all.find((section) => section.id === id)?.body ?? Uint8Array.of(0));
  }

  replace(id: number, body: Uint8Array): void {
    const section = this.all.find((one) => one.id === id);
    if (section !== undefined) {
      section.body = body;
      return;
    }
    const later = this.all.findIndex((one) => order.indexOf(one.id) > order.indexOf(id));
    this.all.splice(later === -1 ? this.all.length : later, 0, { id, body });
  }

  remove(id: number): void {
    this.all = this.all.filter((section) => section.id !== id);
  }

  /** Returns the index of the entry in its section. */
  append(id: number, entry: readonly number[]): number {
    const reader = this.read(id);
    const count = reader.unsigned();
    this.replace(id, Buffer.concat([Uint8Array.from(unsigned(count + 1)), reader.rest(), Uint8Array.from(entry)]));
    return count;
  }

  export(name: string, kind: number, index: number): void {
    this.append(sectionIds.export, [...nameOf(name), kind, ...unsigned(index)]);
  }

  bytes(): Uint8Array<ArrayBuffer> {
    const parts = this.all.flatMap(({ id, body }) => [Uint8Array.of(id, ...unsigned(body.length)), body]);
    return new Uint8Array(Buffer.concat([this.header, ...parts]));
  }
}

export class Reader {
  at: number;
  private readonly data: Uint8Array;

  constructor(data: Uint8Array, at = 0) {
    this.data = data;
    this.at = at;
  }

  atEnd(): boolean {
    return this.at >= this.data.length;
  }

  byte(): number {
    const value = this.data[this.at++];
    if (value === undefined) throw new ModuleError('the module is incomplete');
    return value;
  }

  bytes(length: number): Uint8Array {
    if (this.at + length > this.data.length) throw new ModuleError('the module is incomplete');
    this.at += length;
    return this.data.subarray(this.at - length, this.at);
  }

  rest(): Uint8Array {
    return this.data.subarray(this.at);
  }

  unsigned(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
      if (factor > 2 ** 28) throw new ModuleError('the module has a number that is too long');
    }
  }

  skipNumber(): void {
    while (this.byte() >= 0x80);
  }

  name(): string {
    return Buffer.from(this.bytes(this.unsigned())).toString();
  }

  list<T>(item: () => T): T[] {
    const items: T[] = [];
    for (let count = this.unsigned(); count > 0; count--) items.push(item());
    return items;
  }

  limits(): Limits {
    const flags = this.byte();
    if (flags > 1)
      throw new ModuleError('the module uses shared memory or 64-bit addresses; build it for wasm32 without threads');
    return { initial: this.unsigned(), maximum: flags === 1 ? this.unsigned() : Infinity };
  }
}

export function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(Math.floor(value / 0x80))];
}

/** For non-negative values only. */
export function signed(value: number): number[] {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(Math.floor(value / 0x80))];
}

export function nameOf(text: string): number[] {
  const bytes = Buffer.from(text);
  return [...unsigned(bytes.length), ...bytes];
}
