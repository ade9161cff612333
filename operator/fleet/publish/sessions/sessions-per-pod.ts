// Limits how many sessions a Pod may have and how often it may open one. A proxy has one session, or briefly two if it
// reconnects before the old one is seen to close. A further session evicts the oldest, so a Pod never counts as many. A
// Pod that keeps reconnecting, causing a full sync each time, is throttled.

import { TimeShares } from '#proxy/common/process/time-shares.ts';

export const sessionsPerPodLimits = { perPod: 2, opensAtOnce: 10, openEveryMs: 3_000 };
export type SessionsPerPodLimits = typeof sessionsPerPodLimits;

interface EndableSession {
  end(reason: string): void;
}

export class SessionsPerPod<S extends EndableSession> {
  /** Sessions evicted by a newer one from the same Pod. */
  displaced = 0;
  /** Sessions that were throttled. */
  putOff = 0;
  private readonly bounds: SessionsPerPodLimits;
  private readonly opens: TimeShares;
  /** Key: the Pod's uid. Oldest session first. */
  private readonly sessionsByPod = new Map<string, Set<S>>();

  /** `now`: monotonic milliseconds. */
  constructor(now: () => number, bounds: SessionsPerPodLimits = sessionsPerPodLimits) {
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
    const sessionsByPod = this.sessionsByPod.get(pod) ?? new Set();
    this.sessionsByPod.set(pod, sessionsByPod);
    sessionsByPod.add(session);
    for (const oldest of sessionsByPod) {
      if (sessionsByPod.size <= this.bounds.perPod) return;
      this.displaced++;
      sessionsByPod.delete(oldest);
      oldest.end('replaced by a newer session of this Pod');
    }
  }

  leave(pod: string, session: S): void {
    const sessionsByPod = this.sessionsByPod.get(pod);
    sessionsByPod?.delete(session);
    if (sessionsByPod?.size === 0) this.sessionsByPod.delete(pod);
  }
}
