// The named parts of the path that a request's route has matched, which templates read as `.params`.

import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import type { RequestContext } from './filter.ts';

type Routed = Pick<RequestContext, 'routePath' | 'routeCaptures' | 'settledTarget' | 'sentTarget'>;

/** The decoded values by name. An optional group that has matched nothing is left out. */
export function routeParams({ routePath: { regexp }, routeCaptures, settledTarget, sentTarget }: Routed): object {
  if (routeCaptures !== null)
    return Object.fromEntries(routeCaptures.names.map((name, index) => [name, routeCaptures.values[index]]));
  const groups = regexp?.groups(decodedPathOf(settledTarget ?? sentTarget)) ?? [];
  const named = Object.entries(regexp?.groupNames ?? {}).map(([name, index]) => [name, groups[index]]);
  return Object.fromEntries(named.filter(([, value]) => value !== undefined));
}
