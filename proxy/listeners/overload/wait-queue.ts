// A queue of requests or handshakes that wait for the CPU, which notices when their clients give up in large numbers.
// docs/internals/decisions/0041-overload.md explains the states and constants.

import { contain, containBug } from '#proxy/common/process/contain.ts';

/** The longest wait of clients that are patient. */
export const maxWaitMs = 5000;
/** The longest wait while clients give up. It exceeds the 100 ms for which a CPU quota may stop a thread. */
export const shortWaitMs = 200;
/** Arrivals and departures of about this period count as recent. */
export const recentMs = 1000;
/** Clients give up in large numbers from this count and this share on. Some also leave on an ordinary day. */
export const fewDepartures = 8;
const departingShare = 0.25;
/** Refused clients cannot show whether they would have waited, so clients count as giving up for this much longer. */
export const givingUpMs = maxWaitMs / 2;

/** A request or a handshake that has not begun. Either begin() or refuse() is called, unless its client leaves. */
export interface Work {
  /** When it arrived, by `performance.now()`. */
  readonly since: number;
  /** Its neighbours in the queue. Only WaitQueue sets them. */
  older: Work | null;
  newer: Work | null;
  begin(): void;
  refuse(): void;
  /** Called if one of those has thrown. */
  abort(): void;
}

export class WaitQueue {
  length = 0;
  /** When clients were last seen to give up in large numbers. */
  gaveUpAt = Number.NEGATIVE_INFINITY;
  /** The owner counts each client here that leaves without a response. */
  departures = 0;
  protected reviewedAt = 0;
  private readonly kind: 'request' | 'connection';
  private arrivals = 0;
  private oldest: Work | null = null;
  private newest: Work | null = null;

  constructor(kind: 'request' | 'connection') {
    this.kind = kind;
  }

  push(work: Work): void {
    work.older = this.newest;
    if (this.newest === null) this.oldest = work;
    else this.newest.newer = work;
    this.newest = work;
    this.length++;
    this.arrivals++;
  }

  /** `work` must be in the queue. */
  remove(work: Work): void {
    const { older, newer } = work;
    if (older === null) this.oldest = newer;
    else older.newer = newer;
    if (newer === null) this.newest = older;
    else newer.older = older;
    work.older = work.newer = null;
    this.length--;
  }

  /** Call in each turn of the event loop in which work waits. */
  review(now: number): void {
    const many = Math.max(fewDepartures, departingShare * Math.max(this.arrivals, this.length));
    if (this.departures >= many && now - this.reviewedAt < maxWaitMs) this.gaveUpAt = now;
    const weight = Math.exp((this.reviewedAt - now) / recentMs);
    this.reviewedAt = now;
    this.arrivals *= weight;
    this.departures *= weight;
  }

  longestWaitMs(now: number): number {
    return now - (this.oldest?.since ?? now);
  }

  /**
   * Once clients give up, the newest work begins first, because its clients are still there. The queue keeps this order
   * for twice as long as it refuses work early. Until the older clients have shown that they wait again, no CPU is
   * spent on a client that has probably left.
   */
  prefersNewest(now: number): boolean {
    return now - this.gaveUpAt < maxWaitMs;
  }

  beginNext(now: number): void {
    this.run(this.prefersNewest(now) ? this.newest : this.oldest, 'begin');
  }

  /** Begins `work` regardless of its place in the queue. `work` must be in the queue. */
  begin(work: Work): void {
    this.run(work, 'begin');
  }

  refuseOldest(): void {
    this.run(this.oldest, 'refuse');
  }

  private run(work: Work | null, step: 'begin' | 'refuse'): void {
    if (work === null) return;
    this.remove(work);
    try {
      if (step === 'begin') work.begin();
      else work.refuse();
    } catch (error) {
      containBug({ work: this.kind }, error);
      contain({ work: this.kind }, () => work.abort());
    }
  }
}
