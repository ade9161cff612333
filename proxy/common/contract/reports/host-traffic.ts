// The question `hostTraffic`, with which an operator watches the traffic of the hosts that a change affects. A proxy
// starts a watch when a question first lists it, and ends the watch when questions no longer list it. Each response has
// only the counts since the previous response.

import { z } from 'zod';
import { getOrInsert } from '../../primitives/collections.ts';
import { hostMatch } from '../units/units.ts';

export const hostTrafficQuestion = 'hostTraffic';
/** A watch keeps this many causes of errors, the most frequent ones. */
const maxCauses = 4;

const watchedHost = z.object({
  /** The ID of the watch, which is unique among all operator replicas. */
  id: z.string(),
  /** How long ago the change was published. */
  ageMs: z.number().min(0),
  /** Null for a rule without hosts. */
  host: hostMatch.nullable(),
  listeners: z.array(z.string()),
  /**
   * If `host` is not an exact name, only the requests of these owners count, because the pattern may also match other
   * tenants' hosts.
   */
  owners: z.array(z.string()),
});
export type WatchedHost = z.infer<typeof watchedHost>;

export const hostTrafficQuery = z.object({ watches: z.array(watchedHost) });
export type HostTrafficQuery = z.infer<typeof hostTrafficQuery>;

/** Errors are responses with status 400 or above, failed gRPC calls, and requests without a complete response. */
const counts = z.object({ requests: z.number().min(0), errors: z.number().min(0) });
export type Counts = z.infer<typeof counts>;

const errorCause = z.object({
  status: z.number(),
  /** The gateway's error, such as `NoRoute`. Empty if a backend or a filter chose the status. */
  error: z.string(),
  /**
   * `rule` and `pipeline` are names of units, or empty. If `filter` is set, `pipeline` is the pipeline of that filter.
   */
  rule: z.string(),
  pipeline: z.string(),
  filter: z.string(),
  count: z.number().min(0),
});
export type ErrorCause = z.infer<typeof errorCause>;

const hostTraffic = z.object({
  id: z.string(),
  /** The five minutes before the change. */
  before: counts,
  /** A few seconds shortly before the change, which show whether the errors had already begun. */
  shortlyBefore: counts,
  after: counts,
  /** The causes of the errors in `after`, most frequent first. */
  causes: z.array(errorCause),
});
export type HostTraffic = z.infer<typeof hostTraffic>;

/** Watches without new counts are left out. `isPartial` is true if a data thread did not respond. */
export const hostTrafficAnswer = z.object({ hosts: z.array(hostTraffic), isPartial: z.boolean() });
export type HostTrafficAnswer = z.infer<typeof hostTrafficAnswer>;

export function noCounts(): Counts {
  return { requests: 0, errors: 0 };
}

export function noTraffic(id: string): HostTraffic {
  return { id, before: noCounts(), shortlyBefore: noCounts(), after: noCounts(), causes: [] };
}

export function addCounts(total: Counts, more: Counts): void {
  total.requests += more.requests;
  total.errors += more.errors;
}

/** Adds up the parts that threads or proxies have counted, by watch. */
export function sumHostTraffic(parts: readonly HostTraffic[]): Map<string, HostTraffic> {
  const sums = new Map<string, HostTraffic>();
  for (const part of parts) {
    const sum = getOrInsert(sums, part.id, () => noTraffic(part.id));
    for (const period of ['before', 'shortlyBefore', 'after'] as const) addCounts(sum[period], part[period]);
    sum.causes = mergeCauses(sum.causes, part.causes);
  }
  return sums;
}

export function mergeCauses(some: readonly ErrorCause[], others: readonly ErrorCause[]): ErrorCause[] {
  const merged = some.map((cause) => ({ ...cause }));
  for (const cause of others) addCause(merged, { ...cause });
  return merged.toSorted((a, b) => b.count - a.count).slice(0, maxCauses);
}

/** Adds the count of `cause` to the equal entry in `causes`, or else appends the object itself if the list has room. */
export function addCause(causes: ErrorCause[], cause: ErrorCause): void {
  const known = causes.find(
    ({ status, error, pipeline, filter }) =>
      status === cause.status && error === cause.error && pipeline === cause.pipeline && filter === cause.filter,
  );
  if (known !== undefined) known.count += cause.count;
  else if (causes.length < 8 * maxCauses) causes.push(cause);
}
