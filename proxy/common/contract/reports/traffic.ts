// The question `traffic`: stats of listeners, owners, routes, pipelines, filters, pools and endpoints. Data threads and
// proxies answer in the same form, which traffic-merge.ts adds up. operator/admin/traffic turns the sum into human-readable
// output.

import { z } from 'zod';
import { bucketCount } from './histogram.ts';

export const trafficQuestion = 'traffic';
/**
 * Has the same query and answer, for the endpoints of routes, such as `GET /api/orders/*`. Their rows have the kind `route`
 * and a part from endpointPart(). `under` may also have the ids of routes.
 */
export const endpointsQuestion = 'endpoints';

/** An owner is an HTTPServer or a host of Ingresses. A route is one path of a rule. */
export const statsKinds = ['listener', 'owner', 'route', 'pipeline', 'filter', 'pool', 'endpoint'] as const;
export type StatsKind = (typeof statsKinds)[number];

/** The windows of rates, in seconds. */
export const rateWindows = { now: 15, m1: 60, m5: 300, m15: 900 } as const;
export type RateWindow = keyof typeof rateWindows;
export const windowNames = Object.keys(rateWindows) as readonly RateWindow[];

export const stepSeconds = 15;
export const historySteps = rateWindows.m15 / stepSeconds;
export const historyMinutes = rateWindows.m15 / 60;

/** What is counted in each window and each step of the history. All are sent as amounts per second. */
export const column = { requests: 0, errors: 1, failures: 2, durationMs: 3 } as const;
export const columnCount = 4;

export const maxRows = 200;
export const maxNames = 2_000;

const ids = z.array(z.string().max(2048)).max(maxNames);

export const trafficQuery = z.object({
  /** Selects exactly these ids. `kinds`, `under` and `limit` are then ignored. */
  names: ids.optional(),
  kinds: z.array(z.enum(statsKinds)).default([...statsKinds]),
  /**
   * Selects only what belongs to one of these units: owners of a listener; routes of a listener, owner or rule; filters
   * and pools of a pipeline; endpoints of a pool. The units themselves are selected too.
   */
  under: ids.optional(),
  /** By the last minute, highest first. `latency` is the mean. */
  sort: z.enum(['requests', 'errors', 'failures', 'latency']).default('requests'),
  /** The maximum number of rows per kind. */
  limit: z.int().min(1).max(maxRows).default(20),
  history: z.boolean().default(false),
  pastLatency: z.boolean().optional(),
  /** Rates cover at most this many seconds. */
  sinceSeconds: z.number().min(1).optional(),
});
export type TrafficQuery = z.input<typeof trafficQuery>;
export type FullQuery = z.output<typeof trafficQuery>;

const amount = z.number().nonnegative();
const histogram = z.array(z.int().nonnegative()).max(2 * bucketCount);

const trafficRow = z.object({
  kind: z.enum(statsKinds),
  /** The unit itself; for a route its rule, for a filter its pipeline, for an endpoint its pool. */
  unit: z.string(),
  /** The index of a route's path, a filter's name in the flow, or an endpoint's `host:port`. Empty for units. */
  part: z.string(),
  /** The pipeline of a route; otherwise empty. */
  pipeline: z.string(),
  /** By the unit that the requests came from (empty for listeners and pipelines): the columns of each window. */
  rates: z.array(z.tuple([z.string(), z.array(amount).length(windowNames.length * columnCount)])),
  totals: z.object({ requests: amount, errors: amount, bytesIn: amount, bytesOut: amount, durationMs: amount }),
  /** This and `codes` cover the last one to two minutes. */
  latency: histogram,
  /** For each minute, newest first. Only listeners and routes have it, and only if the query asks for it. */
  pastLatency: z.array(histogram).max(historyMinutes).optional(),
  /** Counts by status code, or by the result of a filter. */
  codes: z.array(z.tuple([z.string(), amount])),
  /** The columns of each step, oldest first. Empty unless the query asks for it. */
  history: z.array(amount).max(historySteps * columnCount),
});
export type TrafficRow = z.infer<typeof trafficRow>;

export const trafficAnswer = z.object({
  rows: z.array(trafficRow),
  /** More rows match than were sent. */
  isCut: z.boolean(),
  /** Some requests are missing: a data thread did not answer, or had no memory left for stats. */
  isPartial: z.boolean(),
  /** The counts of a longer window were divided by this time, such as the age of a young proxy. Absent = no limit. */
  spanSeconds: amount.optional(),
});
export type TrafficAnswer = z.infer<typeof trafficAnswer>;

/** The id of a row: the name of a unit, or `UNIT#PART`. */
export function statsId(unit: string, part: string | number = ''): string {
  return part === '' ? unit : `${unit}#${part}`;
}

/** `route` is the part of the route's own row. It is empty for requests without a route, whose unit is an owner or a listener. */
export function endpointPart(route: string, endpoint: string): string {
  return `${route} ${endpoint}`;
}

export function parseEndpointPart(part: string): { readonly route: string; readonly endpoint: string } {
  const at = part.indexOf(' ');
  return { route: part.slice(0, at), endpoint: part.slice(at + 1) };
}

/** The seconds by which the counts of a window are divided. */
export function secondsOf(window: RateWindow, spanSeconds = Infinity): number {
  return Math.max(1, Math.min(rateWindows[window], spanSeconds));
}

/** Orders rows. The last 15 minutes break ties between rows that are equal in the last minute. */
export function scoreOf(sort: FullQuery['sort'], rate: (window: RateWindow, column: number) => number): number {
  const valueIn = (window: RateWindow): number =>
    sort === 'latency'
      ? rate(window, column.durationMs) / (rate(window, column.requests) || 1)
      : rate(window, column[sort]);
  return valueIn('m1') + valueIn('m15') * 1e-6 + rate('m1', column.requests) * 1e-15;
}
