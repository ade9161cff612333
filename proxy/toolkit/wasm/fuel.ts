// Limits how much a WebAssembly module can compute: each function call and each loop iteration takes fuel from a
// counter. Nothing else can end an endless loop in the thread that runs it, and the overhead is negligible.
//
//   loop …                →  loop (global.set $fuel (i32.sub (global.get $fuel) (i32.const 1)))
//                                 (if (i32.lt_s (global.get $fuel) (i32.const 0)) (then …)) …
//
// When the fuel runs out, the module either traps (withFuel) or asks its host for more (withLimits), and the host then
// checks the clock.

import { externalKinds, ModuleError, Reader, sectionIds, Sections, signed, unsigned } from './binary.ts';
import { skipInstruction, skipType, unsupported } from './instructions.ts';
import { type Outline, outlineOf } from './outline.ts';

export { ModuleError } from './binary.ts';

export const fuelName = 'fuel left';
/** An exported table. The host puts a function there that returns more fuel, or throws. */
export const refuelName = 'more fuel';
/** The start function, which the host calls once it can refuel. */
export const startName = 'start function';

export const pageBytes = 65_536;
const maxTables = 4;
const maxTableEntries = 200_000;

interface Metering {
  /** The module's own globals. The counter follows them. */
  readonly globals: number;
  /** Code that runs on entry to a function of that size, and in each loop iteration. */
  readonly step: (functionBytes: number) => Uint8Array;
  /** Code that runs before bulk instructions. Null refuses them. */
  readonly bulk: Uint8Array | null;
  readonly grow: Uint8Array | null;
}

/** The host fills the counter before each call. `initial` is for the start function. Throws ModuleError. */
export function withFuel(module: Uint8Array, initial: number): Uint8Array<ArrayBuffer> {
  const sections = new Sections(module);
  const globals = addGlobal(sections, outlineOf(sections), initial);
  sections.export(fuelName, externalKinds.global, globals);
  const step = Uint8Array.from(take(globals, constant(1), [0x00]));
  meterCode(sections, { globals, step: () => step, bulk: null, grow: null });
  return sections.bytes();
}

/** Also limits memory and tables. The module must be valid and import only functions. Throws ModuleError. */
export function withLimits(module: Uint8Array, maxPages: number): Uint8Array<ArrayBuffer> {
  const sections = new Sections(module);
  const outline = outlineOf(sections);
  limitSizes(sections, outline, maxPages);
  const fuel = addGlobal(sections, outline, 0);
  const length = unsigned(addGlobal(sections, outline, 0));
  // An imported function would shift the indexes of all other functions.
  const type = sections.append(sectionIds.type, [0x60, 0, 1, 0x7f]);
  const table = sections.append(sectionIds.table, [0x70, 1, 1, 1]);
  sections.export(refuelName, externalKinds.table, table);
  if (sections.has(sectionIds.start)) {
    sections.export(startName, externalKinds.function, sections.read(sectionIds.start).unsigned());
    sections.remove(sectionIds.start);
  }
  const refuel = [...constant(0), 0x11, ...unsigned(type), ...unsigned(table), 0x24, ...unsigned(fuel)];
  const perLength = [0x23, ...length, ...constant(4), 0x76];
  meterCode(sections, {
    globals: fuel,
    // A large function can do a lot of work between two steps.
    step: (bytes) => Uint8Array.from(take(fuel, constant(1 + (bytes >> 8)), refuel)),
    bulk: Uint8Array.of(0x24, ...length, ...take(fuel, perLength, refuel), 0x23, ...length),
    grow: Uint8Array.from(take(fuel, constant(1000), refuel)),
  });
  return sections.bytes();
}

function limitSizes(sections: Sections, { memories, tables }: Outline, maxPages: number): void {
  const [memory] = memories;
  if (memory === undefined || memories.length > 1) throw new ModuleError('the module must define exactly one memory');
  if (memory.initial > maxPages) {
    const needed = Math.ceil((memory.initial * pageBytes) / 2 ** 20);
    throw new ModuleError(`the module starts with ${needed} MiB of memory; raise \`maxMemoryMiB\``);
  }
  if (tables.length > maxTables || tables.some(({ initial }) => initial > maxTableEntries)) {
    throw new ModuleError(`the module may have at most ${maxTables} tables of ${maxTableEntries} entries`);
  }
  const limited = ({ initial, maximum }: typeof memory, max: number): number[] => [
    1,
    ...unsigned(initial),
    ...unsigned(Math.min(maximum, max)),
  ];
  sections.replace(sectionIds.memory, Uint8Array.of(1, ...limited(memory, maxPages)));
  const entries = tables.flatMap((table) => [table.type, ...limited(table, maxTableEntries)]);
  sections.replace(sectionIds.table, Uint8Array.of(tables.length, ...entries));
}

/** Returns its index. */
function addGlobal(sections: Sections, { imports }: Outline, initial: number): number {
  const imported = imports.filter(({ type }) => type === 'global').length;
  return imported + sections.append(sectionIds.global, [0x7f, 0x01, ...constant(initial), 0x0b]);
}

function constant(value: number): number[] {
  return [0x41, ...signed(value)];
}

function take(counter: number, amount: readonly number[], whenEmpty: readonly number[]): number[] {
  const index = unsigned(counter);
  const isEmpty = [0x23, ...index, ...constant(0), 0x48];
  return [0x23, ...index, ...amount, 0x6b, 0x24, ...index, ...isEmpty, 0x04, 0x40, ...whenEmpty, 0x0b];
}

function meterCode(sections: Sections, metering: Metering): void {
  if (!sections.has(sectionIds.code)) return;
  const reader = sections.read(sectionIds.code);
  const functions = reader.list(() => meteredFunction(reader.bytes(reader.unsigned()), metering));
  const parts = functions.flatMap((body) => [Uint8Array.from(unsigned(body.length)), body]);
  sections.replace(sectionIds.code, Buffer.concat([Uint8Array.from(unsigned(functions.length)), ...parts]));
}

function meteredFunction(body: Uint8Array, { globals, step: stepFor, bulk, grow }: Metering): Uint8Array {
  const reader = new Reader(body);
  let locals = 0;
  for (let groups = reader.unsigned(); groups > 0; groups--) {
    locals += reader.unsigned();
    skipType(reader);
  }
  const step = stepFor(body.length + locals);
  const parts: Uint8Array[] = [];
  let copied = 0;
  const insert = (at: number, code: Uint8Array): void => {
    parts.push(body.subarray(copied, at), code);
    copied = at;
  };
  insert(reader.at, step);
  while (!reader.atEnd()) {
    const before = reader.at;
    const instruction = skipInstruction(reader, globals);
    if (instruction === 'loop') insert(reader.at, step);
    else if (instruction === 'grow' && grow !== null) insert(before, grow);
    else if (instruction === 'bulk') {
      if (bulk === null) throw unsupported(0xfc);
      insert(before, bulk);
    }
  }
  parts.push(body.subarray(copied));
  return Buffer.concat(parts);
}
