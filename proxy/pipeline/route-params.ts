// The named parts of the path that a request's route has matched, which templates read as `.params`.

import type { SharedState } from './shared-state.ts';

/** The decoded values by name. An optional group that has matched nothing is left out. */
export function routeParams({ routePath: { regexp }, routeCaptures, routedPath }: SharedState): object {
  if (routeCaptures !== null)
    return Object.fromEntries(routeCaptures.names.map((name, index) => [name, routeCaptures.values[index]]));
  const groups = regexp?.groups(routedPath) ?? [];
  const named = Object.entries(regexp?.groupNames ?? {}).map(([name, index]) => [name, groups[index]]);
  return Object.fromEntries(named.filter(([, value]) => value !== undefined));
}
