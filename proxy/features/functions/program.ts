// The code that a worker runs. It is passed as text, so that the worker needs no permission to read files.

import { readdirSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { type Bundle, unpack } from '#proxy/common/contract/bundled-code.ts';
import type { FunctionContent } from '#proxy/common/contract/units/function-unit.ts';
import type { LocatedMessage } from './worker/messages.ts';

/** The folder `worker` as one module. Only the bundle defines it (hack/build/bundle.ts). */
declare const bundledFunctionWorker: string | undefined;

const bootstrap = `
import { registerHooks } from 'node:module';
import { workerData } from 'node:worker_threads';
registerHooks({
  resolve: (name, context, next) => name.startsWith('./') ? { url: 'runner:' + name.slice(2), shortCircuit: true } : next(name, context),
  load: (url, context, next) => url.startsWith('runner:') ? { format: 'module', source: workerData.modules[url.slice(7)], shortCircuit: true } : next(url, context),
});
await import('./entry.ts');`;

/** Expects `workerData.modules`. */
export const workerUrl = new URL(`data:text/javascript,${encodeURIComponent(bootstrap)}`);

/** By file name. */
export function workerModules(): Readonly<Record<string, string>> {
  if (typeof bundledFunctionWorker === 'string') return { 'entry.ts': bundledFunctionWorker };
  const folder = new URL('worker/', import.meta.url);
  const files = readdirSync(folder).filter((file) => !file.endsWith('.test.ts'));
  return Object.fromEntries(files.map((file) => [file, withoutTypes(readFileSync(new URL(file, folder), 'utf8'))]));
}

/** Replaces types with spaces, so that errors report the lines and columns of the source. */
export function javaScriptOf({ code, bundled }: FunctionContent): Bundle | LocatedMessage {
  try {
    return bundled === true ? unpack(Buffer.from(code, 'base64')) : { code: withoutTypes(code.replace(/^\uFEFF/, '')) };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // The stack starts with `<file>:<line>`.
    const line = Number(/^[^\n]*:(\d+)\n/.exec(error.stack ?? '')?.[1] ?? 0);
    return { text: `SyntaxError: ${error.message}`, line, column: 0 };
  }
}

function withoutTypes(source: string): string {
  // Node warns that the function is experimental, which users can do nothing about.
  const emitWarning: unknown = Reflect.get(process, 'emitWarning');
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    Reflect.set(process, 'emitWarning', emitWarning);
  }
}
