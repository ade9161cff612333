// Puts a limit to what a WebAssembly module can compute: each function and each round of a loop takes one from a counter, and
// without any left the module traps. Its host fills the counter before each call. Nothing else ends an endless loop in the
// thread that runs it, and this costs next to nothing.
//
//   loop …                →  loop (global.set $fuel (i32.sub (global.get $fuel) (i32.const 1)))
//                                 (if (i32.lt_s (global.get $fuel) (i32.const 0)) (then unreachable)) …
//
// https://webassembly.github.io/spec/core/binary/index.html

/** Name under which the counter is exported. */
export const fuelName = 'fuel left';

export class ModuleError extends Error {}

const sections = { import: 2, global: 6, export: 7, code: 10 } as const;
/** Sections stand in this order; later proposals have put two between others. */
const order = [1, 2, 3, 4, 5, 13, 6, 7, 8, 9, 12, 10, 11];

/** `initial` is for whatever runs while the module is instantiated. Throws ModuleError. */
export function withFuel(module: Uint8Array, initial: number): Uint8Array<ArrayBuffer> {
  const all = sectionsOf(module);
  const imported = new Reader(bodyOf(all, sections.import)).importedGlobals();
  const globals = new Reader(bodyOf(all, sections.global));
  const index = imported + globals.count();
  const counter = [0x7f, 0x01, 0x41, ...signed(initial), 0x0b];
  const name = Buffer.from(fuelName);
  appendTo(all, sections.global, counter);
  appendTo(all, sections.export, [name.length, ...name, 0x03, ...unsigned(index)]);
  const code = all.find(({ id }) => id === sections.code);
  if (code !== undefined) code.body = meteredCode(code.body, index);
  const parts = all.flatMap(({ id, body }) => [Uint8Array.of(id, ...unsigned(body.length)), body]);
  return new Uint8Array(Buffer.concat([module.subarray(0, 8), ...parts]));
}

interface Section {
  readonly id: number;
  body: Uint8Array;
}

function sectionsOf(module: Uint8Array): Section[] {
  const reader = new Reader(module, 8);
  const found: Section[] = [];
  while (!reader.atEnd()) {
    const id = reader.byte();
    found.push({ id, body: reader.bytes(reader.unsigned()) });
  }
  return found;
}

function bodyOf(all: readonly Section[], id: number): Uint8Array {
  return all.find((section) => section.id === id)?.body ?? Uint8Array.of(0);
}

function appendTo(all: Section[], id: number, entry: readonly number[]): void {
  const section = all.find((one) => one.id === id);
  if (section !== undefined) {
    const reader = new Reader(section.body);
    const count = reader.count();
    section.body = Buffer.concat([Uint8Array.from(unsigned(count + 1)), reader.rest(), Uint8Array.from(entry)]);
    return;
  }
  const later = all.findIndex((one) => order.indexOf(one.id) > order.indexOf(id));
  all.splice(later === -1 ? all.length : later, 0, { id, body: Uint8Array.of(1, ...entry) });
}

function meteredCode(body: Uint8Array, index: number): Uint8Array {
  const [get, set] = [0x23, 0x24].map((code) => [code, ...unsigned(index)]) as [number[], number[]];
  const take = Uint8Array.of(...get, 0x41, 0x01, 0x6b, ...set, ...get, 0x41, 0x00, 0x48, 0x04, 0x40, 0x00, 0x0b);
  const reader = new Reader(body);
  const count = reader.count();
  const parts: Uint8Array[] = [Uint8Array.from(unsigned(count))];
  for (let i = 0; i < count; i++) {
    const made = meteredFunction(reader.bytes(reader.unsigned()), take, index);
    parts.push(Uint8Array.from(unsigned(made.length)), made);
  }
  return Buffer.concat(parts);
}

function meteredFunction(body: Uint8Array, take: Uint8Array, index: number): Uint8Array {
  const reader = new Reader(body);
  for (let groups = reader.count(); groups > 0; groups--) {
    reader.unsigned();
    reader.skipNumber();
  }
  const parts = [body.subarray(0, reader.at), take];
  let start = reader.at;
  while (!reader.atEnd()) {
    if (!reader.skipInstruction(index)) continue;
    parts.push(body.subarray(start, reader.at), take);
    start = reader.at;
  }
  parts.push(body.subarray(start));
  return Buffer.concat(parts);
}

/** Numbers that follow an instruction, by the first and last instruction that have as many. All others have none. */
const numbersAfter: readonly (readonly [first: number, last: number, count: number])[] = [
  [0x00, 0x01, 0],
  [0x02, 0x04, 1],
  [0x05, 0x05, 0],
  [0x0b, 0x0b, 0],
  [0x0c, 0x0d, 1],
  [0x0f, 0x0f, 0],
  [0x10, 0x10, 1],
  [0x11, 0x11, 2],
  [0x12, 0x12, 1],
  [0x13, 0x13, 2],
  [0x1a, 0x1b, 0],
  [0x20, 0x22, 1],
  [0x25, 0x26, 1],
  [0x3f, 0x42, 1],
  [0x45, 0xc4, 0],
  [0xd0, 0xd0, 1],
  [0xd1, 0xd1, 0],
  [0xd2, 0xd2, 1],
];
const numbersOf = new Int8Array(256).fill(-1);
for (const [first, last, count] of numbersAfter) numbersOf.fill(count, first, last + 1);

class Reader {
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

  count(): number {
    return this.unsigned();
  }

  skipNumber(): void {
    while (this.byte() >= 0x80);
  }

  importedGlobals(): number {
    let globals = 0;
    for (let count = this.count(); count > 0; count--) {
      this.bytes(this.unsigned());
      this.bytes(this.unsigned());
      const kind = this.byte();
      if (kind === 0x00) this.skipNumber();
      else if (kind === 0x01 || kind === 0x02) this.skipLimits(kind === 0x01);
      else if (kind === 0x03) {
        globals++;
        this.bytes(2);
      } else throw new ModuleError(`the module imports something of an unknown kind (${kind})`);
    }
    return globals;
  }

  /** Skips the limits of a memory, or of a table, whose type comes first. */
  private skipLimits(isTable: boolean): void {
    if (isTable) this.byte();
    const flags = this.byte();
    this.skipNumber();
    if ((flags & 1) === 1) this.skipNumber();
  }

  /** True after the beginning of a loop. The module itself has `globals` of them. */
  skipInstruction(globals: number): boolean {
    const code = this.byte();
    if (code === 0x23 || code === 0x24) {
      // It would be the counter.
      if (this.unsigned() >= globals) throw new ModuleError('the module uses a global variable that it does not have');
      return false;
    }
    const numbers = numbersOf[code] ?? -1;
    if (numbers >= 0) {
      for (let i = 0; i < numbers; i++) this.skipNumber();
      return code === 0x03;
    }
    if (code >= 0x28 && code <= 0x3e) {
      // Alignment, perhaps the number of a memory, and offset.
      if ((this.unsigned() & 0x40) !== 0) this.skipNumber();
      this.skipNumber();
    } else if (code === 0x0e) for (let i = this.unsigned() + 1; i > 0; i--) this.skipNumber();
    else if (code === 0x43) this.bytes(4);
    else if (code === 0x44) this.bytes(8);
    // Conversions of numbers. The others behind this prefix fill memory, at any length for one step.
    else if (code !== 0xfc || this.unsigned() > 7) {
      throw new ModuleError(`the module has an instruction that is not supported (0x${code.toString(16)})`);
    }
    return false;
  }
}

function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(Math.floor(value / 0x80))];
}

function signed(value: number): number[] {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(Math.floor(value / 0x80))];
}
