// Judges the traffic of one host after a change, or of one changed route of that host, using the counts that the proxies
// report each second.
//
// The change is blamed if errors have risen from the first seconds on, and have lasted longer than the usual bursts. A
// total failure is blamed at once. Backends also fail by themselves, which is the more likely cause of a later rise.
// The watch of a removed route is never blamed. It tells the watch of its host how many requests the route has had.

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
import type { UnitLookup } from './affected-hosts.ts';
import { explainsErrors, mayStrandClients } from './attribution.ts';
import { Baseline, baselineMs, shortlySeconds } from './baseline.ts';
import type { ChangedRoute } from './changed-routes.ts';
import type { HostEffect } from './effects.ts';
import {
  courseOf,
  hasLostSuccesses,
  hasRisen,
  isSpread,
  minRise,
  shareOf,
  type Span,
  sumOf,
  type Timeline,
} from './timeline.ts';

/**
 * `failing`: nearly all requests fail, as they did before. `unexplained`: errors rose, but too late, too briefly or with
 * too little evidence to blame the change. `unanswered`: requests hang, or their clients give up. `silent`: the requests
 * stopped arriving. `stranded`: the clients of a removed route may be among those that get errors.
 */
export type HostOutcome = 'good' | 'tooFew' | 'failing' | 'unexplained' | 'unanswered' | 'silent' | 'stranded';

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
  /** If hardly any request has succeeded for this long, a pause in the traffic no longer counts as the explanation. */
  lullSeconds: 20,
} as const;

export function watchKey({ name }: HostEffect, route: ChangedRoute | null): string {
  return route === null ? name : `${name} ${route.key}`;
}

export class HostWatch {
  readonly id = randomUUID();
  effect: HostEffect;
  /** Null if the whole host is watched. */
  route: ChangedRoute | null;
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
  /** For a host: the watches of its changed routes. */
  readonly routes: HostWatch[] = [];
  /** For a host: its errors mostly arise in routes that the change does not concern. */
  isOfOtherRoutes = false;
  private readonly startedAt: number;
  private askedAt: number;
  /** The counts of each second since `startedAt`. Only the seconds from `firstSecond` on are judged. */
  private seconds: Counts[] = [];
  private firstSecond: number = thresholds.applySeconds;

  /** Times are monotonic milliseconds. */
  constructor(effect: HostEffect, route: ChangedRoute | null, now: number) {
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

  get judgedSeconds(): number {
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
    const { edited, removed, editedRules, mayTightenLimits } = this.effect;
    // A route may have been removed and added again, or edited and then removed. Its latest state counts.
    const routes = new Map(
      [...edited, ...removed, ...effect.edited, ...effect.removed].map((route) => [route.key, route]),
    );
    if (this.route !== null) this.route = routes.get(this.route.key) ?? this.route;
    this.effect = {
      ...effect,
      editedBy,
      edited: [...routes.values()].filter(({ isRemoved }) => !isRemoved),
      removed: [...routes.values()].filter(({ isRemoved }) => isRemoved),
      editedRules: new Set([...editedRules, ...effect.editedRules]),
      mayTightenLimits: mayTightenLimits || effect.mayTightenLimits,
    };
    this.firstSecond = Math.round((now - this.startedAt) / 1000) + thresholds.applySeconds;
    this.after = noCounts();
    this.causes = [];
  }

  /** Frees what only an active watch needs. */
  close(): void {
    this.seconds = [];
    this.routes.length = 0;
    this.effect = { ...this.effect, edited: [], removed: [], editedRules: new Set() };
    this.baseline.close();
  }

  /** Adds the traffic that the proxies reported when asked at `askedAt`. */
  take(traffic: HostTraffic, askedAt: number): void {
    this.askedAt = Math.max(this.askedAt, askedAt);
    for (const [second, counts] of traffic.seconds) {
      while (this.seconds.length <= second) this.seconds.push(noCounts());
      addCounts(this.seconds[second] as Counts, counts);
    }
    if (this.isBlamed) return;
    this.baseline.add(traffic);
    this.after = sumOf(this.timeline);
    if (this.after.requests > 0) this.causes = mergeCauses(this.causes, traffic.causes);
  }

  /** Updates the blame and the recovery. `isProtective` says whether the change touches a protection of any host. */
  judge(isProtective: boolean, lookup: UnitLookup): void {
    if (this.route?.isRemoved === true) return;
    if (this.route === null && !this.isBlamed) this.isOfOtherRoutes = !explainsErrors(this, lookup);
    if (this.isOfOtherRoutes) return;
    const { timeline } = this;
    const after = sumOf(timeline);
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
    const extra = doubtful - usualShare * calls;
    // A fall in other errors can hide the errors of a removed route, so this check also runs if the total has fallen.
    if (this.route === null && doubtful > 0 && mayStrandClients(this, Math.max(0, extra) + chance)) return 'stranded';
    if (doubtful >= (hasEnough ? 1 : 3) && extra >= Math.max(minRise * calls, chance))
      return unanswered > after.errors ? 'unanswered' : 'unexplained';
    if (!hasEnough) return 'tooFew';
    return doubtful >= thresholds.totalShare * calls ? 'failing' : 'good';
  }

  /** Decides whether errors that have risen are blamed on the change, and whether they last. */
  private judgeRise(timeline: Timeline, after: Counts, isProtective: boolean): void {
    const { before } = this;
    const [cause] = this.causes;
    // A limit or quota that the change has left alone runs out by itself, also just after an edit.
    if (!this.effect.mayTightenLimits && cause !== undefined && this.causes.every(isLimitReached)) return;
    const isOwnRefusal = isProtective && Boolean(cause?.filter) && this.effect.editedBy.has(cause?.pipeline ?? '');
    const { onset, lasted } = courseOf(timeline, shareOf(before));
    const isLate = onset + thresholds.applySeconds > thresholds.onsetSeconds;
    if (!isOwnRefusal && (isLate || (isRefusal(cause) && !this.replacesSuccesses(timeline, after)))) return;
    const { beforeIncident, burstSeconds } = this.baseline;
    // The errors of an earlier bad change do not count as a usual burst.
    const burst = beforeIncident === null ? Math.max(burstSeconds, this.host?.baseline.burstSeconds ?? 0) : 0;
    this.isLasting = lasted >= Math.min(thresholds.lastingSeconds + burst, thresholds.maxLastingSeconds);
    this.isBlamed ||= this.isLasting || shareOf(after) >= thresholds.totalShare;
  }

  /**
   * Any client can add refused requests, so refusals only count if they take the place of successes. Other visitors may
   * merely pause, so there must also be more refusals than one page with missing images would cause.
   */
  private replacesSuccesses(timeline: Timeline, after: Counts): boolean {
    const { judgedSeconds, baseline } = this;
    const isTotal = shareOf(after) >= thresholds.totalShare;
    // The requests that a removed route leaves without any route are the change's doing, however few they are.
    const mayBeOnePage = !isSpread(timeline, judgedSeconds) || (!isTotal && after.errors < thresholds.minRequests);
    if (mayBeOnePage && this.causes[0]?.error !== 'NoRoute') return false;
    const { calmSpan, wholeSpan } = baseline;
    if (calmSpan === null) return true;
    const extraErrors = after.errors - shareOf(this.before) * after.requests;
    const lostSince = (before: Span): boolean =>
      hasLostSuccesses(before, { ...after, seconds: judgedSeconds }, extraErrors);
    if (lostSince(calmSpan)) return true;
    // A lull just before the change leaves too few successes to lose. So if nearly all requests have been refused for a
    // while, the mean of the five minutes counts too. That mean is not used after a route was removed, because
    // the refusals are then probably intended.
    const isRemoval = this.route === null && this.effect.removed.length > 0;
    return isTotal && !isRemoval && judgedSeconds >= thresholds.lullSeconds && lostSince(wholeSpan);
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

/** Any client can make a backend answer 501, by a method that the backend does not know. */
function isRefusal(cause: ErrorCause | undefined): boolean {
  return cause?.isRefusal === true || cause?.status === 501;
}

function isLimitReached({ status, filter }: ErrorCause): boolean {
  return status === 429 && filter !== '';
}
