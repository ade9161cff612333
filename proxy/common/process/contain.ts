// The fault boundary: an unexpected exception or rejection, which is a bug of the gateway, ends only the work that hit
// it. Replicas share their input, so a bug that ended one process would end all of them.
//
// Put the boundary where work for one request, connection, check, object or feature begins. The fallback must close what
// the work should have protected, and discard whatever the work may have left half-changed.
//
// Commands, fuzzers and unit tests do not call logBugsTo(), so exceptions pass through the boundary and reach the caller.

import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { rootCause } from '#proxy/common/primitives/errors.ts';
import type { Log, LogFields } from './log.ts';
import { framesOf, StackThrottle } from './stacks.ts';
import { wasThrownUnderLock } from './thread-lock.ts';

/** The log message for each kind of work. The keys are the values of the metric's label `work`. */
const messages = {
  request: 'unexpected error while handling a request',
  connection: 'unexpected error on a connection; closing the connection',
  check: 'unexpected error in a health check',
  object: 'unexpected error while processing an object',
  unit: 'unexpected error while processing a unit',
  feature: 'unexpected error in a background task',
} as const;

export type Work = keyof typeof messages;

/** The work that a bug ends. All other fields are logged, such as `object` or `feature`. */
export interface Owner extends LogFields {
  readonly work: Work;
}

export function unitOwner({ name }: { readonly name: string }): Owner {
  return { work: 'unit', unit: name };
}

const kindsOfWork = Object.keys(messages);
const countsKey = 'easegress-bug-counts';
/** One counter for each kind of work, shared by all threads of the process. */
const counts = new Uint32Array(
  (getEnvironmentData(countsKey) as SharedArrayBuffer | undefined) ?? new SharedArrayBuffer(4 * kindsOfWork.length),
);
setEnvironmentData(countsKey, counts.buffer);

/** The last entry is in use. There are several if an operator and a proxy share the thread. */
const destinations: { readonly log: Pick<Log, 'error'>; readonly throttle: StackThrottle }[] = [];

/** Turns the boundary on in this thread, until the result is disposed of. */
export function logBugsTo(log: Pick<Log, 'error'>): Disposable {
  const destination = { log, throttle: new StackThrottle() };
  destinations.push(destination);
  return {
    [Symbol.dispose]() {
      if (destinations.includes(destination)) destinations.splice(destinations.indexOf(destination), 1);
    },
  };
}

/** Runs `work`. If it throws, or returns a promise that rejects, reports the bug and returns the result of `fallback`. */
export function contain<T>(owner: Owner, work: () => Promise<T>, fallback: () => T | Promise<T>): Promise<T>;
export function contain<T>(owner: Owner, work: () => T, fallback: () => T): T;
export function contain(owner: Owner, work: () => unknown): void;
export function contain(owner: Owner, work: () => unknown, fallback?: () => unknown): unknown {
  const failed = (thrown: unknown): unknown => {
    containBug(owner, thrown);
    return fallback?.();
  };
  try {
    const result = work();
    return result instanceof Promise ? result.catch(failed) : result;
  } catch (thrown) {
    return failed(thrown);
  }
}

/** Passes all items to `work`. If a bug throws, passes each item again alone, so `work` must tolerate repeats. */
export function containEach<T>(
  items: readonly T[],
  ownerOf: (item: T) => Owner,
  work: (some: readonly T[]) => void,
): void {
  try {
    work(items);
  } catch (thrown) {
    const [first] = items;
    if (items.length <= 1) return containBug(first === undefined ? { work: 'feature' } : ownerOf(first), thrown);
    for (const item of items) containEach([item], ownerOf, work);
  }
}

/** Contains the rejections of promises that nobody awaits. A loop that the process needs must end with endThread(). */
export function containRejections(): void {
  if (!process.listeners('unhandledRejection').includes(onRejection)) process.on('unhandledRejection', onRejection);
}

/** Lets `claim` handle unhandled rejections first. It returns false for those that are bugs of the gateway. */
export function claimRejections(claim: (reason: unknown) => boolean): void {
  isClaimed = claim;
  containRejections();
}

let isClaimed: ((reason: unknown) => boolean) | undefined;

function onRejection(reason: unknown): void {
  if (isClaimed?.(reason) !== true) containBug({ work: 'feature' }, reason);
}

/** The boundary for a `catch` block, on paths that cannot afford the closures of contain(). */
export function containBug(owner: Owner, thrown: unknown): void {
  if (destinations.length === 0) throw thrown;
  reportBug(owner, thrown);
}

/** Counts and logs an exception that the caller handles in any case. Each place in the source is logged once a minute. */
export function reportBug({ work, ...fields }: Owner, thrown: unknown): void {
  const destination = destinations.at(-1);
  if (destination === undefined) return;
  Atomics.add(counts, kindsOfWork.indexOf(work), 1);
  // Other threads may be waiting for the lock, and only the end of this thread releases it for certain.
  if (wasThrownUnderLock(thrown)) endThread(thrown);
  // Compile and the Custom filter wrap exceptions, and the stack of the original exception is the useful one.
  const stack = framesOf(rootCause(thrown));
  if (!destination.throttle.admits(stack)) return;
  const err = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown);
  destination.log.error({ ...fields, err: err.slice(0, 500), stack }, messages[work]);
}

/** Throws outside every boundary, for an exception after which no consistent state is left. */
export function endThread(thrown: unknown): void {
  process.nextTick(() => {
    throw thrown;
  });
}

/** The bugs that all threads have reported since the process started, by kind of work. */
export function bugCounts(): (readonly [labels: { readonly work: string }, count: number])[] {
  return kindsOfWork.map((work, index) => [{ work }, Atomics.load(counts, index)]);
}
