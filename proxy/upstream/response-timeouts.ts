// The two timeouts of a call after its response head: for the whole body, and for a body that makes no progress.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { maxTimerMs } from '#proxy/common/process/timers.ts';
import type { Deadline } from './resilience/deadlines.ts';
import type { CallOwner } from './call-owner.ts';
import type { OriginExchange } from './connections/pool.ts';
import type { UpstreamCallbacks } from './upstream.ts';

/** The part of a Call that the timeouts use. */
interface TimedCall extends Deadline {
  readonly owner: CallOwner;
  readonly callbacks: UpstreamCallbacks;
  readonly exchange: OriginExchange | null;
  cancelBodyTimer: (() => void) | null;
  lastProgress: number;
  idleChecks: number;
}

/** A response has stalled after this many checks without progress. */
export const checksUntilStalled = 4;

/** The body gets the time remaining for this attempt, or for all attempts if that is less. */
export function startBodyTimeout(call: TimedCall): void {
  const due = Math.min(call.due || Infinity, call.callbacks.dueAt || Infinity);
  const left = Math.ceil(due - call.owner.now());
  if (left > maxTimerMs) return;
  call.cancelBodyTimer = call.owner.clock.timer(Math.max(1, left), () => {
    call.exchange?.breakOff(new ProxyError('UpstreamTimeout', 'the response was not complete within its timeout'));
  });
}

/** Polling is cheaper than a deadline per chunk. It detects a stall at most a quarter of the timeout late. */
export function checkProgress(call: TimedCall): void {
  const { exchange, owner } = call;
  const { stalls } = owner;
  if (exchange === null || stalls === null) return;
  const { progress } = exchange;
  if (progress !== call.lastProgress || !exchange.awaited) call.idleChecks = 0;
  call.lastProgress = progress;
  if (call.idleChecks++ < checksUntilStalled) {
    stalls.add(call);
    return;
  }
  owner.stalled();
  exchange.breakOff(
    new ProxyError('UpstreamTimeout', `no data of the response body for ${stalls.ms * checksUntilStalled} ms`),
  );
}
