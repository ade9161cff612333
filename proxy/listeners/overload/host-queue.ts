// The requests of one host that wait in a data thread's backlog (backlog.ts), and what that host's requests cost.

import { fewDepartures, givingUpMs, maxWaitMs, WaitQueue } from './wait-queue.ts';

/** The `host` of requests for hosts that have no route. */
export const unroutedHost = '';
/** The CPU time of the requests that one turn of the event loop begins. One waiting host gets at most half. */
export const sliceMs = 16;
/** The CPU time of a plain request. No request counts as cheaper. */
export const requestMs = 0.08;
/**
 * A turn of the event loop that lasts longer than this shrinks the share of a host in a rush. Even a turn with little work
 * can last for one period of a CPU quota, which is 100 ms.
 */
export const longTurnMs = 120;
/** A host in a rush is still served when other work makes every turn long. */
const leastShareMs = 1;
/** After a long turn, the share is cut so that the next turn takes about this fraction of `longTurnMs`. */
const aimedTurnShare = 0.8;
/** After a short turn, the share grows by this factor, and so doubles in five turns. */
const shareGrowth = 1.15;

export class HostQueue extends WaitQueue {
  readonly host: string;
  /** The average CPU time of its recent requests, from their beginning to their end. */
  costMs = requestMs;
  /** The most CPU time that the host's waiting requests get in one turn of the event loop. */
  maxShareMs = sliceMs / 2;
  /** The CPU time that the host may still use in this turn. Negative if its last request cost more than was left. */
  creditMs = 0;
  /** The last turn refused all waiting requests, so a queue without older requests does not mean that the rush is over. */
  wasEmptiedByRefusals = false;
  /** The CPU time of its running requests since the last turn. */
  usedInTurnMs = 0;
  /** These two count until the next report. */
  usedMs = 0;
  refused = 0;
  private lostClientsAt = Number.NEGATIVE_INFINITY;

  constructor(host: string) {
    super('request');
    this.host = host;
  }

  isUnused(now: number): boolean {
    return this.length === 0 && this.usedMs === 0 && now - this.reviewedAt > maxWaitMs;
  }

  /** Call when the host has caught up, so that its next clients are not refused because of earlier ones. */
  forgetDepartures(): void {
    this.departures = 0;
    this.gaveUpAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Whether clients have recently left the host's queue. forgetDepartures() does not reset this state, because the
   * queue of a rush is often empty for a moment while its clients wait for their handshakes.
   */
  isInRush(now: number): boolean {
    return now - this.lostClientsAt < givingUpMs;
  }

  /**
   * A request on a new TLS connection needs five turns, and under a small CPU quota a turn with a full share can last
   * 300 ms. A host whose clients leave therefore gets less after each long turn, so that other hosts keep their clients.
   */
  fitShare(turnMs: number, now: number): void {
    if (this.departures >= fewDepartures || this.prefersNewest(now)) this.lostClientsAt = now;
    const factor = turnMs > longTurnMs ? (aimedTurnShare * longTurnMs) / turnMs : shareGrowth;
    const fittedMs = this.isInRush(now) ? Math.max(leastShareMs, this.maxShareMs * factor) : sliceMs;
    this.maxShareMs = Math.min(fittedMs, sliceMs / 2);
  }

  /** `ms` is the CPU time of a finished request. Its bound keeps one long download from delaying the host's pages. */
  noteCost(ms: number): void {
    this.costMs = Math.max(requestMs, this.costMs + (Math.min(ms, sliceMs) - this.costMs) / 16);
  }
}
