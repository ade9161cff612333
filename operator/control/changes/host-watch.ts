// Judges the traffic of one host after a change, or of one edited route of that host, using the counts that the proxies
// report each second.
//
// The change is blamed if errors have risen from the first seconds on, and have lasted longer than the usual bursts. A
// total failure is blamed at once. Backends also fail by themselves, which is the more likely cause of a later rise.

import { randomUUID } from 'node:crypto';
import {
  addCounts,
  type Counts,
  type ErrorCause,
  type HostTraffic,
  mergeCauses,
  noCounts,
  type WatchedHost,
} from '#proxy/common/contract/reports/host-traffic.ts';
import type { EditedRoute } from './affected-hosts.ts';
import { Baseline, baselineMs, shortlySeconds } from './baseline.ts';
import type { HostEffect } from './effects.ts';
import { courseOf, hasLostSuccesses, hasRisen, minRise, shareOf, sumOf, type Timeline } from './timeline.ts';

/**
 * `failing`: nearly all requests fail, as they did before. `unexplained`: errors rose, but too late, too briefly or with
 * too little evidence to blame the change. `unanswered`: requests hang, or their clients give up. `silent`: the requests
 * stopped arriving.
 */
export type HostOutcome = 'good' | 'tooFew' | 'failing' | 'unexplained' | 'unanswered' | 'silent';

export const thresholds = {
  /** With fewer requests that were answered without a cache, a host or route is never called good. */
  minRequests: 20,
  /** From this error rate on, a failure is total. */
  totalShare: 0.9,
  /** The time that the proxies get to apply an edit. Requests that begin within this time are not counted. */
  applySeconds: 1,
  /** Errors that begin later than this after an edit are only blamed on the edit if a changed filter causes them. */
  onsetSeconds: 5,
  /** Errors must last this much longer than the longest burst before the change, but at most `maxLastingSeconds`. */
  lastingSeconds: 15,
  maxLastingSeconds: 50,
  /** A host has recovered once its error rate has been back at the former level for this long. */
  recoverySeconds: 3,
} as const;

export function watchKey({ name }: HostEffect, route: EditedRoute | null): string {
  return route === null ? name : `${name} ${route.key}`;
}

export class HostWatch {
  readonly id = randomUUID();
  effect: HostEffect;
  /** Null if the whole host is watched. */
  readonly route: EditedRoute | null;
  /** The counts since the last edit. They stop changing once the change is blamed. */
  after = noCounts();
  causes: readonly ErrorCause[] = [];
  isBlamed = false;
  /** The errors have gone on for longer than the usual bursts. */
  isLasting = false;
  hasRecovered = false;
  readonly baseline = new Baseline();
  /** For a route: the watch of its host, whose greater number of requests shows bursts more clearly. */
  host: HostWatch | null = null;
  private readonly startedAt: number;
  private askedAt: number;
  /** The counts of each second since `startedAt`. Only the seconds from `firstSecond` on are judged. */
  private seconds: Counts[] = [];
  private firstSecond: number = thresholds.applySeconds;

  /** Times are monotonic milliseconds. */
  constructor(effect: HostEffect, route: EditedRoute | null, now: number) {
    this.effect = effect;
    this.route = route;
    this.startedAt = this.askedAt = now;
  }

  /** The host's request counts before the change, with which the counts after the change are compared. */
  get before(): Counts {
    return this.baseline.forBlame;
  }

  private get timeline(): Timeline {
    return this.seconds.slice(this.firstSecond);
  }

  private get judgedSeconds(): number {
    return (this.askedAt - this.startedAt) / 1000 - this.firstSecond;
  }

  /** False if the requests of the route are all the requests of its host. */
  get isPartOfHost(): boolean {
    return this.route !== null && this.after.requests !== this.host?.after.requests;
  }

  /** The number of requests that show how the backend responds. */
  get answered(): number {
    const { requests, cached, open, abandoned } = this.after;
    return requests - cached - Math.max(0, open) - abandoned;
  }

  /** Whether the host has recovered from lasting errors of this change so recently that they are still in a new baseline. */
  hasJustRecovered(now: number): boolean {
    return this.isLasting && this.hasRecovered && now - this.askedAt < baselineMs;
  }

  question(now: number): WatchedHost {
    const route = this.route === null ? {} : { route: this.route.key };
    return { id: this.id, ageMs: now - this.startedAt, ...this.effect.target, ...route };
  }

  /** Another edit of the same change has reached the host, so only the requests from now on count. */
  restart(effect: HostEffect, now: number): void {
    // The new entries appear twice, so that they both come first and overwrite the old values.
    const editedBy = new Map([...effect.editedBy, ...this.effect.editedBy, ...effect.editedBy]);
    this.effect = { ...effect, editedBy, isProtective: effect.isProtective || this.effect.isProtective };
    this.firstSecond = Math.round((now - this.startedAt) / 1000) + thresholds.applySeconds;
    this.after = noCounts();
    this.causes = [];
  }

  /** Frees what only an active watch needs. */
  close(): void {
    this.seconds = [];
    this.baseline.close();
  }

  /**
   * Adds the traffic that the proxies reported when asked at `askedAt`. `isProtective` says whether the change touches
   * a protection of any host.
   */
  take(traffic: HostTraffic, askedAt: number, isProtective: boolean): void {
    this.askedAt = Math.max(this.askedAt, askedAt);
    for (const [second, counts] of traffic.seconds) {
      while (this.seconds.length <= second) this.seconds.push(noCounts());
      addCounts(this.seconds[second] as Counts, counts);
    }
    const { timeline } = this;
    const after = sumOf(timeline);
    if (!this.isBlamed) {
      this.baseline.add(traffic);
      this.after = after;
      if (after.requests > 0) this.causes = mergeCauses(this.causes, traffic.causes);
    }
    if (!this.isLasting && hasRisen(this.before, after)) this.judgeRise(timeline, after, isProtective);
    if (this.isBlamed) this.hasRecovered = this.isBackToNormal(timeline);
  }

  /** The result for a host or route that the change is not blamed for. */
  outcome(): HostOutcome {
    const { after, timeline } = this;
    const { usual, shortlyBefore } = this.baseline;
    // Clients that fail before sending a request, as with a wrong certificate, only show as a drop in traffic.
    const expected = (shortlyBefore.requests * this.judgedSeconds) / shortlySeconds;
    const hasStopped = shortlyBefore.requests >= thresholds.minRequests && after.requests < expected / 10;
    if (hasStopped && this.route === null) return 'silent';
    const hasEnough = this.answered >= thresholds.minRequests;
    if (hasEnough && Math.min(shareOf(after), shareOf(this.before)) >= thresholds.totalShare) return 'failing';
    // A request that has waited for half of the watch is in doubt. Younger ones may be long polls.
    const unanswered = after.abandoned + Math.max(0, sumOf(timeline.slice(0, this.judgedSeconds / 2)).open);
    const doubtful = after.errors + unanswered;
    const calls = after.requests - after.cached;
    const usualShare = shareOf({ errors: usual.errors + usual.abandoned, requests: usual.requests - usual.cached });
    // Two standard deviations of the number of errors at the usual rate.
    const chance = 2 * Math.sqrt(calls * usualShare * (1 - usualShare));
    if (doubtful >= (hasEnough ? 1 : 3) && doubtful - usualShare * calls >= Math.max(minRise * calls, chance))
      return unanswered > after.errors ? 'unanswered' : 'unexplained';
    if (!hasEnough) return 'tooFew';
    return doubtful >= thresholds.totalShare * calls ? 'failing' : 'good';
  }

  /** Decides whether errors that have risen are blamed on the change, and whether they last. */
  private judgeRise(timeline: Timeline, after: Counts, isProtective: boolean): void {
    const { before } = this;
    const [cause] = this.causes;
    // A limit or quota that the change has left alone runs out by itself, also just after an edit.
    if (!this.effect.isProtective && cause !== undefined && this.causes.every(isLimitReached)) return;
    const isOwnRefusal = isProtective && Boolean(cause?.filter) && this.effect.editedBy.has(cause?.pipeline ?? '');
    const { onset, lasted } = courseOf(timeline, shareOf(before));
    const isLate = onset + thresholds.applySeconds > thresholds.onsetSeconds;
    if (!isOwnRefusal && (isLate || (cause?.isRefusal === true && !this.replacesSuccesses(after)))) return;
    const { beforeIncident, burstSeconds } = this.baseline;
    // The errors of an earlier bad change do not count as a usual burst.
    const burst = beforeIncident === null ? Math.max(burstSeconds, this.host?.baseline.burstSeconds ?? 0) : 0;
    this.isLasting = lasted >= Math.min(thresholds.lastingSeconds + burst, thresholds.maxLastingSeconds);
    this.isBlamed ||= this.isLasting || shareOf(after) >= thresholds.totalShare;
  }

  /** Any client can add refused requests, so refusals only count if they take the place of successes. */
  private replacesSuccesses(after: Counts): boolean {
    const before = this.baseline.calmSpan;
    if (before === null) return true;
    const extraErrors = after.errors - shareOf(this.before) * after.requests;
    return hasLostSuccesses(before, { ...after, seconds: this.judgedSeconds }, extraErrors);
  }

  /** Looks at the latest seconds in which nearly all requests have their response. */
  private isBackToNormal(timeline: Timeline): boolean {
    const latest = noCounts();
    const decided = timeline.filter(({ open, requests }) => open <= requests * minRise).toReversed();
    for (const [index, counts] of decided.entries()) {
      addCounts(latest, counts);
      if (index + 1 < thresholds.recoverySeconds || latest.requests < thresholds.minRequests) continue;
      // Recovery uses half the threshold of a bad verdict. Otherwise an error rate just above that threshold could seem
      // to recover by chance.
      return shareOf(latest) < shareOf(this.before) + minRise / 2;
    }
    return false;
  }
}

function isLimitReached({ status, filter }: ErrorCause): boolean {
  return status === 429 && filter !== '';
}
