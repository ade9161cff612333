// The requests of one host that wait in a data thread's backlog (backlog.ts), and what that host's requests cost.

import { maxWaitMs, WaitQueue } from './wait-queue.ts';

/** The `host` of requests for hosts that have no route. */
export const unroutedHost = '';
/** The CPU time of the requests that one turn of the event loop begins. One waiting host gets at most half. */
export const sliceMs = 16;
/** The CPU time of a plain request. No request counts as cheaper. */
export const requestMs = 0.08;

export class HostQueue extends WaitQueue {
  readonly host: string;
  /** The average CPU time of its recent requests, from their beginning to their end. */
  costMs = requestMs;
  /** The CPU time that the host may still use in this turn. Negative if its last request cost more than was left. */
  creditMs = 0;
  /** The CPU time of its running requests since the last turn. */
  usedInTurnMs = 0;
  /** These two count until the next report. */
  usedMs = 0;
  refused = 0;

  constructor(host: string) {
    super('request');
    this.host = host;
  }

  isUnused(now: number): boolean {
    return this.length === 0 && this.usedMs === 0 && now - this.reviewedAt > maxWaitMs;
  }

  /** `ms` is the CPU time of a finished request. Its bound keeps one long download from delaying the host's pages. */
  noteCost(ms: number): void {
    this.costMs = Math.max(requestMs, this.costMs + (Math.min(ms, sliceMs) - this.costMs) / 16);
  }
}
