// How objects of other kinds join the host tables of Ingresses. They describe their hosts as a RouteMember, and then
// share ports, certificates, tenancy and precedence with Ingresses. member-rules.ts creates their rule units.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import {
  anyHost,
  type IngressClaim,
  type IngressClaimValue,
  ingresses,
  ingressHostClaims,
  type IngressPlace,
  privateKey,
  secretUses,
  tlsHostClaims,
} from './claims.ts';
import { memberId } from './member-id.ts';

export interface RouteMember {
  readonly origin: Origin;
  readonly createdAt: string;
  /** At most one entry for each host and port. */
  readonly hosts: readonly MemberHost[];
  /** At most one entry for each Secret. */
  readonly certificates: readonly MemberCertificate[];
}

export interface MemberHost {
  /** Normalized name, `*.a.io`, or `anyHost`. */
  readonly host: string;
  /** Served on the private port instead of the public ones. */
  readonly isPrivate: boolean;
  /** Plain HTTP requests are redirected to HTTPS if the host has TLS. */
  readonly redirect: boolean;
  readonly places: readonly IngressPlace[];
  /** Field that states the host, for findings. */
  readonly field: string;
}

export interface MemberCertificate {
  /** `namespace/name`. The caller checks that the object may use it. */
  readonly secret: string;
  readonly hosts: readonly string[];
}

export function tableKey({ host, isPrivate }: Pick<MemberHost, 'host' | 'isPrivate'>): string {
  return isPrivate ? privateKey(host) : host;
}

export function memberClaims({ origin, createdAt, hosts, certificates }: RouteMember): IngressClaim[] {
  const id = memberId(origin);
  const member = `${createdAt} ${id}`;
  const made: IngressClaim[] = [];
  const add = <T extends IngressClaimValue>(claim: IngressClaim<T>): void => {
    // Type-safe, because each kind is only used with its own type of value.
    made.push(claim as unknown as IngressClaim);
  };
  const open = hosts.filter(({ isPrivate }) => !isPrivate).map(({ host }) => host);
  if (open.length > 0) add({ kind: ingresses, key: '', member: id, value: { tls: certificates.length > 0 } });
  const carriers = new Map<string, string>();
  const certified = new Set<string>();
  for (const { secret, hosts: named } of certificates) {
    const carrier = named.find((host) => open.includes(host)) ?? open[0];
    if (carrier === undefined) continue;
    carriers.set(secret, carrier);
    add({ kind: secretUses, key: secret, member, value: { id, hosts: named, carrier } });
    for (const host of named) {
      if (certified.has(host)) continue;
      certified.add(host);
      add({ kind: tlsHostClaims, key: host, member, value: { id, secret, ruled: open.includes(host) } });
    }
  }
  for (const entry of hosts) {
    const { host, isPrivate, redirect, places } = entry;
    const isCertified = certified.has(host) || certified.has(host.replace(/^[^.]*/, '*'));
    const value = {
      id,
      places,
      fallback: false,
      tls: !isPrivate && host !== anyHost && isCertified,
      redirect: redirect && !isPrivate,
      secrets: isPrivate ? [] : [...carriers].flatMap(([secret, carrier]) => (carrier === host ? [secret] : [])),
      closed: false,
    };
    add({ kind: ingressHostClaims, key: tableKey(entry), member, value });
  }
  return made;
}
