// Decides which namespace holds a host under `tenancy: strict`. Objects of any kind claim hosts, in the order that
// record.ts describes. A recorded area is only for the namespace of its entry. A claim is valid unless it overlaps an
// earlier valid claim from another namespace: the same host, a wildcard above it or, for a wildcard, anything below it.
// The holder may share a host through a ReferenceGrant.
//
// Names are settled one by one. Wildcards of one domain are settled together, since each may depend on names and
// wildcards below and above it; where there are none, a name costs nothing but its own claims.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { compareText } from '#proxy/common/primitives/text/wording.ts';
import { isGranted } from './grants.ts';
import { type CellChange, type CellKind, type Reader, levels } from '../engine/graph.ts';
import { hostClaimFilters } from '../hooks.ts';
import type { HostClaim } from '../result.ts';
import {
  type AreaClaim,
  areaClaims,
  domainClaims,
  domainOf,
  otherHosts,
  wildcardClaims,
  wildcardsAbove,
} from './areas.ts';
import { type HostEntry, recordedDomain, recordedHost, reservedOrder, unrecorded } from './record.ts';

interface Claim {
  readonly object: Origin;
  /** The object's seniority(). */
  readonly order: string;
}

interface Holder {
  readonly object: Origin;
  readonly area: string;
  /** Its rank among all claims. */
  readonly order: string;
  /** Key of the claim in its groups; `` if the area is reserved. */
  readonly member: string;
  /** pending: not recorded yet · reserved: recorded, but without a valid claim · assigned: by an administrator. */
  readonly state: 'held' | 'pending' | 'reserved' | 'assigned';
  /**
   * The claim of another namespace that gets a reserved name when the reservation ends. Its object may already be served,
   * so the write to the record that ends the reservation must also name the heir.
   */
  readonly heir?: Holder;
}

interface Wildcard {
  readonly holder: Holder | null;
  /** Maps the member key of each refused claim to the holder that it overlaps with. */
  readonly refused: Readonly<Record<string, Holder>>;
}

/** Null if the area is recorded for another namespace. */
function candidateOf(
  read: Reader,
  member: string,
  { object, area }: AreaClaim,
  entry?: HostEntry | null,
): Holder | null {
  if (entry == null) {
    const { order, waits } = unrecorded(read, area, member);
    return { object, area, order, member, state: waits ? 'pending' : 'held' };
  }
  if (entry.holder.namespace !== object.namespace) return null;
  return { object, area, order: entry.order, member, state: entry.assigned === true ? 'assigned' : 'held' };
}

function reservationOf({ holder, area }: HostEntry): Holder {
  return { object: holder, area, order: reservedOrder, member: '', state: 'reserved' };
}

/** By area. Key: the last label with its dot. */
const wildcardsCell: CellKind<Readonly<Record<string, Wildcard>>> = {
  name: 'tenant-wildcards',
  level: levels.pipelines,
  same: sameValue,
  compute(domain, read) {
    const wildcards = new Map<string, OpenWildcard>();
    const claimed = Array.from(read.get(wildcardClaims, domain)?.entries() ?? [], ([, { area }]) => area);
    for (const area of [...claimed, ...(read.get(recordedDomain, domain)?.keys() ?? [])]) {
      if (area.startsWith('.')) wildcards.set(area, { holder: null, refused: {}, below: new Map() });
    }
    if (wildcards.size === 0) return none;
    const settled = new Set<string>();
    let open = wildcards.size;
    for (const holder of candidatesIn(read, domain, wildcards)) {
      // A later claim cannot displace a wildcard.
      if (open === 0) break;
      const { object, area, state } = holder;
      if (settled.has(area) || (state !== 'reserved' && !isServed(read, object))) continue;
      const own = wildcards.get(area);
      const above = wildcardsAbove(area).flatMap((each) => wildcards.get(each) ?? []);
      const winner =
        state === 'reserved' || state === 'assigned'
          ? null
          : (firstAgainst(read, object, above) ?? (own === undefined ? null : firstBelow(read, object, own)));
      if (winner !== null) {
        if (own !== undefined) own.refused[holder.member] = winner;
        continue;
      }
      settled.add(area);
      if (own !== undefined) {
        own.holder = holder;
        open--;
      }
      for (const { below } of above) {
        const known = below.get(object.namespace);
        if (known === undefined) below.set(object.namespace, [holder]);
        else if (known.at(-1)?.object !== object) known.push(holder);
      }
    }
    return Object.fromEntries([...wildcards].map(([area, { holder, refused }]) => [area, { holder, refused }]));
  },
};

const none: Readonly<Record<string, Wildcard>> = {};

interface OpenWildcard {
  holder: Holder | null;
  readonly refused: Record<string, Holder>;
  /** The holders of hosts that the wildcard matches, by namespace. */
  readonly below: Map<string, Holder[]>;
}

/** The candidates for the wildcards of a domain and for the areas below them, in order. */
function candidatesIn(read: Reader, domain: string, wildcards: ReadonlyMap<string, unknown>): Holder[] {
  const entries = read.get(recordedDomain, domain);
  const matters = (area: string, above: readonly string[]): boolean =>
    wildcards.has(area) || above.some((each) => wildcards.has(each));
  const found: Holder[] = [];
  for (const [member, claim] of read.get(domainClaims, domain)?.entries() ?? []) {
    const holder = matters(claim.area, claim.above) ? candidateOf(read, member, claim, entries?.get(claim.area)) : null;
    if (holder !== null) found.push(holder);
  }
  for (const [area, entry] of entries ?? []) if (matters(area, wildcardsAbove(area))) found.push(reservationOf(entry));
  return found.toSorted(
    (a, b) => compareText(a.order, b.order) || compareText(a.member, b.member) || compareText(a.area, b.area),
  );
}

function firstAgainst(read: Reader, object: Origin, above: readonly Pick<Wildcard, 'holder'>[]): Holder | null {
  return above.find(({ holder }) => holder !== null && !mayShare(read, object, holder.object))?.holder ?? null;
}

function firstBelow(read: Reader, object: Origin, { below }: OpenWildcard): Holder | null {
  for (const [namespace, holders] of below) {
    if (namespace === object.namespace) continue;
    const found = holders.find((holder) => !mayShare(read, object, holder.object));
    if (found !== undefined) return found;
  }
  return null;
}

/** The holder of an area. It is an output while the area has claims. Key: the area. */
export const holderCell: CellKind<Holder | null> = {
  name: 'tenant-holder',
  level: levels.holders,
  same: sameValue,
  compute(area, read) {
    if (area.startsWith('.')) return wildcardOf(read, area)?.holder ?? null;
    const entry = read.get(recordedHost, area);
    for (const [member, claim] of read.get(areaClaims, area)?.entries() ?? []) {
      const holder = candidateOf(read, member, claim, entry);
      if (holder === null || !isServed(read, holder.object)) continue;
      if (holder.state === 'assigned' || wildcardAgainst(read, holder, area) === null) return holder;
    }
    if (entry === null) return null;
    for (const [member, claim] of read.get(areaClaims, area)?.entries() ?? []) {
      const heir = claim.object.namespace === entry.holder.namespace ? null : candidateOf(read, member, claim);
      if (heir !== null && isServed(read, heir.object) && wildcardAgainst(read, heir, area) === null)
        return { ...reservationOf(entry), heir };
    }
    return reservationOf(entry);
  },
};

/** The valid claims that have changed, by area, for the leader to record. */
export function changedHostClaims(changes: readonly CellChange[]): Map<string, HostClaim | null> {
  const claims = new Map<string, HostClaim | null>();
  for (const { kind, key, after } of changes) {
    if (kind !== holderCell.name) continue;
    // Type-safe because of the kind.
    const found = after as Holder | null | undefined;
    const holder = found?.heir ?? found;
    const isClaimed = holder != null && holder.state !== 'reserved';
    claims.set(key, isClaimed ? { object: holder.object, seniority: holder.member.slice(0, -key.length - 1) } : null);
  }
  return claims;
}

/** The object that holds `area` instead of the claimant; null if the claimant may have it. */
export function holderAgainst(read: Reader, claim: Claim, area: string): Origin | null {
  return opponentOf(read, claim, area)?.object ?? null;
}

/** Like holderAgainst(), but returns the full Holder. */
export function opponentOf(read: Reader, { object, order: seniority }: Claim, area: string): Holder | null {
  const holder = read.get(holderCell, area);
  if (holder !== null && !mayShare(read, object, holder.object)) return holder;
  if (holder !== null && holder.state !== 'reserved') return null;
  // An area may be reserved because its holder has lost a grant, so objects that may share it are checked as well.
  const claim = { object, order: entryFor(read, object, area)?.order ?? unrecorded(read, area, seniority).order };
  if (!area.startsWith('.')) return wildcardAgainst(read, claim, area);
  const refused = wildcardOf(read, area)?.refused[`${seniority} ${area}`];
  return refused ?? wildcardAgainst(read, claim, area) ?? nameAgainst(read, claim, area);
}

/** A listener may narrow a route's wildcard to an unclaimed wildcard, which then inherits the rank of the wider one. */
function entryFor(read: Reader, object: Origin, area: string): HostEntry | null {
  for (const each of coveringAreas(area)) {
    const entry = read.get(recordedHost, each);
    if (entry !== null && mayShare(read, object, entry.holder)) return entry;
  }
  return null;
}

/** The claim that is waiting to be recorded for the area; null if there is none. */
export function pendingHolder(read: Reader, area: string): Holder | null {
  for (const each of coveringAreas(area)) {
    const holder = read.get(holderCell, each);
    if (holder !== null) return holder.state === 'pending' && !isCovered(read, holder) ? holder : null;
  }
  return null;
}

/** If its namespace gets the requests anyway, waiting would send them to a wider, unprotected rule. */
function isCovered(read: Reader, { area, object }: Holder): boolean {
  for (const wider of [...wildcardsAbove(area).toReversed(), otherHosts]) {
    const holder = read.get(holderCell, wider);
    if (holder === null || holder.state === 'pending' || holder.state === 'reserved') continue;
    if (holder.object.namespace === object.namespace) return true;
  }
  return false;
}

/** The area and, for a wildcard, the wider wildcards, nearest first. */
function coveringAreas(area: string): string[] {
  return area.startsWith('.') ? [area, ...wildcardsAbove(area).toReversed()] : [area];
}

/** For an unclaimed wildcard: the earlier holder of something below it. */
function nameAgainst(read: Reader, { object, order }: Claim, wildcard: string): Holder | null {
  const domain = domainOf(wildcard) ?? '';
  const others = new Set<string>();
  for (const [, { object: other, area }] of read.get(domainClaims, domain)?.entries() ?? []) {
    if (other.namespace !== object.namespace && area.endsWith(wildcard)) others.add(area);
  }
  for (const [area, { holder }] of read.get(recordedDomain, domain) ?? []) {
    if (holder.namespace !== object.namespace && area.endsWith(wildcard)) others.add(area);
  }
  for (const area of [...others].toSorted()) {
    const holder = read.get(holderCell, area);
    if (holder !== null && holder.order < order && !mayShare(read, object, holder.object)) return holder;
  }
  return null;
}

/** The namespace that holds a name, or else the nearest wildcard above it; null if neither is held. */
export function namespaceOfName(read: Reader, name: string): string | null {
  for (const area of [name, ...wildcardsAbove(name).toReversed()]) {
    const holder = read.get(holderCell, area);
    if (holder !== null && opponentOf(read, holder, area) === null) return holder.object.namespace;
  }
  return null;
}

/** The holder of an earlier wildcard above a name. `order`: the rank among all claims. */
function wildcardAgainst(read: Reader, { object, order }: Claim, name: string): Holder | null {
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
  return read.provided(hostClaimFilters).every((counts) => counts(read, object));
}
