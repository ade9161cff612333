// The proxies that have left the fleet in the last 15 minutes, for `top` and the console.

import { readAnswers, type AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import { departureList, departuresQuestion, type Departure } from '#operator/fleet/publish/sessions/departures.ts';

/** Newest first. A proxy that has moved to another replica of the operator has not left. */
export async function readGoneProxies(askFleet: AskFleet): Promise<Departure[]> {
  const departures = readAnswers(await askFleet(departuresQuestion, null), departureList)
    .answers.flatMap(({ value }) => value)
    .toSorted((a, b) => a.secondsAgo - b.secondsAgo);
  if (departures.length === 0) return [];
  // Any question lists the proxies of all replicas, and this one is cheap.
  const { answers, missing } = await askFleet('states', null);
  const present = new Set([...answers, ...missing.flatMap(({ proxy }) => proxy ?? [])].map(({ proxy }) => proxy));
  const byName = Map.groupBy(departures, ({ proxy }) => proxy);
  return [...byName].flatMap(([proxy, times]) => (present.has(proxy) ? [] : times.slice(0, 1)));
}
