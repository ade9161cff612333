// Judges one host of a change by the counts that the proxies report each second.
//
// Errors have risen if there are at least five, if their share is five points above that before the change, and if chance is
// an unlikely explanation. The change is blamed only if the rise showed in the first seconds, or if a filter that it changed
// refuses the requests. Backends also fail by themselves, and a later rise is more likely their own.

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

export const rule = {
  minErrors: 5,
  minRise: 0.05,
  minLogLikelihoodRatio: 9,
  /** With fewer requests, a host is never called good. */
  minRequests: 20,
  /** The time that the proxies get to apply an edit. Its requests do not count. */
  applyMs: 1_000,
  onsetMs: 5_000,
  /** Errors have stopped once they were back at their former share for this long. */
  recoveryMs: 3_000,
} as const;

export class HostWatch {
  readonly id = randomUUID();
  effect: HostEffect;
  /** The counts since the last edit. They stop changing once the change is blamed. */
  after = noCounts();
  causes: readonly ErrorCause[] = [];
  isBlamed = false;
  hasRecovered = false;
  private readonly startedAt: number;
  private editedAt: number;
  private askedAt: number;
  private readonly fiveMinutes = noCounts();
  private readonly shortlyBefore = noCounts();
  /** Null during the first seconds. */
  private roseAtOnce: boolean | null = null;
  private latest = { counts: noCounts(), since: 0 };

  /** Times are monotonic milliseconds. */
  constructor(effect: HostEffect, now: number) {
    this.effect = effect;
    this.startedAt = this.editedAt = this.askedAt = now;
  }

  /** What the traffic is compared with. Errors that had begun before the change are not its fault. */
  get before(): Counts {
    const { fiveMinutes, shortlyBefore } = this;
    const hadBegun = shortlyBefore.errors >= 3 && shareOf(shortlyBefore) >= shareOf(fiveMinutes) + rule.minRise;
    return hadBegun ? shortlyBefore : fiveMinutes;
  }

  question(now: number): WatchedHost {
    return { id: this.id, ageMs: now - this.startedAt, ...this.effect.target };
  }

  /** Another edit of the same change has reached the host, so only the requests from now on count. */
  restart(effect: HostEffect, now: number): void {
    const editedBy = new Map([...effect.editedBy, ...this.effect.editedBy, ...effect.editedBy]);
    this.effect = { ...effect, editedBy };
    this.editedAt = now;
    this.after = noCounts();
    this.causes = [];
    this.roseAtOnce = null;
  }

  /** Adds the traffic that the proxies reported when asked at `askedAt`. `isProtective`: the change touches a protection. */
  take(traffic: HostTraffic, askedAt: number, isProtective: boolean): void {
    const isApplied = this.askedAt >= this.editedAt + rule.applyMs;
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
    if (askedAt - this.editedAt >= rule.onsetMs && after.requests >= rule.minRequests)
      this.roseAtOnce ??= after.errors > 1 && shareOf(after) >= shareOf(before) + rule.minRise / 2;
  }

  /** The result for a host that the change is not blamed for. */
  outcome(): HostOutcome {
    const { before, after, shortlyBefore } = this;
    // Clients that fail before HTTP, as with a wrong certificate, are not counted. `shortlyBefore` spans four seconds.
    const expected = (shortlyBefore.requests * (this.askedAt - this.editedAt - rule.applyMs)) / 4_000;
    if (shortlyBefore.requests >= rule.minRequests && after.requests < expected / 10) return 'silent';
    if (after.requests < rule.minRequests) return 'tooFew';
    if (shareOf(after) >= shareOf(before) + rule.minRise) return 'unexplained';
    return shareOf(after) >= 0.9 ? 'failing' : 'good';
  }

  private checkRecovery(counts: Counts): void {
    const { latest } = this;
    addCounts(latest.counts, counts);
    if (this.askedAt - latest.since < rule.recoveryMs || latest.counts.requests < rule.minRequests) return;
    // Half the rise that is needed for a verdict, so that chance does not end a problem that is just above the threshold.
    this.hasRecovered = shareOf(latest.counts) < shareOf(this.before) + rule.minRise / 2;
    this.latest = { counts: noCounts(), since: this.askedAt };
  }
}

export function shareOf({ requests, errors }: Counts): number {
  return requests === 0 ? 0 : errors / requests;
}

function hasRisen(before: Counts, after: Counts): boolean {
  if (after.errors < rule.minErrors || shareOf(after) < shareOf(before) + rule.minRise) return false;
  const together = { requests: before.requests + after.requests, errors: before.errors + after.errors };
  return logLikelihood(before) + logLikelihood(after) - logLikelihood(together) >= rule.minLogLikelihoodRatio;
}

/** Of the counts, if each request fails independently with the share that they show. */
function logLikelihood({ requests, errors }: Counts): number {
  const term = (count: number): number => (count > 0 ? count * Math.log(count / requests) : 0);
  return term(errors) + term(requests - errors);
}
