// Finds routes with identical matches, for findings only: the proxy chooses between them by age. Claims are keyed by
// configured hostname and match, so that a change to one route does not affect the other routes of its host.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, type InputKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { ingressPortCell } from '#operator/dialects/ingress/compile/listeners.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { seniority } from '#operator/compile/tenancy/areas.ts';
import { attachmentCell } from './attach.ts';
import { gatewayPorts } from '../claims.ts';
import { type Match, matchesOf, type RouteObject } from './matches.ts';

/** Key: see claimKeys(). Members are sorted by seniority(). */
export const matchClaims: InputKind<Group<Origin> | null> = { name: 'match-claims', level: 0, absent: null };

/** What the CRDs allow: 16 hostnames and 128 matches. A larger route from a file is served, but claims nothing. */
const maxClaims = 2048;
/** How many routes with the same match are examined. The rest belong to other Gateways or lose as well. */
const maxOlderRoutes = 8;

export function matchClaimsOf(route: RouteObject): { key: string; member: string; value: Origin }[] {
  const { kind, namespace, name, createdAt } = route;
  const value = { kind, namespace, name };
  const member = seniority(value, createdAt);
  const keys = new Set(matchesOf(route).matches.flatMap((match) => claimKeys(route, match)));
  return [...keys].map((key) => ({ key, member, value }));
}

/** A route without hostnames is compared with those that name the same parent. */
export function claimKeys(route: RouteObject, match: Match): string[] {
  const { hostnames, parentRefs } = route.spec;
  const scopes =
    hostnames.length > 0
      ? hostnames
      : parentRefs.map(({ namespace = route.namespace, name, sectionName }) =>
          [namespace, name, sectionName].join('/'),
        );
  if (scopes.length * matchesOf(route).matches.length > maxClaims) return [];
  const key = matchKey(match);
  return scopes.map((scope) => `${scope} ${key}`);
}

/** Equal for matches that select the same requests. Without conditions, it is the result of pathKey(). */
export function matchKey({ conditions }: Match): string {
  const { path, pathPrefix, pathRegexp, methods, headers, queries } = conditions;
  const where =
    pathRegexp === undefined ? `${path === undefined ? 'Prefix' : 'Exact'} ${path ?? pathPrefix}` : `~${pathRegexp}`;
  const texts = (list: typeof headers): string[] => list.map((entry) => JSON.stringify(entry)).toSorted();
  return [pathKey(where), ...methods, ...texts(headers), ...texts(queries).map((text) => `?${text}`)].join('\n');
}

/** Converts the key of an Ingress path. Routes ignore the trailing slash of a prefix. */
export function pathKey(placeKey: string): string {
  return placeKey.startsWith('Prefix ') ? placeKey.replace(/\/$/, '') : placeKey;
}

const eldersCell: CellKind<readonly (readonly [order: string, route: Origin])[]> = {
  name: 'match-elders',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    const elders: [string, Origin][] = [];
    for (const entry of read.get(matchClaims, key)?.entries() ?? []) if (elders.push(entry) === maxOlderRoutes) break;
    return elders;
  },
};

/** The oldest route before `order` that has the claim, and is served for one of these hostnames of listener units. */
export function olderRoute(
  read: Reader,
  { key, order }: { readonly key: string; readonly order: string },
  isShared: (unit: string, hostname: string) => boolean,
): Origin | null {
  for (const [other, route] of read.get(eldersCell, key)) {
    if (other >= order) break;
    const { listeners } = read.get(attachmentCell, `${route.kind}/${route.namespace}/${route.name}`);
    if (listeners.some(({ listener, hostnames }) => hostnames.some((host) => isShared(listener.unit, host))))
      return route;
  }
  return null;
}

/**
 * Whether any Gateway uses the port. This is a separate cell, so that a further Gateway or ListenerSet on the port
 * recompiles no Ingress. Key: the port.
 */
const hasGatewaysCell: CellKind<boolean> = {
  name: 'port-has-gateways',
  level: levels.lookups,
  same: Object.is,
  compute: (port, read) => read.get(gatewayPorts, port) !== null,
};

/** The route that takes a path of an Ingress. `order` is the Ingress's seniority(). */
export function routeBefore(
  read: Reader,
  place: { readonly host: string; readonly key: string },
  order: string,
): Origin | null {
  const options = read.get(ingressOptions, '');
  // Without this check, each path of each Ingress would need a cell.
  const ports = (['http', 'https'] as const).filter((port) => read.get(hasGatewaysCell, String(options[port])));
  const key = `${place.host} ${pathKey(place.key)}`;
  if (ports.length === 0 || read.get(matchClaims, key) === null) return null;
  const units = ports.map((port) => read.get(ingressPortCell, port));
  return olderRoute(read, { key, order }, (unit, hostname) => hostname === place.host && units.includes(unit));
}
