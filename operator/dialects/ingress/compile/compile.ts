// Plugs Ingresses into compile.

import type { HostMatch } from '#proxy/common/contract/units/units.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { statedHosts, hostClaimFilters, certificateHosts } from '#operator/compile/hooks.ts';
import { ingressAreaClaims, memberAreaClaims } from './areas.ts';
import { classClaims, hostMatches, ingressClaims, ingressHostClaims, type IngressClaim } from './claims.ts';
import { classCell, servedCell } from './class.ts';
import { ingressOwnerCell } from './hosts.ts';
import { ingressCell } from './ingresses.ts';
import { ingressListenerCell, ingressPorts } from './listeners.ts';
import { type RouteMember, memberClaims } from './member-claims.ts';
import { ingressOptions } from './options.ts';
import { secretUseCell } from './tls.ts';
import type { AddClaim, CompileHooks, ClaimContext } from '#operator/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';

export const ingressCompile: CompileHooks = {
  outputs: { Ingress: ingressCell, IngressClass: classCell },
  start(graph, { ingress }) {
    if (ingress !== undefined) graph.set(ingressOptions, '', ingress);
    for (const port of ingressPorts) graph.want(ingressListenerCell, port, true);
  },
  claims(object, { add, tenancy }) {
    if (object.kind === 'IngressClass') for (const claim of classClaims(object)) add(claim.kind, claim);
    if (object.kind !== 'Ingress') return;
    if (tenancy === 'strict') for (const claim of ingressAreaClaims(object)) add(claim.kind, claim);
    addToHostTables(ingressClaims(object), add);
  },
  provides: [
    provide(certificateHosts, (read, secret) => read.get(secretUseCell, secret).names),
    provide(
      hostClaimFilters,
      (read, object) => object.kind !== 'Ingress' || read.get(servedCell, keyOf(object)).served,
    ),
    provide(statedHosts, (object) => (object.kind === 'Ingress' ? hostsOfRules(object) : [])),
  ],
};

/** For other kinds whose routes share the host tables with Ingresses. */
export function addMember(member: RouteMember, { add, tenancy }: ClaimContext): void {
  if (tenancy === 'strict') for (const claim of memberAreaClaims(member)) add(claim.kind, claim);
  addToHostTables(memberClaims(member), add);
}

function addToHostTables(claims: readonly IngressClaim[], add: AddClaim): void {
  for (const claim of claims) {
    add(claim.kind, claim.kind.name === ingressHostClaims.name ? { ...claim, output: ingressOwnerCell } : claim);
  }
}

function hostsOfRules({ spec }: TypedObject<'Ingress'>): { match: HostMatch | null; path: string }[] {
  return spec.rules.flatMap(({ host, index, paths }) => {
    // A host that only serves challenges is not claimed.
    if (paths.length > 0 && paths.every(({ challenge }) => challenge)) return [];
    const [match = null] = host === '' ? [] : hostMatches(host);
    return { match, path: `spec.rules[${index}].host` };
  });
}
