// Counts the calls of all data threads that wait for a response from one pool, for the decision to retry a timeout. A thread
// only reports its number when it makes that decision, so requests that succeed never touch the shared memory.
//
//   words: for each thread, its waiting calls · the time of that report

import type { Counters } from '#proxy/common/process/counter-lease.ts';

export const wordsPerThread = 2;

interface Report {
  readonly thread: number;
  readonly calls: number;
  /** On a clock that all threads share. */
  readonly now: number;
}

/** Stores the report, and returns the sum of all reports of the last `timeoutMs`. The calls of older reports have ended. */
export function sumWaitingCalls({ words }: Counters, { thread, calls, now }: Report, timeoutMs: number): number {
  Atomics.store(words, thread * wordsPerThread, calls);
  Atomics.store(words, thread * wordsPerThread + 1, now);
  let sum = 0;
  for (let at = 0; at < words.length; at += wordsPerThread) {
    // The time wraps around at 32 bits.
    if (Math.abs((now - Atomics.load(words, at + 1)) | 0) <= timeoutMs) sum += Atomics.load(words, at);
  }
  return sum;
}
