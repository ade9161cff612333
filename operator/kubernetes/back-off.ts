// Exponential backoff with jitter, so that a hundred watches that lose the API server together do not reconnect
// together. A wait ends early on abort, or when the API server becomes reachable again.

import { backOff, jittered } from '#proxy/common/primitives/back-off.ts';
import { type Clock, pause } from '#proxy/common/process/clock.ts';
import { ApiError } from './client/client.ts';
import type { Reach } from './client/reach.ts';

const firstMs = 200;
const maxBackOffMs = 30_000;
const maxRetryAfterMs = 60_000;
/** Retries after an outage are spread over this interval. */
const spreadMs = 500;

/** `failures` counts from 1, and `random` returns a number in [0, 1). */
export function backOffMs(failures: number, random: () => number, maxMs = maxBackOffMs): number {
  const full = backOff(firstMs, maxMs, failures - 1);
  return Math.round(jittered(full, random));
}

/** The pause that the API server has asked for with `Retry-After`, within a bound; 0 if it has not asked. */
export function askedDelayMs(error: unknown): number {
  return error instanceof ApiError ? Math.min(error.retryAfterMs, maxRetryAfterMs) : 0;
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
