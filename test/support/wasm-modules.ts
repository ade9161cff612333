// Small modules for WasmHost, assembled here because a compiler takes seconds to start.
//
//   wasmModule(call('host_resp_set_header', 'X-Path', call('host_req_get_path')), returns(1))

import { hostSignatures } from '#proxy/filters/wasm-host/abi.ts';
import { nameOf, unsigned } from '#proxy/wasm/binary.ts';

interface Assembly {
  /** Returns the index of the function. */
  readonly imported: (name: string) => number;
  /** Returns the address. */
  readonly stored: (bytes: Buffer) => number;
}

export type Code = (assembly: Assembly) => readonly number[];
/** A string is passed as a string, a Buffer as data, a number as i32, and a bigint as i64. */
type Argument = Code | string | Buffer | number | bigint;

const otherSignatures: Readonly<Record<string, string>> = {
  'wasi_snapshot_preview1.fd_write': '(i32, i32, i32, i32) -> i32',
  'wasi_snapshot_preview1.sock_accept': '(i32, i32, i32) -> i32',
  'wasi_snapshot_preview1.proc_exit': '(i32)',
  ...hostSignatures,
};

export function call(name: string, ...args: readonly Argument[]): Code {
  return (assembly) => [...args.flatMap((one) => codeOf(one, assembly)), 0x10, assembly.imported(name)];
}

/** Instructions, with pieces of code between them. */
export function raw(...parts: readonly (number | Code)[]): Code {
  return (assembly) => parts.flatMap((part) => (typeof part === 'number' ? [part] : part(assembly)));
}

export const value =
  (argument: Argument): Code =>
  (assembly) =>
    codeOf(argument, assembly);
export const float = (number: number): Code => raw(0x44, ...new Uint8Array(Float64Array.of(number).buffer));
export const drop = (code: Code): Code => raw(code, 0x1a);
export const returns = (result: Argument): Code => raw(value(result), 0x0f);
export const forever = (...body: readonly Code[]): Code => raw(0x03, 0x40, ...body, 0x0c, 0, 0x0b);
export const when = (condition: Code, ...body: readonly Code[]): Code => raw(condition, 0x04, 0x40, ...body, 0x0b);
export const trap = raw(0x00);
/** Whether the request has that header. */
export const has = (name: string): Code => raw(call('host_req_get_header', name), 0x28, 0, 0, value(1), 0x4b);
/** Leaves the previous number of pages, or -1, on the stack. */
export const grow = (pages: number): Code => raw(value(pages), 0x40, 0);

export interface ModuleParts {
  readonly run?: readonly Code[];
  /** The parameters are in local 0. */
  readonly init?: readonly Code[];
  readonly start?: readonly Code[];
  /** The body of `wasm_alloc`. */
  readonly alloc?: Code;
  /** More names under which `wasm_run` is exported. */
  readonly aliases?: readonly string[];
  readonly without?: readonly string[];
  readonly pages?: number;
  readonly signatures?: Readonly<Record<string, string>>;
}

export function wasmModule(...run: readonly Code[]): Buffer {
  return assemble({ run });
}

const dataAt = 16;
const heapAt = 65_536;

export function assemble({
  run = [],
  init = [],
  start = [],
  without = [],
  pages = 2,
  signatures,
  alloc = raw(0x23, 0, 0x23, 0, 0x20, 0, 0x6a, 0x24, 0),
  aliases = [],
}: ModuleParts): Buffer {
  const imports: string[] = [];
  let data = Buffer.alloc(0);
  const assembly: Assembly = {
    imported: (name) => (imports.includes(name) ? imports.indexOf(name) : imports.push(name) - 1),
    stored(bytes) {
      data = Buffer.concat([data, bytes]);
      return dataAt + data.length - bytes.length;
    },
  };
  // Global 0 is the top of the heap, which is reset for each run.
  const functions = [
    { name: 'wasm_run', type: '() -> i32', code: raw(value(heapAt), 0x24, 0, ...run, value(0)) },
    { name: 'wasm_alloc', type: '(i32) -> i32', code: alloc },
    { name: 'wasm_free', type: '(i32)', code: raw() },
    { name: 'wasm_init', type: '(i32)', code: raw(...init) },
    { name: 'start', type: '()', code: raw(...start) },
  ].map((one) => ({ ...one, body: [0, ...one.code(assembly), 0x0b] }));
  const types = [
    ...imports.map((name) => signatures?.[name] ?? otherSignatures[name] ?? '()'),
    ...functions.map(({ type }) => type),
  ];
  const exports = [
    ...functions.map(({ name }, i) => ({ name, rest: [0, imports.length + i] })),
    ...aliases.map((name) => ({ name, rest: [0, imports.length] })),
    { name: 'memory', rest: [2, 0] },
  ];
  const importName = (name: string): number[] =>
    (name.includes('.') ? name.split('.') : ['easegress', name]).flatMap(nameOf);
  return Buffer.from([
    ...Buffer.from('\0asm\x01\0\0\0'),
    ...section(1, types.map(typeOf)),
    ...section(
      2,
      imports.map((name, i) => [...importName(name), 0, i]),
    ),
    ...section(
      3,
      functions.map((_, i) => [imports.length + i]),
    ),
    ...section(5, [[0, ...unsigned(pages)]]),
    ...section(6, [[0x7f, 1, ...value(heapAt)(assembly), 0x0b]]),
    ...section(
      7,
      exports.filter(({ name }) => !without.includes(name)).map(({ name, rest }) => [...nameOf(name), ...rest]),
    ),
    8,
    ...sized([imports.length + functions.length - 1]),
    ...section(
      10,
      functions.map(({ body }) => sized(body)),
    ),
    ...section(11, [[0, 0x41, dataAt, 0x0b, ...sized([...data])]]),
  ]);
}

function codeOf(argument: Argument, assembly: Assembly): readonly number[] {
  if (typeof argument === 'function') return argument(assembly);
  if (typeof argument === 'bigint') return [0x42, ...signed(argument)];
  if (typeof argument === 'number') return [0x41, ...signed(BigInt(argument))];
  const bytes = typeof argument === 'string' ? Buffer.from(`${argument}\0`) : argument;
  return codeOf(assembly.stored(Buffer.concat([new Uint8Array(Uint32Array.of(bytes.length).buffer), bytes])), assembly);
}

function signed(number: bigint): number[] {
  const low = Number(number & 0x7fn);
  return number >= -64n && number < 64n ? [low] : [low | 0x80, ...signed(number >> 7n)];
}

function typeOf(signature: string): number[] {
  const [parameters = '', results = ''] = signature.split('->');
  const codes: Readonly<Record<string, number>> = { i32: 0x7f, i64: 0x7e, f64: 0x7c };
  const list = (text: string): number[] => sized((text.match(/[if]\d\d/g) ?? []).map((type) => codes[type] ?? 0));
  return [0x60, ...list(parameters), ...list(results)];
}

function sized(bytes: readonly number[]): number[] {
  return [...unsigned(bytes.length), ...bytes];
}

function section(id: number, entries: readonly (readonly number[])[]): number[] {
  return [id, ...sized([...unsigned(entries.length), ...entries.flat()])];
}
