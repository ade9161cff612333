// The hosts that objects of all kinds declare, in a form that shows which of them overlap. Claims are only tracked with
// `tenancy: strict`. An area is written as
//
//   shop.example.com   that name alone
//   .example.com       every name below it, whatever kind of wildcard states them
//   *                  requests for hosts that nobody states by name or wildcard: rules without a host or with an expression

import type { HostMatch, Origin } from '#proxy/common/contract/units/units.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind } from '../engine/graph.ts';
import type { Group } from '../engine/group.ts';
import { hostsOf } from '../routes/host-matches.ts';

export const otherHosts = '*';

/** Wildcards are distinguished up to this many labels, which bounds the number of wildcards above a name. */
const maxLabels = 16;

export interface AreaClaim {
  readonly object: Origin;
  readonly area: string;
  /** Cached, because all claims of a domain are revisited when one of them changes. */
  readonly above: readonly string[];
}

type AreaClaims = InputKind<Group<AreaClaim> | null>;

/** The objects that claim an area, oldest first. Key: the area. */
export const areaClaims: AreaClaims = { name: 'area-claims', level: 0, absent: null };
/** The claims on all areas of a domain. Key: the last label with its dot, such as `.com`. */
export const domainClaims: AreaClaims = { name: 'domain-claims', level: 0, absent: null };
/** Like domainClaims, but only for wildcards. */
export const wildcardClaims: AreaClaims = { name: 'wildcard-claims', level: 0, absent: null };

/** Null for `www.*`, which overlaps with every tenant's names. */
export function areaOf(match: HostMatch | null): string | null {
  if (match === null || match.kind === 'regexp') return otherHosts;
  if (match.kind === 'prefix') return null;
  const host = match.value.toLowerCase().replace(/\.$/, '');
  if (match.kind === 'exact') return host === '' ? otherHosts : host;
  // `*shop.test` also matches `myshop.test`, so it is as wide as `*.test`.
  return wildcardsAbove(`x${host}`).at(-1) ?? otherHosts;
}

export function areaText(area: string): string {
  return area.startsWith('.') ? `*${area}` : area;
}

/** The widest first. */
export function wildcardsAbove(area: string): string[] {
  const found: string[] = [];
  for (let dot = area.lastIndexOf('.'); dot > 0 && found.length < maxLabels; dot = area.lastIndexOf('.', dot - 1)) {
    found.push(area.slice(dot));
  }
  return found;
}

/** The last label of the name, with its dot. Null for names of one label. */
export function domainOf(area: string): string | null {
  const dot = area.lastIndexOf('.');
  return dot === -1 ? null : area.slice(dot);
}

/** A key that sorts by age, then by name. */
export function seniority({ kind, namespace, name }: Origin, createdAt: string): string {
  return `${createdAt} ${namespace}/${name} ${kind}`;
}

export interface MemberClaim {
  readonly kind: AreaClaims;
  readonly key: string;
  readonly member: string;
  readonly value: AreaClaim;
}

export function hostAreaClaims(
  origin: Origin,
  createdAt: string,
  matches: readonly (HostMatch | null)[],
): MemberClaim[] {
  const areas = new Set(matches.map(areaOf).filter((area) => area !== null));
  return [...areas].flatMap((area) => {
    const claim = {
      // Use join(), because a template literal yields an unflattened string, which is slow to compare.
      member: [seniority(origin, createdAt), area].join(' '),
      value: { object: origin, area, above: wildcardsAbove(area) },
    };
    const domain = domainOf(area);
    const made: MemberClaim[] = [{ kind: areaClaims, key: area, ...claim }];
    if (domain !== null) made.push({ kind: domainClaims, key: domain, ...claim });
    if (domain !== null && area.startsWith('.')) made.push({ kind: wildcardClaims, key: domain, ...claim });
    return made;
  });
}

export function matchesOfServer({ spec }: TypedObject<'HTTPServer'>): (HostMatch | null)[] {
  return spec.rules.flatMap((rule) => {
    const hosts = hostsOf(rule);
    return hosts.length === 0 ? [null] : hosts.map(({ match }) => match);
  });
}
