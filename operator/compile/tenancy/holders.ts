// Decides which namespace holds a host under `tenancy: strict`. Objects of any kind claim hosts in order of age. A
// claim is valid unless it overlaps an older valid claim from another namespace: the same host, a wildcard above it or,
// for a wildcard, anything below it. The holder may share a host through a ReferenceGrant.
//
// Names are settled one by one. Wildcards of one domain are settled together, since each may depend on names and
// wildcards below and above it; where there are none, a name costs nothing but its own claims.

import type { Origin } from '#proxy/contract/units.ts';
import { sameValue } from '#proxy/primitives/same-value.ts';
import { isOnSharedPorts } from '../gateway/host-claims.ts';
import { isGranted } from '../grants.ts';
import type { CellKind, Reader } from '../graph.ts';
import { servedCell } from '../ingress/class.ts';
import { areaClaims, domainClaims, domainOf, otherHosts, wildcardClaims, wildcardsAbove } from './areas.ts';

interface Holder {
  readonly object: Origin;
  /** Place among all claims, by age. */
  readonly order: string;
}

interface Wildcard {
  readonly holder: Holder | null;
  /** By order of the claim that does not count: who has something of it. */
  readonly refused: Readonly<Record<string, Origin>>;
}

/** By area. Key: the last label with its dot. */
const wildcardsCell: CellKind<Readonly<Record<string, Wildcard>>> = {
  name: 'tenant-wildcards',
  level: 3,
  same: sameValue,
  compute(domain, read) {
    const wildcards = new Map<string, OpenWildcard>();
    let youngest = '';
    for (const [order, { area }] of read.get(wildcardClaims, domain)?.entries() ?? []) {
      wildcards.set(area, { holder: null, refused: {}, below: new Map() });
      youngest = order;
    }
    if (wildcards.size === 0) return none;
    const named = new Set<string>();
    for (const [order, { object, area, above: wider }] of read.get(domainClaims, domain)?.entries() ?? []) {
      // A later claim cannot displace a wildcard.
      if (order > youngest) break;
      const own = wildcards.get(area);
      if (own === undefined && (named.has(area) || !wider.some((each) => wildcards.has(each)))) continue;
      if ((own !== undefined && own.holder !== null) || !isServed(read, object)) continue;
      const above = wider.flatMap((each) => wildcards.get(each) ?? []);
      const winner = firstAgainst(read, object, above) ?? (own === undefined ? null : firstBelow(read, object, own));
      if (winner === null) {
        const holder = { object, order };
        if (own === undefined) named.add(area);
        else own.holder = holder;
        for (const { below } of above) {
          const known = below.get(object.namespace);
          if (known === undefined) below.set(object.namespace, [object]);
          else if (known.at(-1) !== object) known.push(object);
        }
      } else if (own !== undefined) {
        own.refused[order] = winner;
      }
    }
    return Object.fromEntries([...wildcards].map(([area, { holder, refused }]) => [area, { holder, refused }]));
  },
};

const none: Readonly<Record<string, Wildcard>> = {};

interface OpenWildcard {
  holder: Holder | null;
  readonly refused: Record<string, Origin>;
  /** Objects that have something below it, by namespace. */
  readonly below: Map<string, Origin[]>;
}

function firstAgainst(read: Reader, object: Origin, above: readonly Pick<Wildcard, 'holder'>[]): Origin | null {
  const found = above.find(({ holder }) => holder !== null && !mayShare(read, object, holder.object));
  return found?.holder?.object ?? null;
}

function firstBelow(read: Reader, object: Origin, { below }: OpenWildcard): Origin | null {
  for (const [namespace, holders] of below) {
    if (namespace === object.namespace) continue;
    const found = holders.find((holder) => !mayShare(read, object, holder));
    if (found !== undefined) return found;
  }
  return null;
}

/** The holder of an area. Key: the area. */
const holderCell: CellKind<Holder | null> = {
  name: 'tenant-holder',
  level: 4,
  same: sameValue,
  compute(area, read) {
    if (area.startsWith('.')) return wildcardOf(read, area)?.holder ?? null;
    for (const [order, { object }] of read.get(areaClaims, area)?.entries() ?? []) {
      if (isServed(read, object) && wildcardAgainst(read, { object, order }, area) === null) return { object, order };
    }
    return null;
  },
};

/** The object that has `area` in the place of the one that claims it; null = that one may have it. */
export function holderAgainst(read: Reader, claim: Holder, area: string): Origin | null {
  const holder = read.get(holderCell, area);
  if (holder !== null) return mayShare(read, claim.object, holder.object) ? null : holder.object;
  if (area.startsWith('.')) {
    const refused = wildcardOf(read, area)?.refused[`${claim.order} ${area}`];
    return refused ?? wildcardAgainst(read, claim, area) ?? nameAgainst(read, claim, area);
  }
  return wildcardAgainst(read, claim, area);
}

/** For an unclaimed wildcard: the holder of a name below it. */
function nameAgainst(read: Reader, { object, order }: Holder, wildcard: string): Origin | null {
  const domain = domainOf(wildcard) ?? '';
  for (const [claim, { object: other, area, above }] of read.get(domainClaims, domain)?.entries() ?? []) {
    if (claim > order) break;
    if (other.namespace === object.namespace || !above.includes(wildcard) || mayShare(read, object, other)) continue;
    if (read.get(holderCell, area)?.object.namespace === other.namespace) return other;
  }
  return null;
}

/** The namespace that holds a name, or else the nearest wildcard above it; null if neither is held. */
export function namespaceOfName(read: Reader, name: string): string | null {
  for (const area of [name, ...wildcardsAbove(name).toReversed()]) {
    const holder = read.get(holderCell, area);
    if (holder !== null) return holder.object.namespace;
  }
  return null;
}

/** The holder of an older wildcard above a name. */
function wildcardAgainst(read: Reader, { object, order }: Holder, name: string): Origin | null {
  if (name === otherHosts) return null;
  const above = wildcardsAbove(name).flatMap((area) => wildcardOf(read, area) ?? []);
  return firstAgainst(
    read,
    object,
    above.filter(({ holder }) => holder !== null && holder.order < order),
  );
}

function wildcardOf(read: Reader, area: string): Wildcard | undefined {
  const domain = domainOf(area);
  return domain === null ? undefined : read.get(wildcardsCell, domain)[area];
}

function mayShare(read: Reader, object: Origin, holder: Origin): boolean {
  return object.namespace === holder.namespace || isGranted(read, object, holder);
}

/** An object of another class claims nothing here. */
function isServed(read: Reader, object: Origin): boolean {
  const { kind, namespace, name } = object;
  if (['HTTPRoute', 'GRPCRoute', 'Gateway', 'ListenerSet'].includes(kind)) return isOnSharedPorts(read, object);
  return kind !== 'Ingress' || read.get(servedCell, `Ingress/${namespace}/${name}`).served;
}
