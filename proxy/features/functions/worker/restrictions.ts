// Closes the gaps that `--permission` leaves. The flag denies files, processes, threads, addons and the network, but a
// worker could still signal processes, read the runner's environment from `process.report`, and talk to other workers.
// Modules are on an allowlist, so that modules added by a later Node version stay blocked. Some are
// replaced (stand-ins.ts).

import { isBuiltin, registerHooks } from 'node:module';
import { runInThisContext } from 'node:vm';
import type { WorkerData } from './messages.ts';
import { LocatedError, placeOf, sourceScheme } from './output.ts';
import { standIns } from './stand-ins.ts';

const standInScheme = 'stand-in:';
const ownModules = standIns((specifier) => require(specifier));
let require: (specifier: string) => unknown;
/** The URLs of the modules that stand-ins.ts replaces. */
const isStandIn = Object.create(null) as Record<string, true | undefined>;
for (const name of Object.keys(ownModules)) isStandIn[standInScheme + name] = true;

const usualModules = [
  'assert',
  'assert/strict',
  'async_hooks',
  'buffer',
  'crypto',
  'diagnostics_channel',
  'events',
  'path',
  'path/posix',
  'process',
  'querystring',
  'stream',
  'stream/consumers',
  'stream/promises',
  'stream/web',
  'string_decoder',
  'timers',
  'timers/promises',
  'url',
  'util',
  'util/types',
  'zlib',
];

const removedFromProcess = [
  '_debugEnd',
  '_debugProcess',
  '_getActiveHandles',
  '_getActiveRequests',
  '_kill',
  '_linkedBinding',
  '_rawDebug',
  'binding',
  'dlopen',
  'execve',
  'kill',
  'loadEnvFile',
  'report',
];

/** They would connect without the runner's connect policy, or share state with other functions. */
const removedGlobals = ['BroadcastChannel', 'EventSource', 'WebSocket', 'localStorage', 'sessionStorage'];

export function restrictGlobals(granted: readonly string[]): void {
  const builtin = process.getBuiltinModule.bind(process);
  const allows = allowList(granted);
  const built = Object.create(null) as Record<string, object | undefined>;
  // `node:process` copies its named exports when it is first imported, which is after this.
  for (const name of removedFromProcess) Reflect.deleteProperty(process, name);
  for (const name of removedGlobals) Reflect.deleteProperty(globalThis, name);
  Reflect.deleteProperty(Object.getPrototypeOf(navigator) as object, 'locks');
  Reflect.set(process, 'getBuiltinModule', (name: unknown) => {
    const allowed = allows(String(name));
    if (allowed === null) return undefined;
    if (isStandIn[allowed] !== true) return builtin(allowed);
    return (built[allowed] ??= ownModules[allowed.slice(standInScheme.length)]?.());
  });
}

/** From here on, only the allowed modules can be imported. */
export function loadFunction({ namespace, name, code, granted }: WorkerData): Promise<{ readonly default?: unknown }> {
  const url = `${sourceScheme}${namespace}/${name}`;
  const allows = allowList(granted);
  require = (specifier) => {
    if (allows(specifier) === null) throw Object.assign(refusal(specifier, code), { code: 'MODULE_NOT_FOUND' });
    return process.getBuiltinModule(specifier);
  };
  declareRequire();
  registerHooks({
    resolve(specifier) {
      const allowed = specifier === url ? url : allows(specifier);
      if (allowed === null) throw refusal(specifier, code);
      return { url: allowed, shortCircuit: true };
    },
    load(loaded, context, next) {
      if (loaded !== url && isStandIn[loaded] !== true) return next(loaded, context);
      return { format: 'module', source: loaded === url ? code : standInSource(loaded), shortCircuit: true };
    },
  });
  return import(url) as Promise<{ readonly default?: unknown }>;
}

/**
 * Bundlers leave `require` calls for the built-in modules that CommonJS packages use. This is not Node's `require`,
 * which exposes the module loader. It is not a property of `globalThis`, where packages look for it to detect Node.js.
 */
function declareRequire(): void {
  const assign = runInThisContext('let require; (value) => { require = value; }') as (value: unknown) => void;
  assign(require);
}

function standInSource(url: string): string {
  const name = url.slice(standInScheme.length);
  const members = Object.keys(process.getBuiltinModule(name) ?? {}).join();
  return `const own = process.getBuiltinModule('${name}'); export default own; export const { ${members} } = own;`;
}

/** The result maps a specifier to its module's URL, or to null. */
function allowList(granted: readonly string[]): (specifier: string) => string | null {
  // A table without a prototype: the function can replace the methods of Set and Array.
  const table = Object.create(null) as Record<string, string | undefined>;
  const add = (name: string, scheme: string): void => {
    // Packages use a trailing slash, as in `buffer/`, to request npm's copy of a module.
    for (const form of [name, `node:${name}`, `${name}/`]) table[form] = scheme + name;
  };
  for (const name of Object.keys(ownModules)) add(name, standInScheme);
  for (const name of [...usualModules, ...granted]) add(name, 'node:');
  return (specifier) => table[specifier] ?? null;
}

function refusal(specifier: string, code: string): LocatedError {
  // A call of `require` is on the stack, but an `import` is not.
  const quoted = [`'${specifier}'`, `"${specifier}"`];
  const isImport = (text: string): boolean =>
    /\b(?:import|from)\b/.test(text) && quoted.some((form) => text.includes(form));
  const line = placeOf(new Error().stack ?? '').line || code.split('\n').findIndex(isImport) + 1;
  return new LocatedError(`cannot import \`${specifier}\`: ${remedyFor(specifier)}`, line);
}

function remedyFor(specifier: string): string {
  if (/^(node:)?(https?|http2)$/.test(specifier)) return 'use `fetch`';
  if (isBuiltin(specifier)) return 'inline functions may not use this module; use `runtime: container`';
  return 'a function is a single file; bundle the package into it';
}
