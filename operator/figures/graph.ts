// The way of the traffic through the fleet: listener ─▶ route ─▶ pipeline ─▶ pool ─▶ endpoint.

import { mostRows, type TrafficQuery } from '#proxy/contract/traffic.ts';
import type { AskFleet } from '#operator/publish/ask-fleet.ts';
import { ratesOf, type Figures, type Latency, type Rates } from './figures.ts';
import { readFigures, type FleetFigures } from './read-figures.ts';

export interface Edge {
  readonly from: string;
  readonly to: string;
  readonly rates: Rates;
  /** A route on several listeners has one latency for all of them. */
  readonly latency: Latency | null;
}

export interface FleetGraph extends FleetFigures {
  /** Both ends of each are among the rows. */
  readonly edges: readonly Edge[];
}

/** The query selects routes. The graph has them with their listeners, pipelines, pools and endpoints. */
export async function readGraph(askFleet: AskFleet, query: Omit<TrafficQuery, 'kinds'> = {}): Promise<FleetGraph> {
  const { sort = 'requests' } = query;
  const routes = await readFigures(askFleet, { ...query, kinds: ['route'] });
  const listeners = sorted(routes.rows.flatMap(({ row }) => row.rates.map(([from]) => from)));
  const pipelines = sorted(routes.rows.map(({ row }) => row.pipeline));
  const below = (kind: 'pool' | 'endpoint', under: string[]): Promise<FleetFigures> =>
    readFigures(askFleet, under.length === 0 ? { names: [] } : { kinds: [kind], under, sort, limit: mostRows });
  const [around, pools] = await Promise.all([
    readFigures(askFleet, { names: [...listeners, ...pipelines] }),
    below('pool', pipelines),
  ]);
  const endpoints = await below('endpoint', sorted(pools.rows.map(({ id }) => id)));
  const parts = [routes, around, pools, endpoints];
  const rows = parts.flatMap((part) => part.rows);
  return {
    rows,
    edges: edgesOf(rows),
    proxies: routes.proxies,
    missing: [...new Map(parts.flatMap(({ missing }) => missing.map((one) => [one.who, one] as const))).values()],
    isCut: parts.some(({ isCut }) => isCut),
    isPartial: parts.some(({ isPartial }) => isPartial),
  };
}

/** Everything but a pipeline knows where its requests come from, and a route knows its pipeline. */
export function edgesOf(rows: readonly Figures[]): Edge[] {
  const ids = new Set(rows.map(({ id }) => id));
  return rows
    .flatMap(({ id, row, rates, latency }): Edge[] => [
      ...row.rates.map((origin) => ({ from: origin[0], to: id, rates: ratesOf([origin]), latency })),
      { from: id, to: row.pipeline, rates, latency },
    ])
    .filter(({ from, to }) => ids.has(from) && ids.has(to));
}

/** The same names give the same question, which viewers then share. */
function sorted(names: readonly string[]): string[] {
  return [...new Set(names)].filter((name) => name !== '').toSorted();
}
