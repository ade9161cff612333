// Finds which routes of a host a change adds, edits or removes. A change is only blamed for the requests of those routes,
// and for the requests that a removed route leaves to other routes.

import { type ErrorCause, routeKeyOf } from '#proxy/common/contract/reports/host-traffic.ts';
import { pipelinesOf } from '#proxy/common/contract/units/route-plan.ts';
import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { anchoredLiteral } from '#proxy/common/primitives/text/regexp.ts';
import type { ObjectKey } from '#operator/resources/object.ts';
import { type HostRoutes, isSame, type Route, type UnitLookup } from './affected-hosts.ts';

export interface ChangedRoute {
  /** See `routeKeyOf`. */
  readonly key: number;
  /** The route's path or regular expression, as verdicts print it. */
  readonly path: string;
  /** The literal prefix of every request path that this route can match. */
  readonly start: string;
  readonly routedBy: readonly ObjectKey[];
  readonly isRemoved: boolean;
}

/** The routes of a host that are new or do something else now. `changed`: the names of the changed units. */
export function editedRoutes({ before, after }: HostRoutes, changed: ReadonlySet<string>): Route[] {
  const former = Map.groupBy(before, ({ path }) => routeKeyOf(path));
  return after.filter((route) => !former.get(routeKeyOf(route.path))?.some((old) => isSame(old, route, changed)));
}

/** A route that only begins or ceases to split its requests among backends is not removed. */
export function removedRoutes({ before, after }: HostRoutes): Route[] {
  const matchOf = ({ path }: Route): number => routeKeyOf({ ...path, share: undefined });
  const kept = new Set(after.map(matchOf));
  return before.filter((route) => !kept.has(matchOf(route)));
}

/** One entry for each key. A route has the same key on all listeners. */
export function describeRoutes(routes: readonly Route[], isRemoved: boolean): ChangedRoute[] {
  const byKey = new Map(routes.map((route) => [routeKeyOf(route.path), route]));
  return Array.from(byKey, ([key, { path, rule }]) => ({
    key,
    path: (path.pathPrefix || path.path).replace(/\/$/, '') || path.pathRegexp || '/',
    start: startOf(path),
    routedBy: rule.origins,
    isRemoved,
  }));
}

/** Whether the requests of a removed route may now go to the route whose paths begin with `start`. */
export function mayInherit(start: string, removed: readonly Pick<ChangedRoute, 'start'>[]): boolean {
  return removed.some((route) => route.start.startsWith(start));
}

export interface ChangedRules {
  /** The names of the rule units with an edited route. */
  readonly editedRules: ReadonlySet<string>;
  readonly removed: readonly ChangedRoute[];
}

/** False if an error certainly arises in a route that the change has neither edited nor left requests to. */
export function mayConcern({ rule, pipeline, error }: ErrorCause, change: ChangedRules, lookup: UnitLookup): boolean {
  if (error === 'NoRoute') return change.removed.length > 0;
  const unit = lookup(rule)?.unit;
  if (unit?.kind !== 'rule' || change.editedRules.has(rule)) return true;
  const serving = unit.content.paths.filter((path) => pipelinesOf({ path }).includes(pipeline));
  return (serving.length > 0 ? serving : unit.content.paths).some((path) => mayInherit(startOf(path), change.removed));
}

function startOf({ path, pathPrefix, pathRegexp }: PathContent): string {
  return (pathPrefix || path || anchoredLiteral(pathRegexp.replace('^(?:', '^'))).replace(/\/$/, '');
}
