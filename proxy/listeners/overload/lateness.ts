// Tells a thread that stays behind from one that is catching up. After a pause, such as a garbage collection or a large
// change, requests wait for a long time too, but their number shrinks. So an interval only counts as late if work waits
// long and the backlog does not shrink, or only shrinks because its clients give up.
//
// Two late intervals in a row make the thread overloaded if far more work arrives than before, or if clients give up.
// Otherwise the thread itself has become slower, which usually passes, as when V8 compiles. It then gets five seconds.

const intervalMs = 250;
/** Fewer turns of the event loop are too few to show a trend. */
const leastTurns = 2;
const lateIntervals = { urgent: 2, patient: 20 } as const;
/** Outside a rush, such as for clients that each wait for their response, work may wait this long. */
const lateMs = 500;
/** The longest wait while the thread is overloaded. It exceeds the 100 ms for which a CPU quota may stop a thread. */
export const maxWaitMs = 200;
/** So few requests cannot make a thread collapse, however slow the thread is, as long as their clients wait. */
const fewWaiting = 64;
/** At this rate the backlog is gone within ten seconds. */
const shrinkingShare = 0.975;
/** The factor by which a rush exceeds the rate that the thread last kept up with. */
const rushFactor = 1.5;
/** That rate falls slowly, so that the return of the load after a quiet second does not look like a rush. */
const usualHalfLifeMs = 2000;
/** Until this much work has arrived, V8 has not compiled the thread's code, so any rate counts as the usual one. */
const coldArrivals = 20_000;
/** The thread stays overloaded for this long after its last refusal. */
const calmMs = 2000;

export interface BacklogState {
  /** The number of requests and handshakes that wait. */
  readonly size: number;
  /** For how long the oldest of them has waited. */
  readonly waitMs: number;
  /** How many clients have given up since the previous turn. */
  readonly lostClients: number;
}

interface Interval {
  readonly since: number;
  readonly size: number;
  readonly arrivals: number;
  turns: number;
  longestTurnMs: number;
  lostClients: number;
}

export class Lateness {
  /** The caller counts every request and handshake here. */
  arrivals = 0;
  private usual = { since: 0, arrivals: 0, perMs: 0 };
  private overloadedUntil = 0;
  /** How many intervals in a row were late, and how many in a row were urgent too. */
  private late = 0;
  private urgent = 0;
  private lastTurnAt = 0;
  /** Null while there is no backlog. */
  private interval: Interval | null = null;

  isOverloaded(now: number): boolean {
    return now < this.overloadedUntil;
  }

  /** Called when work was refused because its host had too much waiting. */
  refused(now: number): void {
    this.overloadedUntil = now + calmMs;
  }

  /** Called in each turn of the event loop that gets work and begins without a backlog. */
  keptUp(now: number): void {
    const { since, arrivals, perMs } = this.usual;
    const ms = now - since;
    if (ms < 1000) return;
    const earlierPerMs = perMs * 0.5 ** (ms / usualHalfLifeMs);
    this.usual = {
      since: now,
      arrivals: this.arrivals,
      perMs: Math.max(earlierPerMs, (this.arrivals - arrivals) / ms),
    };
  }

  /** Called at the end of each turn that had a backlog. */
  observe(now: number, state: BacklogState): void {
    const { interval, arrivals } = this;
    const turnMs = now - this.lastTurnAt;
    this.lastTurnAt = now;
    if (state.size === 0) {
      this.late = this.urgent = 0;
      this.interval = null;
      return;
    }
    if (interval !== null) {
      interval.longestTurnMs = Math.max(interval.longestTurnMs, turnMs);
      interval.lostClients += state.lostClients;
      if (++interval.turns < leastTurns || now - interval.since < intervalMs) return;
      this.judge(interval, now, state);
    }
    this.interval = { since: now, size: state.size, arrivals, turns: 0, longestTurnMs: 0, lostClients: 0 };
  }

  private judge(interval: Interval, now: number, { size, waitMs }: BacklogState): void {
    const ms = now - interval.since;
    const hadPause = interval.longestTurnMs > Math.max(intervalMs, ms / 2);
    const isBehind = !hadPause && size > interval.size * shrinkingShare;
    const arrivals = this.arrivals - interval.arrivals;
    if (interval.arrivals < coldArrivals) {
      this.usual = { since: now, arrivals: this.arrivals, perMs: Math.max(this.usual.perMs, arrivals / ms) };
    }
    // A pause changes neither the average rate of arrivals nor the patience of most clients, so these two ignore pauses.
    const isRush = size > interval.size && arrivals / ms > this.usual.perMs * rushFactor;
    const isCollapsing = interval.lostClients > arrivals / 4;
    const isUrgent = isRush || isCollapsing || (isBehind && interval.lostClients > 0);
    this.late = isBehind && waitMs > lateMs ? this.late + 1 : 0;
    this.urgent = isUrgent && waitMs > maxWaitMs / 2 ? this.urgent + 1 : 0;
    const isLasting = this.urgent >= lateIntervals.urgent || this.late >= lateIntervals.patient;
    if (isLasting && waitMs > maxWaitMs && (size > fewWaiting || interval.lostClients > 0)) this.refused(now);
  }
}
