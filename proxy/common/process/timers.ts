// Timers whose delay comes from a user or a peer. Node turns a delay above 24.8 days into one millisecond, so a timeout
// of `720h` would expire at once. These timers wait for the longest possible time instead. Every `Clock` uses them.

import type { TimerOptions } from 'node:timers';
import { setTimeout as delay } from 'node:timers/promises';

export const maxTimerMs = 2 ** 31 - 1;

export function startTimer<A extends unknown[]>(run: (...args: A) => void, ms: number, ...args: A): NodeJS.Timeout {
  return setTimeout(run, Math.min(ms, maxTimerMs), ...args);
}

export function sleep(ms: number, options?: TimerOptions): Promise<void> {
  return delay(Math.min(ms, maxTimerMs), undefined, options);
}

export function timeoutSignal(ms: number): AbortSignal {
  // AbortSignal.timeout() throws for a fraction of a millisecond.
  return AbortSignal.timeout(Math.min(Math.ceil(ms), maxTimerMs));
}
