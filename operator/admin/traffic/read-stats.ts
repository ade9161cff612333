// Reads the stats of the whole fleet. Proxies are only queried on demand.

import { gatherTraffic } from '#proxy/common/contract/reports/traffic-merge.ts';
import {
  trafficAnswer,
  trafficQuery,
  trafficQuestion,
  type FullQuery,
  type TrafficAnswer,
  type TrafficQuery,
} from '#proxy/common/contract/reports/traffic.ts';
import {
  readAnswers,
  type AskFleet,
  type FleetAnswers,
  type MissingAnswer,
} from '#operator/fleet/publish/ask-fleet.ts';
import { statsOf, type TrafficStats } from './stats.ts';

/** How much of the fleet a result covers. */
export interface Coverage {
  readonly proxies: number;
  /** Proxies whose requests are missing from the stats. */
  readonly missing: readonly MissingAnswer[];
  /** A proxy responded, but its data omits some requests. */
  readonly isPartial: boolean;
}

export interface FleetStats extends Coverage {
  /** In the query's order within each kind. Lists omit rows without a request in the last 15 minutes. */
  readonly rows: readonly TrafficStats[];
  /** More rows match than were returned. */
  readonly isCut: boolean;
}

/** `askFleet` returns the same object for equal queries within a second, so viewers also share the work of merging. */
const results = new WeakMap<FleetAnswers, Promise<FleetStats>>();
const validated = new WeakMap<FleetAnswers, FleetAnswers<TrafficAnswer>>();

/** Throws only if the query exceeds the bounds of `trafficQuery`. Callers may share a result and must not change it. */
export async function readStats(askFleet: AskFleet, input: TrafficQuery = {}): Promise<FleetStats> {
  const query = trafficQuery.parse(input);
  if (query.names !== undefined) return gather(askFleet, query);
  const first = await askFleet(trafficQuestion, query);
  const ask: AskFleet = (question, next) => (next === query ? Promise.resolve(first) : askFleet(question, next));
  const result = results.get(first) ?? gather(ask, query);
  results.set(first, result);
  return result;
}

async function gather(askFleet: AskFleet, query: FullQuery): Promise<FleetStats> {
  const missing = new Map<string, MissingAnswer>();
  let proxies = 0;
  const ask = async (next: FullQuery): Promise<TrafficAnswer[]> => {
    const raw = await askFleet(trafficQuestion, next);
    const read = validated.get(raw) ?? readAnswers(raw, trafficAnswer);
    validated.set(raw, read);
    for (const one of read.missing) missing.set(one.who, one);
    proxies = read.answers.length;
    return read.answers.map(({ value }) => value);
  };
  const { rows, isCut, isPartial } = await gatherTraffic(ask, query);
  return { rows: rows.map(statsOf), isCut, isPartial, proxies, missing: [...missing.values()] };
}
