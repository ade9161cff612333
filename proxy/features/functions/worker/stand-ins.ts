// Built-in modules that a function gets in a reduced form. `net` and `tls` have client sockets. The others exist because
// packages load them even if they never use them, as `pg` does with `fs` and `dns`. Node's own `fs` is not enough under
// `--permission`: it would still read and write the open descriptors of the runner.

import { connect, Socket, TLSSocket } from './sockets.ts';

type Members = Readonly<Record<string, unknown>>;

/** Node's modules, without any restriction. */
const builtin = process.getBuiltinModule.bind(process);

/** Factories of the reduced modules, by name. They run on demand, because most functions need none. */
export function standIns(require: (specifier: string) => unknown): Readonly<Record<string, () => Members>> {
  return {
    net() {
      const { isIP, isIPv4, isIPv6 } = builtin('node:net');
      return { Socket, connect, createConnection: connect, isIP, isIPv4, isIPv6, createServer: noServer };
    },
    tls: () => ({
      TLSSocket,
      connect: (...values: unknown[]) => TLSSocket.open(...values),
      createSecureContext: (options: object = {}) => ({ ...options }),
      checkServerIdentity: builtin('node:tls').checkServerIdentity,
      createServer: noServer,
    }),
    dns: () => ({ ...refusing(builtin('node:dns'), noResolver), lookup, promises: require('dns/promises') }),
    'dns/promises': () => ({
      ...refusing(builtin('node:dns/promises'), noResolver, true),
      lookup: async (address: string, { all = false } = {}) =>
        all ? [{ address, family: 0 }] : { address, family: 0 },
    }),
    fs() {
      const fs = builtin('node:fs');
      const constants = { ...fs.constants };
      return { ...refusing(fs, noFiles), constants, existsSync: () => false, promises: require('fs/promises') };
    },
    'fs/promises': () => refusing(builtin('node:fs/promises'), noFiles, true),
    module() {
      const { builtinModules, isBuiltin } = builtin('node:module');
      return { createRequire: () => require, builtinModules: [...builtinModules], isBuiltin };
    },
    os() {
      const { EOL, arch, endianness, platform, release, type } = builtin('node:os');
      const [hostname, homedir, tmpdir] = ['localhost', '/', '/tmp'].map((value) => () => value);
      return { EOL, arch, endianness, platform, release, type, hostname, homedir, tmpdir };
    },
    perf_hooks: () => ({ performance }),
    tty: () => ({ isatty: () => false }),
    worker_threads: () => ({
      isMainThread: true,
      threadId: 0,
      parentPort: null,
      workerData: null,
      MessageChannel,
      MessagePort,
      Worker: noThread,
    }),
  };
}

const noFiles = 'inline functions have no files; pass the content in `env`, or bundle it';
const noResolver = 'inline functions cannot query DNS; connect to the name instead';

function noThread(): never {
  throw denied('inline functions cannot start threads; use `runtime: container`');
}

function noServer(): never {
  throw denied('inline functions cannot listen; export a handler');
}

/** Returns the name itself. The main thread resolves it when a socket connects, and compares `destinations` with it. */
function lookup(address: string, ...rest: unknown[]): void {
  const all = (rest[0] as { readonly all?: boolean } | undefined)?.all === true;
  process.nextTick(rest.at(-1) as () => void, null, ...(all ? [[{ address, family: 0 }]] : [address, 0]));
}

/** Builds a copy of `module` whose functions all fail with `message`: by throwing, calling back or rejecting. */
function refusing(module: object, message: string, promises = false): Members {
  function refuse(...values: unknown[]): unknown {
    const done = values.at(-1);
    if (promises) return Promise.reject(denied(message));
    if (typeof done !== 'function') throw denied(message);
    return process.nextTick(done, denied(message));
  }
  const names = Object.keys(module).filter((name) => typeof Reflect.get(module, name) === 'function');
  return Object.fromEntries(names.map((name) => [name, refuse]));
}

function denied(message: string): Error {
  return Object.assign(new Error(message), { code: 'ERR_ACCESS_DENIED' });
}
