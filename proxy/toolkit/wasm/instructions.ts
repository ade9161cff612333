// Steps over the instructions of a function, for fuel.ts. Unknown instructions are refused, because they might loop, block
// or allocate without taking fuel. That excludes threads, exceptions and garbage-collected types.

import { ModuleError, type Reader } from './binary.ts';

/** A `bulk` instruction takes a length from the top of the stack and runs in time proportional to it. */
export type Instruction = 'plain' | 'loop' | 'bulk' | 'grow';

/** How many numbers follow an instruction, for each range of opcodes. */
type Operands = readonly (readonly [first: number, last: number, count: number])[];

const numbersOf = tableOf([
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
]);

/** After the prefix 0xfc: numeric conversions, then operations on ranges of memories and tables. */
const prefixedNumbersOf = tableOf([
  [0, 7, 0],
  [8, 8, 2],
  [9, 9, 1],
  [10, 10, 2],
  [11, 11, 1],
  [12, 12, 2],
  [13, 13, 1],
  [14, 14, 2],
  [15, 17, 1],
]);
const takesLength: ReadonlySet<number> = new Set([8, 10, 11, 12, 14, 15, 17]);

/** `globals` is the number of the module's own globals. */
export function skipInstruction(reader: Reader, globals: number): Instruction {
  const code = reader.byte();
  const numbers = numbersOf[code] ?? -1;
  if (numbers >= 0) {
    skipImmediates(reader, code, numbers);
    return code === 0x03 ? 'loop' : code === 0x40 ? 'grow' : 'plain';
  }
  if (code === 0x23 || code === 0x24) {
    // The next index would be the fuel counter.
    if (reader.unsigned() >= globals) throw new ModuleError('the module uses a global variable that it does not have');
  } else if (code >= 0x28 && code <= 0x3e) skipAddress(reader);
  else if (code === 0x0e) for (let i = reader.unsigned() + 1; i > 0; i--) reader.skipNumber();
  else if (code === 0x1c) reader.list(() => skipType(reader));
  else if (code === 0x43) reader.bytes(4);
  else if (code === 0x44) reader.bytes(8);
  else if (code === 0xfc) return skipPrefixed(reader);
  else if (code === 0xfd) skipVector(reader);
  else throw unsupported(code);
  return 'plain';
}

/** Skips a value type or a block type, and returns its first byte. */
export function skipType(reader: Reader): number {
  const first = reader.byte();
  // Typed references have a second part. Reading it as an instruction would desynchronise the decoder.
  if (first === 0x63 || first === 0x64) throw unsupported(first);
  if (first >= 0x80) reader.skipNumber();
  return first;
}

export function unsupported(code: number): ModuleError {
  const features = 'build it without threads, exceptions and garbage-collected types';
  return new ModuleError(`the module has an instruction that is not supported (0x${code.toString(16)}); ${features}`);
}

function skipImmediates(reader: Reader, code: number, numbers: number): void {
  if (code >= 0x02 && code <= 0x04) skipType(reader);
  else if (code === 0xd0) {
    const type = skipType(reader);
    if (type !== 0x70 && type !== 0x6f) throw unsupported(code);
  } else for (let i = 0; i < numbers; i++) reader.skipNumber();
}

/** Alignment, an optional memory index, and offset. */
function skipAddress(reader: Reader): void {
  if ((reader.unsigned() & 0x40) !== 0) reader.skipNumber();
  reader.skipNumber();
}

function skipPrefixed(reader: Reader): Instruction {
  const code = reader.unsigned();
  const numbers = prefixedNumbersOf[code] ?? -1;
  if (numbers < 0) throw unsupported(0xfc);
  for (let i = 0; i < numbers; i++) reader.skipNumber();
  return takesLength.has(code) ? 'bulk' : 'plain';
}

/** SIMD, including the relaxed instructions. */
function skipVector(reader: Reader): void {
  const code = reader.unsigned();
  if (code > 0x113) throw unsupported(0xfd);
  if (code <= 11 || (code >= 84 && code <= 93)) skipAddress(reader);
  if (code === 12 || code === 13) reader.bytes(16);
  const hasLane = (code >= 21 && code <= 34) || (code >= 84 && code <= 91);
  if (hasLane) reader.byte();
}

function tableOf(operands: Operands): Int8Array {
  const table = new Int8Array(256).fill(-1);
  for (const [first, last, count] of operands) table.fill(count, first, last + 1);
  return table;
}
