// Applies one change to some data threads: all prepare it, and then all commit it. A crash of any thread fails the
// change. A stuck thread only fails the change if no other thread is left, because a request is the likely cause, and the
// thread that replaces it gets the change in its initial sync.

import type { Rejection } from '#proxy/common/contract/messages.ts';
import type { Thread } from './thread-handle.ts';
import type { PrepareStep } from './thread-messages.ts';

/** Returns the units that must not be committed without those that the threads have rejected. Null aborts the change. */
export type Dependents = (rejected: readonly Rejection[]) => readonly Rejection[] | null;

/**
 * `died`: a thread ended during the change, on the named unit if it is known. If it crashed in its commit after
 * another thread had committed, other threads already serve the change. That is not reported, and the next applied
 * change settles the state. `mayBeRequest`: the thread was stuck while it served requests, so the change may be innocent.
 */
export type ApplyOutcome =
  | { readonly died: false; readonly rejected: readonly Rejection[]; readonly isAborted?: true }
  | { readonly died: true; readonly unit: string | null; readonly mayBeRequest: boolean };

interface Change {
  readonly id: number;
  readonly step: (index: number) => PrepareStep;
  readonly dependents: Dependents | undefined;
  /** 1 + the index, in the change, of the unit that a thread is building; 0 = none. */
  readonly building: ((index: number) => number) | undefined;
}

export async function runTwoPhases(threads: readonly Thread[], change: Change): Promise<ApplyOutcome> {
  const { id, step, dependents, building } = change;
  const steps = new Map(threads.map((thread) => [thread, step(thread.index)]));
  const lost: Thread[] = [];
  const failed: Rejection[] = [];
  const hasFailed = (): boolean =>
    lost.some(({ isStuck }) => !isStuck) || (lost.length > 0 && lost.length === threads.length);
  const abort = (): void => {
    // A thread that has committed ignores this message.
    for (const { port } of threads) port.post({ type: 'abort', id });
  };
  const failure = (): ApplyOutcome => {
    abort();
    const [unit = null] = lost.flatMap((thread) => culpritOf(thread, steps.get(thread), building) ?? []);
    return { died: true, unit, mayBeRequest: lost.every(({ isStuck, listens }) => isStuck && listens) };
  };

  const answers = await Promise.all(
    Array.from(steps, ([thread, its]) => thread.request({ type: 'prepare', id, ...its }, `prepared ${id}`)),
  );
  for (const [place, thread] of threads.entries()) {
    const answer = answers[place];
    if (answer?.type === 'prepared') failed.push(...answer.rejected);
    else lost.push(thread);
  }
  if (hasFailed()) return failure();
  const own = union(failed);
  const others = dependents?.(own);
  if (others === null) {
    abort();
    return { died: false, rejected: own, isAborted: true };
  }
  const rejected = [...own, ...(others ?? [])];
  const commit = async (thread: Thread): Promise<boolean> => {
    const answer = await thread.request({ type: 'commit', id, rejected }, `committed ${id}`);
    if (answer === null) lost.push(thread);
    return answer !== null;
  };
  // One thread commits first, so that a change which crashes on commit takes down only that thread.
  const waiting = threads.filter((thread) => !lost.includes(thread));
  for (let ahead = waiting.shift(); ahead !== undefined && !(await commit(ahead)); ahead = waiting.shift()) {
    if (hasFailed()) return failure();
  }
  await Promise.all(waiting.map(commit));
  return hasFailed() ? failure() : { died: false, rejected };
}

/** Filters are created concurrently, so the code in which a thread is stuck says more than the unit that it began last. */
function culpritOf(thread: Thread, step: PrepareStep | undefined, building: Change['building']): string | undefined {
  const { stuckUnits, index } = thread;
  const units = step?.change.upserts ?? [];
  return (units.find(({ name }) => stuckUnits?.includes(name)) ?? units[(building?.(index) ?? 0) - 1])?.name;
}

/** One entry per unit, without duplicate findings from several threads. */
function union(all: readonly Rejection[]): Rejection[] {
  const byUnit = new Map<string, Rejection>();
  for (const rejection of all) if (!byUnit.has(rejection.unit)) byUnit.set(rejection.unit, rejection);
  return [...byUnit.values()];
}
