// How much of a fleet-wide limit one proxy may use in the current period. All proxies apply this rule to the same
// numbers, so their allowances add up to the limit.

/** What a proxy knows about one route or client of a limit. */
export interface FleetCounter {
  /** Requests per period in the whole fleet; 0 if only other proxies have seen the client. */
  limit: number;
  period: number;
  /** End of the current period, in milliseconds since 1970. */
  end: number;
  /** Requests admitted in this period, here and elsewhere. */
  used: number;
  usedElsewhere: number;
  /** Requests since the last report, refused ones included. */
  asked: number;
  /** Requests per second according to the last result, refused ones included. */
  demand: number;
  demandElsewhere: number;
  /** What was used or about to be used according to the last result. */
  claimed: number;
  claimedElsewhere: number;
}

export interface Situation {
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly proxies: number;
  /** No result has arrived for a while. */
  readonly stale: boolean;
  /** If true, this proxy may use all that no other demands, since most clients use one proxy. If false, shares are equal. */
  readonly optimistic: boolean;
  /** In [0, 1), constant during a period. */
  readonly dither: number;
}

/** A report has reached all other proxies within this time. */
export const settleMs = 1000;
/** A single request shows as a demand of up to this many per second. */
export const singleRequest = 4;
/** The fraction of an equal share that every proxy keeps without the operator, in case the load moves to that proxy. */
const staleMinimum = 0.1;

export function allowanceOf(counter: Readonly<FleetCounter>, situation: Situation): number {
  const { limit, period, end, claimed } = counter;
  const maximum = limit - counter.usedElsewhere;
  if (situation.proxies <= 1) return maximum;
  const rest = Math.max(0, limit - claimed - counter.claimedElsewhere);
  const byClaims = claimed + wholeShareOf(rest, counter, situation);
  if (situation.time - (end - period) >= settleMs) return Math.min(maximum, byClaims);
  // Early in a period, some claims are still missing, so they only stop a growing share from including what other
  // proxies have taken.
  const share = Math.min(wholeShareOf(limit, counter, situation), claimed > 0 ? byClaims : rest);
  if (period > settleMs || situation.stale || isOverloaded(counter)) return Math.min(maximum, share);
  // A few requests say little about where the next one will arrive, so their demand must not cause a rejection below
  // the limit.
  return situation.optimistic ? maximum : Math.min(maximum, Math.max(share, Math.ceil(limit / situation.proxies)));
}

function isOverloaded({ limit, period, demand, demandElsewhere }: Readonly<FleetCounter>): boolean {
  return demand + demandElsewhere > (limit * 1000) / period + singleRequest;
}

/** Rounding up spares clients within their limit, but under overload it would add a request per proxy to each period. */
function wholeShareOf(rest: number, counter: Readonly<FleetCounter>, situation: Situation): number {
  const share = shareOf(rest, counter, situation);
  const overloaded = counter.period <= settleMs && isOverloaded(counter);
  return overloaded ? Math.floor(share + situation.dither) : Math.max(Math.ceil(share), Math.min(1, rest));
}

function shareOf(rest: number, counter: Readonly<FleetCounter>, { proxies, stale, optimistic }: Situation): number {
  // The share has to last until the next result, or else for the whole period.
  const seconds = (stale ? counter.period : Math.min(counter.period, settleMs)) / 1000;
  const own = counter.demand * seconds;
  const total = own + counter.demandElsewhere * seconds;
  const share = total > rest ? (rest * own) / total : own + (rest - total) / (optimistic ? 1 : proxies);
  return stale ? Math.max(share, (staleMinimum * rest) / proxies) : share;
}

/** Moves on to the period that contains `time`. Periods count from 1970, so they start together on all proxies. */
export function advance(counter: FleetCounter, time: number): void {
  const { end, period } = counter;
  if (period === 0 || (time < end && !isFuturePeriod(end, period, time))) return;
  const currentEnd = (Math.floor(time / period) + 1) * period;
  if (time >= end) startPeriod(counter, currentEnd);
  // The use is kept, so that setting the clock back gives nobody a second allowance.
  else counter.end = currentEnd;
}

/** Whether a period has not begun, because the clock was set back, or the period comes from a proxy whose clock is ahead. */
export function isFuturePeriod(end: number, period: number, time: number): boolean {
  return end - period > time + settleMs;
}

export function startPeriod(counter: FleetCounter, end: number): void {
  counter.end = end;
  counter.used = 0;
  counter.usedElsewhere = 0;
  counter.claimed = 0;
  counter.claimedElsewhere = 0;
}
