// The claims on hosts that Ingresses and other members of the host tables make with `tenancy: strict`.

import type { HostMatch } from '#proxy/common/contract/units/units.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { hostAreaClaims, type MemberClaim } from '#operator/compile/tenancy/areas.ts';
import { hostMatches, hostsOfIngress } from './claims.ts';
import type { RouteMember } from './member-claims.ts';
import { wwwCounterpart } from '../nginx/compile/claims.ts';

export function ingressAreaClaims(object: TypedObject<'Ingress'>): MemberClaim[] {
  const { kind, namespace, name, createdAt } = object;
  const origin = { kind, namespace, name };
  // An alias counts as younger than every host.
  const aliases = hostAreaClaims(origin, `9999${createdAt}`, aliasesOfIngress(object));
  return [...hostAreaClaims(origin, createdAt, matchesOfIngress(object)), ...aliases];
}

export function memberAreaClaims({ origin, createdAt, hosts }: RouteMember): MemberClaim[] {
  return hostAreaClaims(
    origin,
    createdAt,
    hosts.map(({ host }) => hostMatches(host)[0] ?? null),
  );
}

/** Declaring a host only for a certificate authority's challenges does not claim it. */
function matchesOfIngress({ spec }: TypedObject<'Ingress'>): (HostMatch | null)[] {
  const claimed = [...hostsOfIngress(spec)].flatMap(([host, { claimed: is }]) => (is ? [host] : []));
  return [...claimed, ...spec.closedHosts.map(({ host }) => host)].map((host) => hostMatches(host)[0] ?? null);
}

/** The additional names that ingress-nginx annotations give to the Ingress's hosts. */
function aliasesOfIngress({ spec }: TypedObject<'Ingress'>): HostMatch[] {
  const route = spec.nginx?.route;
  if (route === undefined) return [];
  const hosts = [...hostsOfIngress(spec)].filter(([host, { claimed }]) => claimed && hostMatches(host).length > 0);
  if (hosts.length === 0) return [];
  return [...route.aliases, ...hosts.flatMap(([host]) => wwwCounterpart(route, host) ?? [])].flatMap(hostMatches);
}
