// Statistics on the requests after a change. A timeline has the counts of each second, by when the requests began, so
// an error counts for its second even if it is reported much later.

import { addCounts, type Counts, type HostTraffic, noCounts } from '#proxy/common/contract/reports/host-traffic.ts';
import { stepSeconds } from '#proxy/common/contract/reports/traffic.ts';

export type Timeline = readonly Counts[];
/** The requests and errors before a change, in steps of `stepSeconds`, the latest step first. */
type Steps = HostTraffic['steps'];
type Errors = Pick<Counts, 'requests' | 'errors'>;

const minErrors = 5;
/** The smallest rise of the error rate that counts: five percentage points. */
export const minRise = 0.05;
/** Chance alone reaches this ratio in about one of 50,000 comparisons. */
const minLogLikelihoodRatio = 9;

/** How the errors of a timeline are spread. */
export interface Course {
  /** The second in which the error rate was first raised. */
  readonly onset: number;
  /** For how many seconds the rate has stayed raised. Zero if the errors come in bursts. */
  readonly lasted: number;
}

export function sumOf(timeline: Timeline): Counts {
  const sum = noCounts();
  for (const counts of timeline) addCounts(sum, counts);
  return sum;
}

export function shareOf({ requests, errors }: Errors): number {
  return requests === 0 ? 0 : Math.min(1, errors / requests);
}

/** Errors have risen if there are enough, if their rate is five points higher, and if chance is an unlikely cause. */
export function hasRisen(before: Errors, after: Errors): boolean {
  if (after.errors < minErrors || shareOf(after) < shareOf(before) + minRise) return false;
  const together = { requests: before.requests + after.requests, errors: before.errors + after.errors };
  return logLikelihood(before) + logLikelihood(after) - logLikelihood(together) >= minLogLikelihoodRatio;
}

/** The log-likelihood of the counts, assuming that requests fail independently at the observed error rate. */
function logLikelihood({ requests, errors }: Errors): number {
  const term = (count: number): number => (count > 0 ? count * Math.log(count / requests) : 0);
  return term(errors) + term(requests - errors);
}

/**
 * Finds when errors rose above the rate `usual`, and how long they lasted. The timeline is cut into periods with just
 * enough requests to show the rise. A period with few errors is left out while its open requests could still fail.
 */
export function courseOf(timeline: Timeline, usual: number): Course {
  const share = shareOf(sumOf(timeline));
  const rise = share - usual;
  // With this many requests, the rise is over two standard deviations of a period's error rate.
  const size = Math.max(3, (5 * share * (1 - share)) / rise ** 2);
  const raised: number[] = [];
  let [onset, quiet, start, period] = [Infinity, 0, 0, noCounts()];
  for (const [second, counts] of timeline.entries()) {
    addCounts(period, counts);
    if (period.requests < size) continue;
    const level = (usual + rise / 3) * period.requests;
    if (period.errors >= level) {
      onset = Math.min(onset, start);
      raised.push(second + 1 - start);
    } else if (raised.length > 0 && period.errors + period.open < level) quiet += second + 1 - start;
    [start, period] = [second + 1, noCounts()];
  }
  const seconds = raised.reduce((sum, length) => sum + length, 0);
  // Errors only last if at least three periods, and four fifths of the time since the onset, have the raised rate.
  return { onset, lasted: raised.length >= 3 && seconds >= 4 * quiet ? seconds : 0 };
}

/** Whether errors occur in at least three different seconds, and over at least half of the `seconds` that have passed. */
export function isSpread(timeline: Timeline, seconds: number): boolean {
  const failing = timeline.flatMap(({ errors }, second) => (errors > 0 ? [second] : []));
  return failing.length >= 3 && (failing.at(-1) ?? 0) - (failing[0] ?? 0) + 1 >= seconds / 2;
}

/** The length of the longest run of steps whose errors stand out from those of the other steps, in seconds. */
export function longestBurst(steps: Steps): number {
  const all = spanOf(steps);
  let [longest, length] = [0, 0];
  for (const [requests, errors] of steps) {
    const others = { requests: all.requests - requests, errors: all.errors - errors };
    length = hasRisen(others, { requests, errors }) ? length + stepSeconds : 0;
    longest = Math.max(longest, length);
  }
  return longest;
}

/** Counts over a known time. */
export interface Span extends Errors {
  readonly seconds: number;
}

/**
 * Returns the latest step or all steps, whichever had fewer successes a second, so that the end of a rush does not look like
 * a loss. The oldest step with requests is left out, because counting may have begun within it.
 */
export function calmSpanOf(steps: Steps): Span {
  const oldest = steps.findLastIndex(([requests]) => requests > 0);
  const complete = steps.slice(0, Math.max(0, oldest));
  const [last, all] = [spanOf(complete.slice(0, 1)), spanOf(complete)];
  return (last.requests - last.errors) * complete.length < all.requests - all.errors ? last : all;
}

/**
 * Whether successful requests have become fewer by about as many as the `extraErrors`. An outage turns successes into
 * errors, whereas the requests of a scanner come on top of the usual ones. Clients may repeat a failed request many times,
 * so the loss of a quarter of the successes is always enough.
 */
export function hasLostSuccesses(before: Span, after: Span, extraErrors: number): boolean {
  const ratio = after.seconds / before.seconds;
  const expected = (before.requests - before.errors) * ratio;
  const lost = expected - (after.requests - after.errors);
  // The loss must also exceed three standard deviations, because the number of requests varies by chance.
  return lost > 3 * Math.sqrt(expected * (1 + ratio)) && lost >= Math.min(extraErrors / 2, expected / 4);
}

function spanOf(steps: Steps): Span {
  const sum = (column: 0 | 1): number => steps.reduce((total, step) => total + step[column], 0);
  return { requests: sum(0), errors: sum(1), seconds: steps.length * stepSeconds };
}
