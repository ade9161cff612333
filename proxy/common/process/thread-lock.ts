// The lock between the threads of a process. It is one word of shared memory: 0 if it is free, otherwise the number of
// the thread that holds it, negated while others wait.
//
// A lock is only taken from a thread that has ended, never after a timeout: a throttled Pod can pause a holder for any
// time. A thread that is terminated or runs out of memory skips its `finally` blocks, so its parent records its end.

import { getEnvironmentData, setEnvironmentData, threadId, type Worker } from 'node:worker_threads';

const self = threadId + 1;
/** Most locks are held for less time than it takes to go to sleep. */
const spins = 100;
/** How often a waiting thread checks that the holder is alive. */
const checkMs = 10;

const endedKey = 'easegress-ended-threads';
/** One byte for each thread number, 1 once the thread has ended. Node never reuses a thread ID. */
const ended = new Uint8Array(
  (getEnvironmentData(endedKey) as SharedArrayBuffer | undefined) ??
    new SharedArrayBuffer(0, { maxByteLength: 2 ** 26 }),
);
/** The running workers that this thread has started, by thread number. */
const workers = new Map<number, Worker>();

/** Whether this thread is between lock() and unlock(). */
let isHolding = false;
/** The last exception that left withLock(). */
let thrownUnderLock: unknown = null;

/** Whether the exception has interrupted a change of shared memory, or has skipped unlock(). */
export function wasThrownUnderLock(thrown: unknown): boolean {
  return isHolding || (thrown !== null && thrown === thrownUnderLock);
}

/** Starts a worker whose locks become free when it ends. */
export function startLockingWorker(start: () => Worker): Worker {
  setEnvironmentData(endedKey, ended.buffer);
  const worker = start();
  const holder = worker.threadId + 1;
  workers.set(holder, worker);
  // findEndedWorkers() only works if the utilization has been read once while the worker's event loop ran.
  const readUtilization = (): void => {
    if (worker.performance.eventLoopUtilization().active !== 0) worker.off('message', readUtilization);
  };
  return worker.on('message', readUtilization).once('exit', () => recordEnd(holder));
}

/** Runs `work` under the lock at `words[at]`. The lock is not reentrant. */
export function withLock<T>(words: Int32Array, at: number, work: () => T): T {
  lock(words, at);
  try {
    return work();
  } catch (error) {
    thrownUnderLock = error;
    throw error;
  } finally {
    isHolding = false;
    // Calling unlock() could overflow a stack that a WebAssembly module has almost used up.
    if (Atomics.exchange(words, at, 0) < 0) Atomics.notify(words, at);
  }
}

/** Blocks until this thread has the lock. */
export function lock(words: Int32Array, at: number): void {
  const holder = Atomics.compareExchange(words, at, 0, self);
  // If an exception has skipped unlock(), this thread must not wait for itself.
  if (holder !== 0 && Math.abs(holder) !== self) tryLock(words, at, Infinity);
  isHolding = true;
}

/** Takes the lock. False if a running thread, which may be this one, still holds the lock after `timeoutMs`. */
export function tryLock(words: Int32Array, at: number, timeoutMs = 0): boolean {
  let deadline: number | undefined;
  for (let attempt = 0; ; attempt++) {
    const found = Atomics.compareExchange(words, at, 0, self);
    if (found === 0) return true;
    const holder = Math.abs(found);
    if (ended[holder] === 1 && Atomics.compareExchange(words, at, found, -self) === found) return true;
    if (timeoutMs === 0) return false;
    if (attempt < spins) continue;
    deadline ??= performance.now() + timeoutMs;
    const left = deadline - performance.now();
    if (left <= 0) return false;
    Atomics.compareExchange(words, at, holder, -holder);
    if (Atomics.wait(words, at, -holder, Math.min(left, checkMs)) === 'timed-out') findEndedWorkers();
  }
}

export function unlock(words: Int32Array, at: number): void {
  isHolding = false;
  if (Atomics.exchange(words, at, 0) < 0) Atomics.notify(words, at);
}

/**
 * A parent that waits for a lock gets no `exit` events. Node reports an idle time of -1 for a worker that has stopped.
 * It does not document that, so a test guards it.
 */
function findEndedWorkers(): void {
  for (const [holder, worker] of workers) if (worker.performance.eventLoopUtilization().idle < 0) recordEnd(holder);
}

function recordEnd(holder: number): void {
  workers.delete(holder);
  if (holder >= ended.length) ended.buffer.grow(holder + 1);
  Atomics.store(ended, holder, 1);
}
