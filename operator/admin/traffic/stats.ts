// Human-readable stats, computed from the sum of the proxies' counters.

import { latencyOf, type Latency } from '#proxy/common/contract/reports/latency.ts';
import { rateOf, sumRows } from '#proxy/common/contract/reports/traffic-merge.ts';
import {
  column,
  columnCount,
  statsId,
  stepSeconds,
  type StatsKind,
  type RateWindow,
  type TrafficRow,
} from '#proxy/common/contract/reports/traffic.ts';

export type { Latency };

/** Amounts per second. */
export interface Rate {
  readonly requests: number;
  /** Requests with a status of 400 or above, or without a response, as in Easegress; and all failures. */
  readonly errors: number;
  /** Requests with a status of 500 or above, or that the gateway or an upstream aborted. */
  readonly failures: number;
  /** Null without requests. */
  readonly meanMs: number | null;
}

export type Rates = Readonly<Record<RateWindow, Rate>>;

export interface HistoryPoint extends Rate {
  /** When the step ended. The last point has 0. */
  readonly secondsAgo: number;
}

export interface TrafficStats {
  /** The name of a unit, or `UNIT#PART`. */
  readonly id: string;
  readonly kind: StatsKind;
  /** The unit itself; for a route its rule, for a filter its pipeline, for an endpoint its pool. */
  readonly unit: string;
  /** The index of a route's path, a filter's name in the flow, or an endpoint's `host:port`. Empty for units. */
  readonly part: string;
  readonly rates: Rates;
  /** Over the last one to two minutes; null without requests. */
  readonly latency: Latency | null;
  /** Requests of the same period by status code (`0` = no response). For a filter, by result (`ok` = none). */
  readonly codes: Readonly<Record<string, number>>;
  /** Since the proxies started. Routes, filters and endpoints start again after 15 minutes without a request. */
  readonly totals: TrafficRow['totals'];
  /** The last 15 minutes in steps of 15 seconds, oldest first. Empty unless the query asks for it. */
  readonly history: readonly HistoryPoint[];
  /** For how long requests have been failing. Null if none failed in the last minute, or without a history. */
  readonly failingForSeconds: number | null;
  /** The row that these stats were computed from. */
  readonly row: TrafficRow;
}

/** Failures that are further apart belong to different incidents. */
const quietSeconds = 60;

export function statsOf(row: TrafficRow): TrafficStats {
  const { kind, unit, part, totals } = row;
  const history = historyOf(row.history);
  return {
    id: statsId(unit, part),
    kind,
    unit,
    part,
    rates: ratesOf(row.rates),
    latency: latencyOf(row.latency),
    codes: Object.fromEntries(row.codes),
    totals,
    history,
    failingForSeconds: failingFor(history),
    row,
  };
}

/** Adds up rows, such as all listeners, under the name of the first. Null if there are none. */
export function sumStats(stats: readonly TrafficStats[]): TrafficStats | null {
  const sum = sumRows(stats.map(({ row }) => row));
  return sum === null ? null : statsOf(sum);
}

export function ratesOf(rates: TrafficRow['rates']): Rates {
  const within = (window: RateWindow): Rate => rateFrom((index) => rateOf(rates, window, index));
  return { now: within('now'), m1: within('m1'), m5: within('m5'), m15: within('m15') };
}

function rateFrom(value: (column: number) => number): Rate {
  const requests = value(column.requests);
  const meanMs = requests === 0 ? null : value(column.durationMs) / requests;
  return { requests, errors: value(column.errors), failures: value(column.failures), meanMs };
}

function historyOf(values: readonly number[]): HistoryPoint[] {
  const steps = Math.floor(values.length / columnCount);
  return Array.from({ length: steps }, (_, step) => ({
    secondsAgo: (steps - 1 - step) * stepSeconds,
    ...rateFrom((index) => values[step * columnCount + index] ?? 0),
  }));
}

function failingFor(history: readonly HistoryPoint[]): number | null {
  let since: number | null = null;
  for (const { secondsAgo, failures } of history.toReversed()) {
    if (secondsAgo - (since ?? 0) >= quietSeconds) break;
    if (failures > 0) since = secondsAgo + stepSeconds;
  }
  return since;
}
