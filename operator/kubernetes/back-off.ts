// Exponential backoff with jitter, so that a hundred watches that lose the API server together do not reconnect
// together. A wait ends early on abort, or when the API server becomes reachable again.

import type { Clock } from '#proxy/common/process/clock.ts';
import type { Reach } from './client/reach.ts';

const firstMs = 200;
const maxBackOffMs = 30_000;
/** Retries after an outage are spread over this interval. */
const spreadMs = 500;

/** `failures` from 1; `random` in [0, 1). */
export function backOffMs(failures: number, random: () => number): number {
  const full = Math.min(maxBackOffMs, firstMs * 2 ** Math.min(failures - 1, 20));
  return Math.round(full * (0.5 + random() / 2));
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

export interface Waiting {
  readonly clock: Clock;
  readonly random: () => number;
  readonly reach: Pick<Reach, 'onBack'>;
  readonly signal: AbortSignal;
}

/** Like pause(), but resolves with true shortly after the API server becomes reachable again. */
export async function pauseUntilBack(ms: number, { clock, random, reach, signal }: Waiting): Promise<boolean> {
  const back = new AbortController();
  const stop = reach.onBack(() => back.abort());
  await pause(clock, ms, signal, back.signal);
  stop();
  if (!back.signal.aborted) return false;
  await pause(clock, spreadMs * random(), signal);
  return true;
}

/** Calls `run` shortly after the API server recovers from an outage. Returns an unsubscribe function. */
export function onceBack(
  run: () => void,
  { clock, random, reach }: Pick<Waiting, 'clock' | 'random' | 'reach'>,
): () => void {
  let cancel = (): void => undefined;
  const stop = reach.onBack(() => {
    cancel();
    cancel = clock.timer(spreadMs * random(), run);
  });
  return () => {
    stop();
    cancel();
  };
}
