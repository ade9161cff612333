// The path of traffic through the fleet: listener ─▶ route ─▶ pipeline ─▶ pool ─▶ endpoint.

import { ratesOf, type TrafficStats, type Latency, type Rates } from './stats.ts';

export interface Edge {
  readonly from: string;
  readonly to: string;
  readonly rates: Rates;
  /** A route on several listeners has one latency for all of them. */
  readonly latency: Latency | null;
}

/** The edges between the given rows. Everything but a pipeline knows its origin, and a route knows its pipeline. */
export function edgesOf(rows: readonly TrafficStats[]): Edge[] {
  const ids = new Set(rows.map(({ id }) => id));
  return rows
    .flatMap(({ id, row, rates, latency }): Edge[] => [
      ...row.rates.map((origin) => ({ from: origin[0], to: id, rates: ratesOf([origin]), latency })),
      { from: id, to: row.pipeline, rates, latency },
    ])
    .filter(({ from, to }) => ids.has(from) && ids.has(to));
}
