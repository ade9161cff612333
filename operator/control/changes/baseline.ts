// The traffic of a host or route before a change, with which host-watch.ts compares the traffic after the change.
//
// The baseline is the five minutes before the change. That period misleads if it contains an outage, so there are three
// exceptions. Each makes verdicts harder to predict, so add another only if recorded traffic shows the need.
//
//   an outage has ended           the last seconds before the change count, so that the outage hides no new errors
//   a bad change was repaired     the baseline of that change counts, because on a quiet host a few seconds prove nothing
//   an outage has just begun      the last seconds count for blame, so that the change is not blamed for the outage

import {
  addCounts,
  addSteps,
  type Counts,
  type HostTraffic,
  noCounts,
} from '#proxy/common/contract/reports/host-traffic.ts';
import { stepSeconds } from '#proxy/common/contract/reports/traffic.ts';
import { calmSpanOf, hasRisen, longestBurst, minRise, shareOf, type Span } from './timeline.ts';

/** How far back the proxies count the traffic before a change. */
export const baselineMs = 300_000;
/** The length of `shortlyBefore`. */
export const shortlySeconds = 4;
/** Fewer errors than this in `shortlyBefore` do not show that an outage has begun. */
const minOutageErrors = 3;

export class Baseline {
  readonly shortlyBefore = noCounts();
  /** The baseline of a recent bad change of this host or route, if the errors of that change have stopped. */
  beforeIncident: Counts | null = null;
  /** The length of the longest burst of errors in the five minutes. */
  burstSeconds = 0;
  private readonly fiveMinutes = noCounts();
  private steps: HostTraffic['steps'] = [];

  /** The traffic without outages that had ended before the change. */
  get usual(): Counts {
    const { fiveMinutes, shortlyBefore, beforeIncident } = this;
    const usual = beforeIncident !== null && hasRisen(beforeIncident, fiveMinutes) ? beforeIncident : fiveMinutes;
    return hasRisen(shortlyBefore, usual) ? shortlyBefore : usual;
  }

  /** The usual traffic, or the last seconds if an outage had begun in them. Only errors above this rate are blamed. */
  get forBlame(): Counts {
    const { shortlyBefore, usual } = this;
    const hasOutageBegun =
      shortlyBefore.errors >= minOutageErrors && shareOf(shortlyBefore) >= shareOf(usual) + minRise;
    return hasOutageBegun ? shortlyBefore : usual;
  }

  /** A period that shows how many requests succeed in a second. Null if no such period is known. */
  get calmSpan(): Span | null {
    const calm = calmSpanOf(this.steps);
    if (calm.seconds > 0 && this.beforeIncident === null) return calm;
    return this.shortlyBefore.requests === 0 ? null : { ...this.shortlyBefore, seconds: shortlySeconds };
  }

  /** The traffic of the five minutes before the change. Its duration begins with the oldest step that has requests. */
  get wholeSpan(): Span {
    const completeSteps = this.steps.findLastIndex(([requests]) => requests > 0) + 1;
    return { ...this.fiveMinutes, seconds: (completeSteps + 1) * stepSeconds };
  }

  add({ before, shortlyBefore, steps }: HostTraffic): void {
    addCounts(this.fiveMinutes, before);
    addCounts(this.shortlyBefore, shortlyBefore);
    addSteps(this.steps, steps);
    if (steps.length > 0) this.burstSeconds = longestBurst(this.steps);
  }

  /** Frees what only an active watch needs. */
  close(): void {
    this.steps = [];
  }
}
