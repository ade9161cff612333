// Limits how many sessions a Pod may have and how often it may open one. A proxy has one session, or briefly two if it
// reconnects before the old one is seen to close. A further session evicts the oldest, so a Pod never counts as many. A
// Pod that keeps reconnecting, causing a full sync each time, is throttled.

import { TimeShares } from '#proxy/process/time-shares.ts';

export const seatBounds = { perPod: 2, opensAtOnce: 10, openEveryMs: 3_000 };
export type SeatBounds = typeof seatBounds;

interface Seated {
  end(reason: string): void;
}

export class PodSeats<S extends Seated> {
  /** Sessions evicted by a newer one from the same Pod. */
  displaced = 0;
  /** Sessions that were throttled. */
  putOff = 0;
  private readonly bounds: SeatBounds;
  private readonly opens: TimeShares;
  /** Key: the Pod's uid. Oldest session first. */
  private readonly seats = new Map<string, Set<S>>();

  /** `now`: monotonic milliseconds. */
  constructor(now: () => number, bounds: SeatBounds = seatBounds) {
    this.bounds = bounds;
    const { opensAtOnce, openEveryMs } = bounds;
    // One millisecond stands for one session.
    this.opens = new TimeShares(now, { burstMs: opensAtOnce, share: 1 / openEveryMs, leastMs: 1 }, 10_000);
  }

  mayOpen(pod: string): boolean {
    if (!this.opens.mayAsk(pod)) {
      this.putOff++;
      return false;
    }
    this.opens.take(pod, 1);
    return true;
  }

  take(pod: string, session: S): void {
    const seats = this.seats.get(pod) ?? new Set();
    this.seats.set(pod, seats);
    seats.add(session);
    for (const oldest of seats) {
      if (seats.size <= this.bounds.perPod) return;
      this.displaced++;
      seats.delete(oldest);
      oldest.end('replaced by a newer session of this Pod');
    }
  }

  leave(pod: string, session: S): void {
    const seats = this.seats.get(pod);
    seats?.delete(session);
    if (seats?.size === 0) this.seats.delete(pod);
  }
}
