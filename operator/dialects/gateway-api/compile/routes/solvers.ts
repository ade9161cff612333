// Recognises routes that only answer ACME challenges, such as those of cert-manager. Like a solver Ingress, such a route is
// tried before the owner of its host, and takes nothing else from it: no claim, no certificate and no other request.

import { challengePrefix } from '#operator/dialects/ingress/resources/read-ingress.ts';
import { hostMatchOf } from '../hostnames.ts';
import { type Match, matchesOf, type RouteObject } from './matches.ts';

/** Whether the route only answers ACME challenges for this exact hostname. On a wildcard it is an ordinary route. */
export function isSolver(route: RouteObject, hostname: string): boolean {
  const { matches } = matchesOf(route);
  return matches.length > 0 && matches.every(isChallenge) && hostMatchOf(hostname)?.kind === 'exact';
}

/** Only such a solver is exempt from GlobalFilters. With a rewrite, it could lead to any path of its backend. */
export function forwardsUnchanged({ spec }: RouteObject): boolean {
  return spec.rules.every(
    ({ filters, backendRefs }) =>
      filters.length === 0 && backendRefs.every((ref) => ref.kind === 'Service' && ref.filters.length === 0),
  );
}

function isChallenge({ conditions: { path = '', methods, headers, queries } }: Match): boolean {
  const isPlain = methods.length + headers.length + queries.length === 0;
  return isPlain && path.startsWith(challengePrefix) && path !== challengePrefix;
}
