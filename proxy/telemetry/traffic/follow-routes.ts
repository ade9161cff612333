// Keeps the meters of routes with their routes when rules are edited. Operators ask for a route by its place, which is
// the name of its rule and the index of its path. An edit can change both, so the meters move along with the route.

import { indexOfRule } from '#proxy/common/contract/units/names.ts';
import type { CompiledPath, CompiledRule } from '#proxy/router/rule.ts';
import type { MeterTable } from './meter-table.ts';

interface Route {
  readonly rule: CompiledRule;
  readonly path: CompiledPath;
}

/** `before` and `after` are the previous and the new versions of the rules that one change removes, replaces or adds. */
export function followRoutes(table: MeterTable, before: readonly CompiledRule[], after: readonly CompiledRule[]): void {
  const [former, current] = [routesOf(before), routesOf(after)];
  const successors = successorsOf(former, current);
  // All meters are taken out before any is put back, because routes may swap their places.
  const meters = former.map(({ rule, path }) => table.takeRoute(rule.name, path.index));
  const kept = new Set(successors.values());
  for (const route of current) {
    // The meters that a removed route has left at this place only go on if that very route has come back.
    const left = table.takeRoute(route.rule.name, route.path.index);
    if (!kept.has(route) && left?.removedRoute === identityOf(route)) table.putRoute(left, placeOf(route));
  }
  const pathCounts = new Map(after.map(({ name, paths }) => [name, paths.length]));
  for (const [at, route] of former.entries()) {
    const successor = successors.get(route);
    const meter = meters[at] ?? null;
    const isReplaced = route.path.index < (pathCounts.get(route.rule.name) ?? 0);
    const place = successor === undefined ? placeOf(route) : placeOf(successor);
    // Requests that are still running have the previous path, which therefore shares its place with the new path.
    route.path.place = Object.assign(route.path.place ?? {}, place);
    if (successor !== undefined) successor.path.place = route.path.place;
    else if (isReplaced) route.path.place.pathIndex = -1;
    if (meter === null || route.path.place.pathIndex < 0) continue;
    meter.removedRoute = successor === undefined ? identityOf(route) : '';
    table.putRoute(meter, place);
  }
}

/**
 * Finds the new version of each route: one with the same path, in the same object and for one of the same hosts. Among
 * several, as in a split of traffic, the one with the same conditions and the same backend is preferred.
 */
function successorsOf(former: readonly Route[], current: readonly Route[]): Map<Route, Route> {
  const successors = new Map<Route, Route>();
  const taken = new Set<Route>();
  const likenesses = [
    (route: Route) => `${identityOf(route)} ${route.path.slot?.name}`,
    identityOf,
    ({ path }: Route) => path.slot?.name,
    () => '',
  ];
  for (const likeness of likenesses) {
    const unmatched = former.filter((route) => !successors.has(route));
    if (unmatched.length === 0) break;
    const keyOf = (route: Route): string => `${pathOf(route)} ${likeness(route)}`;
    const candidates = Map.groupBy(current, keyOf);
    for (const route of unmatched) {
      const found = candidates.get(keyOf(route))?.find((one) => !taken.has(one) && sharesHost(one.rule, route.rule));
      if (found === undefined) continue;
      successors.set(route, found);
      taken.add(found);
    }
  }
  return successors;
}

function routesOf(rules: readonly CompiledRule[]): Route[] {
  return rules.flatMap((rule) => rule.paths.map((path) => ({ rule, path })));
}

function placeOf({ rule, path }: Route): { rule: string; pathIndex: number } {
  return { rule: rule.name, pathIndex: path.index };
}

/** The rules of an HTTPServer are named by their index, which is left out here. */
function pathOf({ rule: { name }, path: { exact, prefix, regexp } }: Route): string {
  return JSON.stringify([
    name.slice(0, name.length - (indexOfRule(name)?.length ?? 0)),
    exact,
    prefix,
    regexp?.pattern,
  ]);
}

function identityOf({ rule, path }: Route): string {
  return `${path.key} ${rule.hostsKey}`;
}

function sharesHost(a: CompiledRule, b: CompiledRule): boolean {
  return a.hostsKey === b.hostsKey || a.hosts.some(({ key }) => b.hosts.some((other) => other.key === key));
}
