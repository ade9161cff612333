// Handles promises that a module does not await, as in `void fetch(url)`. Their rejection would end the whole data
// thread, so it is only logged. Other rejections remain fatal, because they are bugs in the gateway.

import { isOfModule, lineOf } from './load-module.ts';

export interface ModuleInUse {
  readonly file: string;
  readonly report: (error: unknown) => void;
}

const inUse = new Set<ModuleInUse>();
let watching = false;

/** The returned function stops the reporting. */
export function reportRejections(module: ModuleInUse): () => void {
  if (!watching) process.on('unhandledRejection', take);
  watching = true;
  inUse.add(module);
  return () => void inUse.delete(module);
}

function take(reason: unknown): void {
  const known = [...inUse].filter(({ file }) => lineOf(reason, file) !== '');
  // Errors from Node's own functions often lack the caller's stack frame. The caller was one of the modules.
  const blamed = known.length === 0 && hasNoFile(reason) ? [...inUse] : known;
  if (blamed.length === 0 && !isOfModule(reason)) throw reason;
  for (const { report } of blamed) report(reason);
}

function hasNoFile(reason: unknown): boolean {
  return !(reason instanceof Error) || !/^\s+at .*(?:file:\/\/|\(\/|at \/|\\)/m.test(reason.stack ?? '');
}
