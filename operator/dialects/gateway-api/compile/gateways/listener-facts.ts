// Completes the facts about the listeners of a Gateway or ListenerSet with the parts that depend on routes. These are
// the number of attached routes and, with strict tenancy, whether another namespace holds a listener's hostname.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import { seniority } from '#operator/compile/tenancy/areas.ts';
import { holderAgainst } from '#operator/compile/tenancy/holders.ts';
import { hostRefusal, isStrict } from '#operator/compile/tenancy/hosts.ts';
import { keyOf } from '#operator/resources/object.ts';
import { isRoute } from '../../resources/shared.ts';
import { gatewayRoutes } from '../claims.ts';
import { isUsable, type ListenerFacts } from '../facts.ts';
import { hostMatchOf } from '../hostnames.ts';
import { attachmentCell } from '../routes/attach.ts';
import type { ListenerState } from './gateways.ts';
import { orderedCertificates } from './listener-certificates.ts';

/**
 * `holder` is a Gateway or ListenerSet. The findings concern hostnames that other tenants hold, and problems with ACME
 * certificates.
 */
export function listenerFacts(
  read: Reader,
  holder: Parsed,
  states: readonly ListenerState[],
): { readonly listeners: ListenerFacts[]; readonly findings: Diagnostic[] } {
  const counts = new Map(read.get(attachedCell, keyOf(holder.source.origin)));
  const lost = states.map((listener, index) => lostHostname(read, holder, listener, index));
  return {
    listeners: states.map((each, index) => factsOf(each, counts.get(each.spec.name) ?? 0, lost[index] ?? null)),
    findings: states.flatMap(
      (each, index) => lost[index] ?? orderedCertificates(read, holder.source, each, index).diagnostics,
    ),
  };
}

export function hasUsableListener(read: Reader, holder: Parsed, states: readonly ListenerState[]): boolean {
  return states.some((each, index) => isUsable(factsOf(each, 0, lostHostname(read, holder, each, index))));
}

function factsOf({ facts, served }: ListenerState, attachedRoutes: number, lost: Diagnostic | null): ListenerFacts {
  const refused =
    lost === null || lost.code === 'HostPending'
      ? facts.refused
      : { reason: 'PortUnavailable' as const, message: lost.message };
  const isServed = refused === undefined && facts.unresolved?.reason !== 'InvalidCertificateRef';
  return { ...facts, refused, attachedRoutes, unit: isServed ? (served?.unit ?? null) : null };
}

/** Route counts by listener. Key: the object key of a Gateway or ListenerSet. */
const attachedCell: CellKind<readonly (readonly [listener: string, routes: number])[]> = {
  name: 'gateway-attached',
  level: levels.hosts,
  same: sameValue,
  compute(key, read) {
    const counts = new Map<string, number>();
    for (const [, route] of read.get(gatewayRoutes, key)?.entries() ?? []) {
      if (!read.get(validRouteCell, route)) continue;
      const { parents } = read.get(attachmentCell, route);
      const names = new Set(parents.flatMap(({ parent, sections }) => (parent === key ? sections : [])));
      for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    return [...counts];
  },
};

/** A separate cell, so that editing one route does not recount all routes. Key: the object key. */
const validRouteCell: CellKind<boolean> = {
  name: 'gateway-route-valid',
  level: levels.lookups,
  same: (before, after) => before === after,
  compute(key, read) {
    const object = read.get(objects, key)?.object;
    return isRoute(object) && object.spec.fault === null;
  },
};

// With `tenancy: strict`, a shared Gateway must not choose the certificate for a host that another namespace holds,
// unless the holder is a route that names it.
/** Null if the listener may serve its certificates. `index`: its position in the spec. */
export function lostHostname(
  read: Reader,
  { object: gateway, source: { origin: object } }: Parsed,
  { served }: ListenerState,
  index: number,
): Diagnostic | null {
  if (!isStrict(read) || served?.placement.kind !== 'shared' || served.hostname === '') return null;
  const path = `spec.listeners[${index}].hostname`;
  if (object.kind === 'ListenerSet' && served.hostname.startsWith('*')) {
    return hostRefusal(read, { object, createdAt: gateway?.createdAt ?? '' }, hostMatchOf(served.hostname), path);
  }
  // A Gateway does not hold its wildcard, so it loses to any holder of that wildcard or a wider one. To find those,
  // look up a name with the label `-`, which no real host has.
  const name = served.hostname.replace('*', '-');
  const createdAt = name === served.hostname ? (gateway?.createdAt ?? '') : '9999';
  const holder = holderAgainst(read, { object, order: seniority(object, createdAt) }, name);
  if (holder === null) return null;
  if (read.get(attachmentCell, keyOf(holder)).parents.some(({ parent }) => parent === served.parent)) return null;
  return hostRefusal(read, { object, createdAt, shownHost: served.hostname }, hostMatchOf(name), path);
}
