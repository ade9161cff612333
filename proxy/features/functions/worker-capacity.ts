// How many workers a runner keeps, and which one it ends to make room. Workers differ tenfold in size, so their number
// follows the measured memory of the process.

const mebibyte = 1024 * 1024;
/** One worker for this much memory is always allowed, so that a few large functions cannot lock the others out. */
const assuredBytes = 24 * mebibyte;
/** A small function's worker before its first garbage collection. */
const newWorkerBytes = 13 * mebibyte;
/** Shares of the runner's memory bound. The gap between them keeps the number steady. */
const growBelow = 0.9;
const shrinkAbove = 0.95;

export interface WorkerUsage {
  /** Resident memory of the process, and its bound. */
  readonly bytes: number;
  readonly bound: number;
  readonly loaded: number;
  /** Workers that have ended, but still hold their memory. */
  readonly stopping: number;
}

export function nextCapacity(capacity: number, { bytes, bound, loaded, stopping }: WorkerUsage): number {
  const fitting = (share: number): number => loaded + Math.floor((bound * share - bytes) / newWorkerBytes);
  const kept = Math.min(capacity, fitting(shrinkAbove) + stopping);
  return Math.max(Math.ceil(bound / assuredBytes), fitting(growBelow), kept);
}

/**
 * Estimates the time until a worker's next call from the gap between its function's last two. An overdue worker counts as
 * less likely to be called the longer it waits. Ending the least recently used worker instead would make every call a cold
 * start once more functions are called in turn than fit.
 */
export function timeToNextCall(idleMs: number, callGapMs: number): number {
  return Math.abs(callGapMs - idleMs);
}
