// The question `hostTraffic`, with which an operator follows the hosts of a change. The first question with a watch starts
// it, and a proxy ends a watch that is no longer asked for. Each answer has only what was counted since the previous one.

import { z } from 'zod';
import { getOrInsert } from '../../primitives/collections.ts';
import { hostMatch } from '../units/units.ts';

export const hostTrafficQuestion = 'hostTraffic';
/** The most frequent causes of errors that are kept for one watch. */
const maxCauses = 4;

const watchedHost = z.object({
  /** Unique among all operator replicas. */
  id: z.string(),
  /** How long ago the change was published. */
  ageMs: z.number().min(0),
  /** Null for a rule without hosts. */
  host: hostMatch.nullable(),
  listeners: z.array(z.string()),
  /** A host that is not exact only covers the requests of these owners, because it may also match other tenants' hosts. */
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
  /** Names of units, or empty. With a filter, `pipeline` is the one that has the filter. */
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
  /** Of the errors in `after`, most frequent first. */
  causes: z.array(errorCause),
});
export type HostTraffic = z.infer<typeof hostTraffic>;

/** Watches without new counts are left out. `isPartial`: a data thread did not answer. */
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

/** Changes `causes`, which may take over the object `cause`. */
export function addCause(causes: ErrorCause[], cause: ErrorCause): void {
  const known = causes.find(
    ({ status, error, pipeline, filter }) =>
      status === cause.status && error === cause.error && pipeline === cause.pipeline && filter === cause.filter,
  );
  if (known !== undefined) known.count += cause.count;
  else if (causes.length < 8 * maxCauses) causes.push(cause);
}
