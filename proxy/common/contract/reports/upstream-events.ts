// What the policies of an upstream count, shown as `easegress_upstream_events_total`. Each event has a cell, 40 at most.

import type { UpstreamContent } from '../units/units.ts';

export const upstreamEvents = [
  'retry',
  'retry_succeeded',
  // The next four events say why a failed request was not retried.
  'retry_attempts_exhausted',
  'retry_budget_exhausted',
  'retry_not_repeatable',
  'retry_pool_overloaded',
  'breaker_opened',
  'breaker_closed',
  // With `mode: METRICS_ONLY`, this counts the requests that the breaker would have refused.
  'breaker_rejected',
  'time_limit_exceeded',
  'redirect_followed',
  'rate_limit_refused',
  'rate_limit_delayed',
  'rate_limit_crowded',
  // A request reached no server of this upstream, and went to its standby.
  'standby',
] as const;

export type UpstreamEvent = (typeof upstreamEvents)[number];

/** Only upstreams with one of these fields get counters. */
export const countingFields: readonly (keyof UpstreamContent)[] = [
  'retry',
  'breaker',
  'timeLimit',
  'rate',
  'redirects',
  'hasStandby',
];

export function upstreamEventSeries(unit: string): string {
  return `events/${unit}`;
}
