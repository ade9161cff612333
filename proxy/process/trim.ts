// Gives back the memory that a large piece of work took: its garbage stays in the heap of a process that is idle
// afterwards, where nothing ever makes V8 collect it. Starting is such work (a proxy without data threads: 89 MB before,
// 76 MB after, 20 ms once), and so is taking in ten thousand routes.

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const mostAttempts = 20;
let collect: unknown;

/** Stops everything for as long as it takes: some 20 ms, and half a second for a heap of 150 MB. */
export function trimHeap(): void {
  // The flag belongs to the process, so another thread may clear it between these steps.
  for (let attempt = 0; collect === undefined && attempt < mostAttempts; attempt++) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('globalThis.gc');
    setFlagsFromString('--no-expose-gc');
  }
  if (typeof collect === 'function') collect({ type: 'major', flavor: 'last-resort' });
}

/** Objects or units of one change, from which on it is worth the stop. */
const large = 1000;
const lookMs = 2000;
/** Of one core, for all threads: a process that uses less has nothing in hand that the stop would hold up. */
const restingShare = 0.2;
/** One that is never at rest is trimmed all the same. */
const mostLooks = 30;
let watch: NodeJS.Timeout | null = null;

export function isLarge(size: number): boolean {
  return size >= large;
}

/** To be told of the size of every change: the heap is trimmed when the process is at rest after the last large one. */
export function trimAfter(size: number, trim: () => void = trimHeap): void {
  if (!isLarge(size)) return;
  if (watch !== null) clearInterval(watch);
  let before = process.cpuUsage();
  let looks = 0;
  const looking = setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    looks++;
    if (user + system > restingShare * lookMs * 1000 && looks < mostLooks) return;
    clearInterval(looking);
    trim();
  }, lookMs).unref();
  watch = looking;
}
