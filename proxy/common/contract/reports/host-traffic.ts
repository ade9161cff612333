// The question `hostTraffic`, with which an operator watches the traffic of the hosts and routes that a change affects. A
// proxy starts a watch when a question first lists it, and ends the watch when questions no longer list it. Each response
// has only the counts since the previous response. A request counts for the moment when it began.

import { z } from 'zod';
import { fnv1 } from '../../primitives/fnv.ts';
import { hostMatch, type PathContent } from '../units/units.ts';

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
  /** Only the requests of the host's routes with this `routeKeyOf` count. */
  route: z.number().optional(),
});
export type WatchedHost = z.infer<typeof watchedHost>;

export const hostTrafficQuery = z.object({ watches: z.array(watchedHost) });
export type HostTrafficQuery = z.infer<typeof hostTrafficQuery>;

/** Identifies a route within its host by the requests that it matches, so the key survives edits of what the route does. */
export function routeKeyOf({ path, pathPrefix, pathRegexp, methods, headers, queries, share }: PathContent): number {
  const conditions = [headers, queries].map((list) => list.map(({ key, values, regexp }) => [key, values, regexp]));
  // V8 stores 30 bits without allocating.
  return fnv1(JSON.stringify([path, pathPrefix, pathRegexp, methods, conditions, share === undefined])) >>> 2;
}

/** A request counts in `requests`, and in at most one other field. */
const counts = z.object({
  requests: z.number().min(0),
  /** The request failed or was refused, or a call to a backend was, even if the client did not notice. */
  errors: z.number().min(0),
  /** The client gave up before a response began. */
  abandoned: z.number().min(0).default(0),
  /** A cache responded, which says nothing about the backend. */
  cached: z.number().min(0).default(0),
  /** Requests without a response so far. A later count is negative when such requests get their response. */
  open: z.number().default(0),
});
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
  /** The status is from 400 to 499, or is the gRPC equivalent of such a status. */
  isRefusal: z.boolean().optional(),
  /** The client got a response, and the error is that of a call to a backend. */
  isHidden: z.boolean().optional(),
});
export type ErrorCause = z.infer<typeof errorCause>;

/** The longest watch lasts 15 minutes. */
const maxSecond = 3_600;

const hostTraffic = z.object({
  id: z.string(),
  /** The five minutes before the change. */
  before: counts,
  /** A few seconds shortly before the change, which show whether the errors had already begun. */
  shortlyBefore: counts,
  /** The requests and the errors of each complete step (`stepSeconds`) of those minutes, latest first. */
  steps: z.array(z.tuple([z.number(), z.number()])).default([]),
  after: counts,
  /** The parts of `after`, by the second after the change in which the requests began. */
  seconds: z.array(z.tuple([z.number().int().min(0).max(maxSecond), counts])).default([]),
  /** The causes of the errors in `after`, most frequent first. */
  causes: z.array(errorCause),
});
export type HostTraffic = z.infer<typeof hostTraffic>;

/** Watches without new counts are left out. `isPartial` is true if a data thread did not respond. */
export const hostTrafficAnswer = z.object({ hosts: z.array(hostTraffic), isPartial: z.boolean() });

export function noCounts(): Counts {
  return { requests: 0, errors: 0, abandoned: 0, cached: 0, open: 0 };
}

export function noTraffic(id: string): HostTraffic {
  return { id, before: noCounts(), shortlyBefore: noCounts(), steps: [], after: noCounts(), seconds: [], causes: [] };
}

export function addCounts(total: Counts, more: Readonly<Counts>): void {
  total.requests += more.requests;
  total.errors += more.errors;
  total.abandoned += more.abandoned;
  total.cached += more.cached;
  total.open += more.open;
}

export function addToSecond({ seconds }: HostTraffic, second: number, more: Readonly<Counts>): void {
  const known = seconds.findLast(([at]) => at === second);
  if (known === undefined) seconds.push([second, { ...more }]);
  else addCounts(known[1], more);
}

export function addSteps(total: HostTraffic['steps'], more: HostTraffic['steps']): void {
  for (const [age, [requests, errors]] of more.entries())
    total[age] = [(total[age]?.[0] ?? 0) + requests, (total[age]?.[1] ?? 0) + errors];
}

/** Adds up the parts that threads or proxies have counted, by watch. */
export function sumHostTraffic(parts: readonly HostTraffic[]): Map<string, HostTraffic> {
  const sums = new Map<string, HostTraffic>();
  for (const part of parts) {
    const sum = sums.getOrInsertComputed(part.id, () => noTraffic(part.id));
    for (const period of ['before', 'shortlyBefore', 'after'] as const) addCounts(sum[period], part[period]);
    for (const [second, more] of part.seconds) addToSecond(sum, second, more);
    addSteps(sum.steps, part.steps);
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
