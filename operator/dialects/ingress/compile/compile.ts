// Plugs Ingresses into compile.

import { hostAreaClaims, type MemberClaim } from '#operator/compile/tenancy/areas.ts';
import { classCover } from './attached.ts';
import { outerChecks, routeChecks } from '#operator/compile/routes/route-checks.ts';
import { refusesRequests } from '../nginx/compile/claims.ts';
import type { HostMatch } from '#proxy/common/contract/units/units.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { configuredHosts, hostClaimFilters, certificateHosts } from '#operator/compile/hooks.ts';
import { wwwCounterpart } from '../nginx/compile/claims.ts';
import { streamServicesCell } from '../nginx/compile/stream-services.ts';
import {
  classClaims,
  hostMatches,
  hostsOfIngress,
  type IngressClaim,
  ingressClaims,
  ingressHostClaims,
} from './claims.ts';
import { classCell, findClass, servedCell } from './class.ts';
import { ingressOwnerCell } from './hosts.ts';
import { ingressCell } from './ingresses.ts';
import { ingressListenerCell, ingressPorts } from './listeners.ts';
import { memberClaims, type RouteMember } from './member-claims.ts';
import { ingressOptions } from './options.ts';
import { secretUseCell } from './tls.ts';
import type { AddClaim, CompileHooks, ClaimContext } from '#operator/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { targetLookups } from '#operator/compile/targets.ts';
import { classListeners, findIngress, findService, ingressHostnames } from './policy-targets.ts';
import { classRequirements } from '#operator/compile/pipelines/required-filters.ts';

export const ingressCompile: CompileHooks = {
  outputs: { Ingress: ingressCell, IngressClass: classCell },
  start(graph, { ingress }) {
    if (ingress !== undefined) graph.set(ingressOptions, '', ingress);
    if (ingress !== undefined) graph.set(classRequirements, '', ingress.requiredFilters);
    for (const port of ingressPorts) graph.want(ingressListenerCell, port, true);
    for (const key of Object.values(ingress?.streamServices ?? {}))
      if (key !== '') graph.want(streamServicesCell, key, true);
  },
  claims(object, { add, tenancy }) {
    if (object.kind === 'IngressClass') for (const claim of classClaims(object)) add(claim.kind, claim);
    if (object.kind !== 'Ingress') return;
    if (tenancy === 'strict') for (const claim of ingressAreaClaims(object)) add(claim.kind, claim);
    addToHostTables(ingressClaims(object), add);
  },
  provides: [
    provide(targetLookups, { kind: 'IngressClass', find: findClass, listeners: classListeners }),
    provide(targetLookups, { kind: 'Ingress', find: findIngress, hostnames: ingressHostnames }),
    provide(targetLookups, { kind: 'Service', find: findService }),
    provide(certificateHosts, (read, secret) => read.get(secretUseCell, secret)),
    provide(
      hostClaimFilters,
      (read, object) => object.kind !== 'Ingress' || read.get(servedCell, keyOf(object)).served,
    ),
    provide(routeChecks, (object) => {
      if (object.kind !== 'Ingress') return [];
      const { closed, nginx, filters, rules, defaultBackend } = object.spec;
      const restricts = closed || (nginx !== null && refusesRequests(nginx));
      const backends = [
        ...rules.flatMap(({ paths }) => paths.map(({ backend }) => backend)),
        defaultBackend ?? [],
      ].flat();
      return backends.map((backend) => ({
        restricts,
        through: [
          ...(filters ?? []),
          ...(backend.kind === 'Pipeline' || backend.kind === 'FunctionSpec' ? [backend] : []),
        ],
      }));
    }),
    provide(outerChecks, (read, object) =>
      object.kind === 'Ingress'
        ? { restricts: false, through: classCover(read, object.spec).map(({ key }) => key) }
        : null,
    ),
    provide(configuredHosts, (object) => (object.kind === 'Ingress' ? hostsOfRules(object) : [])),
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

function ingressAreaClaims(object: TypedObject<'Ingress'>): MemberClaim[] {
  const { kind, namespace, name, createdAt } = object;
  const origin = { kind, namespace, name };
  // The year 9999 sorts aliases last, so that they lose to every host that a rule names.
  const aliases = hostAreaClaims(origin, `9999${createdAt}`, aliasesOfIngress(object));
  return [...hostAreaClaims(origin, createdAt, matchesOfIngress(object)), ...aliases];
}

function memberAreaClaims({ origin, createdAt, hosts }: RouteMember): MemberClaim[] {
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
