// The functions that compilers make a module import: WASI preview 1, and the `env` of AssemblyScript. Modules get clocks,
// random numbers and a log. They have no files, sockets, arguments or environment, and they never sleep.
//
// https://github.com/WebAssembly/WASI/blob/main/legacy/preview1/docs.md

import { randomFillSync } from 'node:crypto';

export interface ToolchainHost {
  /** The module's current memory. */
  memory(): Buffer;
  print(text: string, isError: boolean): void;
}

export type HostFunction = (...args: never[]) => unknown;

const wasi = 'wasi_snapshot_preview1.';
const errno = { success: 0, badDescriptor: 8, invalid: 28, notImplemented: 52 } as const;
const maxPrintedBytes = 4096;
/** Limits the lists that one call accepts, so that the call stays short. */
const maxEntries = 1024;

/** `name` is `module.name`. The other WASI functions exist too, and return "not implemented". */
export function isToolchainImport(name: string): boolean {
  return name.startsWith(wasi) || Object.hasOwn(assemblyScript, name);
}

export function toolchainImport(name: string, host: ToolchainHost): HostFunction {
  const make = name.startsWith(wasi) ? wasiFunctions.get(name.slice(wasi.length)) : assemblyScript[name];
  return make?.(host) ?? (() => errno.notImplemented);
}

type Maker = (host: ToolchainHost) => HostFunction;

const assemblyScript: Readonly<Record<string, Maker>> = {
  'env.abort': (host) => (message: number, file: number, line: number) => {
    throw new Error(`${utf16At(host, file) || 'abort'}:${line}: ${utf16At(host, message)}`);
  },
  'env.trace': (host) => (message: number) => host.print(`${utf16At(host, message)}\n`, false),
  'env.console.log': (host) => (message: number) => host.print(`${utf16At(host, message)}\n`, false),
  'env.console.error': (host) => (message: number) => host.print(`${utf16At(host, message)}\n`, true),
  'env.seed': () => () => Math.random() * Number.MAX_SAFE_INTEGER,
  'env.Date.now': () => () => Date.now(),
};

/** A string is preceded by its length in bytes. */
function utf16At(host: ToolchainHost, address: number): string {
  if (address === 0) return '';
  const memory = host.memory();
  return memory.toString('utf16le', address, address + Math.min(memory.readUInt32LE(address - 4), maxPrintedBytes));
}

const returns =
  (code: number): Maker =>
  () =>
  () =>
    code;

const emptyList: Maker = (host) => (count: number, size: number) => {
  host.memory().writeUInt32LE(0, count);
  host.memory().writeUInt32LE(0, size);
  return errno.success;
};

const wasiFunctions = new Map<string, Maker>(
  Object.entries({
    args_sizes_get: emptyList,
    args_get: returns(errno.success),
    environ_sizes_get: emptyList,
    environ_get: returns(errno.success),
    sched_yield: returns(errno.success),
    fd_close: returns(errno.success),
    fd_fdstat_set_flags: returns(errno.success),
    fd_prestat_get: returns(errno.badDescriptor),
    fd_prestat_dir_name: returns(errno.badDescriptor),
    clock_res_get: (host) => (_clock: number, result: number) => {
      host.memory().writeBigUInt64LE(1_000_000n, result);
      return errno.success;
    },
    // Whole milliseconds are too coarse to time what other tenants do.
    clock_time_get: (host) => (clock: number, _precision: bigint, result: number) => {
      const ms = clock === 0 ? Date.now() : Math.ceil(performance.now());
      host.memory().writeBigUInt64LE(BigInt(ms) * 1_000_000n, result);
      return errno.success;
    },
    random_get: (host) => (address: number, length: number) => {
      randomFillSync(host.memory(), address, length);
      return errno.success;
    },
    fd_fdstat_get: (host) => (descriptor: number, result: number) => {
      if (descriptor < 0 || descriptor > 2) return errno.badDescriptor;
      const characterDevice = 2;
      host
        .memory()
        .fill(0, result, result + 24)
        .writeUInt8(characterDevice, result);
      return errno.success;
    },
    fd_read: (host) => (descriptor: number, _list: number, _count: number, result: number) => {
      host.memory().writeUInt32LE(0, result);
      return descriptor === 0 ? errno.success : errno.badDescriptor;
    },
    fd_write: (host) => (descriptor: number, list: number, count: number, result: number) => {
      if (descriptor !== 1 && descriptor !== 2) return errno.badDescriptor;
      if (count > maxEntries) return errno.invalid;
      const { text, length } = gather(host.memory(), list, count);
      host.memory().writeUInt32LE(length, result);
      host.print(text, descriptor === 2);
      return errno.success;
    },
    poll_oneoff: (host) => (subscriptions: number, events: number, count: number, result: number) => {
      if (count > maxEntries) return errno.invalid;
      const memory = host.memory();
      for (let i = 0; i < count; i++) fire(memory, subscriptions + i * 48, events + i * 32);
      memory.writeUInt32LE(count, result);
      return errno.success;
    },
    proc_exit: () => (code: number) => {
      throw new Error(`it exited with code ${code}`);
    },
  } satisfies Record<string, Maker>),
);

function gather(memory: Buffer, list: number, count: number): { readonly text: string; readonly length: number } {
  let text = '';
  let length = 0;
  for (let i = 0; i < count; i++) {
    const [start, size] = [memory.readUInt32LE(list + i * 8), memory.readUInt32LE(list + i * 8 + 4)];
    if (length < maxPrintedBytes) text += memory.toString('utf8', start, start + Math.min(size, maxPrintedBytes));
    length += size;
  }
  return { text, length };
}

/** An event has the user data and the type of its subscription. */
function fire(memory: Buffer, subscription: number, event: number): void {
  const [userData, type] = [memory.readBigUInt64LE(subscription), memory.readUInt8(subscription + 8)];
  memory.fill(0, event, event + 32).writeBigUInt64LE(userData, event);
  memory.writeUInt8(type, event + 10);
}
