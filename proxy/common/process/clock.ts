// Time and timers, injected so that tests can control them.

import { contain } from './contain.ts';
import { startTimer } from './timers.ts';

/** Runs `run` once after `ms`; the returned function cancels it. */
export type Timer = (ms: number, run: () => void) => () => void;

export interface Clock {
  /** Milliseconds. They are monotonic, unless the user of the clock asks for the time of day. */
  readonly now: () => number;
  readonly timer: Timer;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  timer: runContained,
};

/** Like runLater(), but a bug in `run` ends only that call. */
export function runContained(ms: number, run: () => void): () => void {
  return runLater(ms, () => contain({ work: 'feature' }, run));
}

/** Runs upkeep every `ms`, without keeping the process alive. A bug in `run` ends only that call. */
export function repeatContained(ms: number, run: () => void): NodeJS.Timeout {
  return setInterval(() => contain({ work: 'feature' }, run), ms).unref();
}

/** An exception in `run` ends the thread. That suits work without which the thread is of no use. */
export function runLater(ms: number, run: () => void): () => void {
  const timer = startTimer(run, ms);
  return () => clearTimeout(timer);
}

/** Waits for `ms` milliseconds or until one of `signals` aborts. An abort is not an error. */
export function pause(clock: Clock, ms: number, ...signals: readonly AbortSignal[]): Promise<void> {
  if (ms === 0 || signals.some(({ aborted }) => aborted)) return Promise.resolve();
  return new Promise((resolve) => {
    const go = (): void => {
      cancel();
      for (const signal of signals) signal.removeEventListener('abort', go);
      resolve();
    };
    const cancel = clock.timer(ms, go);
    for (const signal of signals) signal.addEventListener('abort', go, { once: true });
  });
}

/** The outcome of `work`, or null if that takes longer than `ms`. The work is not cancelled. */
export function resultWithin<T>(ms: number, work: Promise<T>, timer: Timer = runLater): Promise<T | null> {
  const late = Promise.withResolvers<null>();
  const cancel = timer(ms, () => late.resolve(null));
  return Promise.race([work, late.promise]).finally(cancel);
}

export function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
