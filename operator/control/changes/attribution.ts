// Decides whether the errors of a whole host are those of the routes that a change concerns. The watch of a host counts
// all of its requests, also those of other teams. The watches of its changed routes tell which part is the change's.

import type { Counts, ErrorCause } from '#proxy/common/contract/reports/host-traffic.ts';
import type { UnitLookup } from './affected-hosts.ts';
import type { Baseline } from './baseline.ts';
import { type ChangedRoute, mayConcern } from './changed-routes.ts';
import type { HostEffect } from './effects.ts';
import { shareOf } from './timeline.ts';

/** The part of a HostWatch that this file reads. */
interface Watched {
  readonly effect: HostEffect;
  readonly route: ChangedRoute | null;
  readonly routes: readonly Watched[];
  readonly baseline: Baseline;
  readonly before: Counts;
  readonly after: Counts;
  readonly causes: readonly ErrorCause[];
  readonly judgedSeconds: number;
}

/** Clients repeat failed requests, so a removed route may cause this many errors for each of its former requests. */
const maxRepeats = 4;

/** Whether at least half of the host's additional errors may arise in requests that the change concerns. */
export function explainsErrors(host: Watched, lookup: UnitLookup): boolean {
  const { effect, causes } = host;
  const [cause] = causes;
  // A change without any changed route has reordered the routes, and so concerns them all.
  if (cause === undefined || effect.edited.length + effect.removed.length === 0) return true;
  const own = causes.filter((one) => effect.editedBy.has(one.pipeline) || mayConcern(one, effect, lookup));
  if (countOf(own) * 2 < Math.min(extraErrorsOf(host), countOf(causes))) return false;
  // Causes only name the rule. The watches of routes can also tell the paths of one rule apart.
  const removed = removedTrafficOf(host);
  if (removed === null || !areWatched(effect.edited, host)) return true;
  if (cause.error === 'NoRoute') return removed.requests > 0;
  // An address list or a listener's filter refuses a request before it has a route, so no route's watch has seen it.
  if (cause.pipeline === '' || (cause.filter !== '' && effect.editedBy.has(cause.pipeline))) return true;
  const ofRoutes = host.routes.reduce((sum, route) => sum + extraErrorsOf(route), 0);
  return (ofRoutes + removed.requests * maxRepeats) * 2 >= extraErrorsOf(host);
}

/** Whether `errors` of the host could include half of the requests that its removed routes used to serve. */
export function mayStrandClients(host: Watched, errors: number): boolean {
  const removed = removedTrafficOf(host);
  return removed === null || (removed.requests > 0 && errors >= (removed.requests - removed.errors) / 2);
}

/** The requests that the host's removed routes would have had since the change. Null unless all of them are watched. */
function removedTrafficOf(host: Watched): Pick<Counts, 'requests' | 'errors'> | null {
  if (!areWatched(host.effect.removed, host)) return null;
  const expected = { requests: 0, errors: 0 };
  for (const { route, baseline } of host.routes) {
    if (route?.isRemoved !== true) continue;
    const { requests, errors, seconds } = baseline.wholeSpan;
    expected.requests += (requests * host.judgedSeconds) / seconds;
    expected.errors += (errors * host.judgedSeconds) / seconds;
  }
  return expected;
}

function areWatched(routes: readonly ChangedRoute[], host: Watched): boolean {
  return routes.every(({ key }) => host.routes.some(({ route }) => route?.key === key));
}

function extraErrorsOf({ before, after }: Watched): number {
  return Math.max(0, after.errors - shareOf(before) * after.requests);
}

function countOf(causes: readonly ErrorCause[]): number {
  return causes.reduce((sum, { count }) => sum + count, 0);
}
