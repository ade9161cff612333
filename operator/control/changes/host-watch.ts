// Judges the traffic of one host after a change, using the counts that the proxies report each second.
//
// Errors have risen if there are at least five, if the error rate is five percentage points higher than before the
// change, and if chance is an unlikely explanation. The change is blamed only if the rise began in the first seconds,
// or if a changed filter refuses the requests. Backends also fail by themselves, which is the more likely cause of a
// later rise.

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
import type { HostEffect } from './effects.ts';

/**
 * `failing`: nearly all requests fail, as they did before. `unexplained`: errors rose, but too late or with too little
 * evidence to blame the change. `silent`: the requests stopped arriving.
 */
export type HostOutcome = 'good' | 'tooFew' | 'failing' | 'unexplained' | 'silent';

export const thresholds = {
  minErrors: 5,
  minRise: 0.05,
  minLogLikelihoodRatio: 9,
  /** With fewer requests, a host is never called good. */
  minRequests: 20,
  /** The time that the proxies get to apply an edit. Requests within this time are not counted. */
  applyMs: 1_000,
  /** Errors that begin later than this after an edit are only blamed on the edit if a changed filter causes them. */
  onsetMs: 5_000,
  /** A host has recovered once its error rate has been back at the former level for this long. */
  recoveryMs: 3_000,
  /** How far back the proxies count the traffic before a change. */
  baselineMs: 300_000,
} as const;

export class HostWatch {
  readonly id = randomUUID();
  effect: HostEffect;
  /** The counts since the last edit. They stop changing once the change is blamed. */
  after = noCounts();
  causes: readonly ErrorCause[] = [];
  isBlamed = false;
  hasRecovered = false;
  /** The baseline of a recent bad change of this host, if the errors of that change have stopped. */
  beforeIncident: Counts | null = null;
  private readonly startedAt: number;
  private editedAt: number;
  private askedAt: number;
  private readonly fiveMinutes = noCounts();
  private readonly shortlyBefore = noCounts();
  /**
   * Whether the errors began right after the edit. Null until `onsetMs` has passed and enough requests were counted.
   */
  private roseAtOnce: boolean | null = null;
  private latest = { counts: noCounts(), since: 0 };

  /** Times are monotonic milliseconds. */
  constructor(effect: HostEffect, now: number) {
    this.effect = effect;
    this.startedAt = this.editedAt = this.askedAt = now;
  }

  /**
   * The baseline, which is normally the five minutes before the change. Errors that had already begun must not be blamed
   * on the change, and errors that had already ended must not hide new ones. In both cases the last seconds count instead.
   * On a quiet host, those seconds cannot prove that errors have ended, but the recovery from an earlier change can.
   */
  get before(): Counts {
    const { fiveMinutes, shortlyBefore, beforeIncident } = this;
    const usual = beforeIncident !== null && hasRisen(beforeIncident, fiveMinutes) ? beforeIncident : fiveMinutes;
    const hadBegun = shortlyBefore.errors >= 3 && shareOf(shortlyBefore) >= shareOf(usual) + thresholds.minRise;
    const hadEnded = hasRisen(shortlyBefore, usual);
    return hadBegun || hadEnded ? shortlyBefore : usual;
  }

  /** Whether the host has recovered from this change so recently that the errors are still in a new baseline. */
  hasJustRecovered(now: number): boolean {
    return this.hasRecovered && now - this.askedAt < thresholds.baselineMs;
  }

  question(now: number): WatchedHost {
    return { id: this.id, ageMs: now - this.startedAt, ...this.effect.target };
  }

  /** Another edit of the same change has reached the host, so only the requests from now on count. */
  restart(effect: HostEffect, now: number): void {
    // The new entries appear twice, so that they both come first and overwrite the old values.
    const editedBy = new Map([...effect.editedBy, ...this.effect.editedBy, ...effect.editedBy]);
    this.effect = { ...effect, editedBy };
    this.editedAt = now;
    this.after = noCounts();
    this.causes = [];
    this.roseAtOnce = null;
  }

  /**
   * Adds the traffic that the proxies reported when asked at `askedAt`. `isProtective` says whether the change touches
   * a protection.
   */
  take(traffic: HostTraffic, askedAt: number, isProtective: boolean): void {
    const isApplied = this.askedAt >= this.editedAt + thresholds.applyMs;
    this.askedAt = Math.max(this.askedAt, askedAt);
    if (this.isBlamed) return this.checkRecovery(traffic.after);
    addCounts(this.fiveMinutes, traffic.before);
    addCounts(this.shortlyBefore, traffic.shortlyBefore);
    if (!isApplied) return;
    addCounts(this.after, traffic.after);
    this.causes = mergeCauses(this.causes, traffic.causes);
    const { before, after } = this;
    const [cause] = this.causes;
    const isOwnRefusal = isProtective && Boolean(cause?.filter) && this.effect.editedBy.has(cause?.pipeline ?? '');
    this.isBlamed = hasRisen(before, after) && (this.roseAtOnce !== false || isOwnRefusal);
    this.latest.since = askedAt;
    if (askedAt - this.editedAt >= thresholds.onsetMs && after.requests >= thresholds.minRequests)
      this.roseAtOnce ??= after.errors > 1 && shareOf(after) >= shareOf(before) + thresholds.minRise / 2;
  }

  /** The result for a host that the change is not blamed for. */
  outcome(): HostOutcome {
    const { before, after, shortlyBefore } = this;
    // Clients that fail before sending a request, as with a wrong certificate, only show as a drop in traffic.
    // `shortlyBefore` spans four seconds.
    const expected = (shortlyBefore.requests * (this.askedAt - this.editedAt - thresholds.applyMs)) / 4_000;
    if (shortlyBefore.requests >= thresholds.minRequests && after.requests < expected / 10) return 'silent';
    if (after.requests < thresholds.minRequests) return 'tooFew';
    if (shareOf(after) >= shareOf(before) + thresholds.minRise) return 'unexplained';
    return shareOf(after) >= 0.9 ? 'failing' : 'good';
  }

  private checkRecovery(counts: Counts): void {
    const { latest } = this;
    addCounts(latest.counts, counts);
    if (this.askedAt - latest.since < thresholds.recoveryMs || latest.counts.requests < thresholds.minRequests) return;
    // Recovery uses half the threshold of a bad verdict. Otherwise an error rate just above that threshold could seem
    // to recover by chance.
    this.hasRecovered = shareOf(latest.counts) < shareOf(this.before) + thresholds.minRise / 2;
    this.latest = { counts: noCounts(), since: this.askedAt };
  }
}

export function shareOf({ requests, errors }: Counts): number {
  return requests === 0 ? 0 : errors / requests;
}

function hasRisen(before: Counts, after: Counts): boolean {
  if (after.errors < thresholds.minErrors || shareOf(after) < shareOf(before) + thresholds.minRise) return false;
  const together = { requests: before.requests + after.requests, errors: before.errors + after.errors };
  return logLikelihood(before) + logLikelihood(after) - logLikelihood(together) >= thresholds.minLogLikelihoodRatio;
}

/** The log-likelihood of the counts, assuming that requests fail independently at the observed error rate. */
function logLikelihood({ requests, errors }: Counts): number {
  const term = (count: number): number => (count > 0 ? count * Math.log(count / requests) : 0);
  return term(errors) + term(requests - errors);
}
