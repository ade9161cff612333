// Traces trouble that happens outside a request to the filter that has caused it: a rejected promise that nothing awaits,
// as in `void fetch(url)`, an exception in a timer, and a thread that is stuck. Only stack frames tell whose code ran,
// and they name a module rather than a filter. So a filter is only named if no other filter runs the same code.

import { isMainThread, threadId } from 'node:worker_threads';
import { claimRejections } from '#proxy/common/process/contain.ts';
import { answerStuckQuery, type StuckPlace } from '#proxy/common/process/stuck-query.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { versionMark } from './load-module.ts';
import { type LoadedModule, placedError, placeIn, stackOf } from './module-errors.ts';

export interface ModuleUse {
  readonly module: LoadedModule;
  /** The start of the URL of this version of the module, and of its stack frames. */
  readonly url: string;
  readonly scope: Pick<FilterScope, 'id' | 'name' | 'pipeline' | 'trouble'>;
  readonly secrets: () => readonly string[];
  /** Logs a line that names no filter. */
  readonly warn: (error: Error) => void;
}

export const unhandledRejection = 'a promise of a filter was rejected, and nothing handled it';

/** Maps each use of a module to a function that logs an error under the name of the filter. */
const inUse = new Map<ModuleUse, (error: Error) => void>();
let isWatching = false;

/** Registers that a filter runs a module. The returned function removes the registration. */
export function useModule(use: ModuleUse): () => void {
  claimRejections(reportRejection);
  if (!isWatching && !isMainThread) {
    process.on('uncaughtException', rethrowPlaced);
    answerStuckQuery(threadId, stuckPlace);
  }
  isWatching = true;
  inUse.set(use, use.scope.trouble(use.module.name, unhandledRejection));
  return () => void inUse.delete(use);
}

/** The filters that run the innermost module in the stack. Imported files have the version of their module. */
function usersIn(stack: string): ModuleUse[] {
  const uses = [...inUse.keys()];
  const direct = uses.filter(({ url }) => stack.includes(url));
  return direct.length > 0 ? direct : uses.filter(({ url }) => stack.includes(url.slice(url.indexOf(versionMark))));
}

/** Hides the secrets of all filters, because modules can share state and errors. */
function placed(error: unknown, { module }: ModuleUse, isModuleKnown = true): Error {
  const secrets = [...inUse.keys()].flatMap((use) => use.secrets());
  return placedError(error, isModuleKnown ? module : { ...module, name: '' }, secrets);
}

/** Returns false if no module has caused the rejection. */
function reportRejection(reason: unknown): boolean {
  const stack = stackOf(reason);
  const known = usersIn(stack);
  // Errors from Node's own functions often lack the caller's stack frame. The caller was one of the modules.
  const suspects = known.length === 0 && !hasFile(stack) ? [...inUse.keys()] : known;
  const [first] = suspects;
  if (first === undefined) return stack.includes(versionMark);
  if (suspects.every(({ scope }) => scope.id === first.scope.id)) inUse.get(first)?.(placed(reason, first));
  else
    first.warn(
      placed(
        reason,
        first,
        suspects.every(({ module }) => module.file === first.module.file),
      ),
    );
  return true;
}

function hasFile(stack: string): boolean {
  return /^\s+at .*(?:file:\/\/|\(\/|at \/|\\)/m.test(stack);
}

/** The exception still ends the thread, and the main thread logs what is thrown here. */
function rethrowPlaced(error: unknown): void {
  // A module has a handler of its own, which keeps the thread alive.
  if (process.listenerCount('uncaughtException') > 1) return;
  const stack = stackOf(error);
  const [known] = usersIn(stack);
  const [suspect = known] = known === undefined && !hasFile(stack) ? inUse.keys() : [];
  throw suspect === undefined ? error : placed(error, suspect, known !== undefined);
}

/** The inspector calls this function while the thread is stuck, so the current stack contains the stuck code. */
function stuckPlace(): StuckPlace | null {
  Error.stackTraceLimit = 200;
  const { stack = '' } = new Error();
  const users = usersIn(stack);
  const [first] = users;
  if (first === undefined) return null;
  return {
    place: placeIn(stack, first.module),
    filters: users.map(({ scope }) => `${scope.pipeline}/${scope.name}`),
    units: users.map(({ scope }) => scope.id.slice(0, -scope.name.length - 1)),
  };
}
