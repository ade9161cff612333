// The Ingresses with the same host, sorted by age.

import type { Origin } from '#proxy/contract/units.ts';
import type { Reader } from '../graph.ts';
import { challengedHost, closedHostClaims, hostMatches, type IngressHostClaim, ingressHostClaims } from './claims.ts';
import { servedCell } from './class.ts';
import { mayHave } from '../tenancy/hosts.ts';

export interface Holder {
  readonly createdAt: string;
  /** `namespace/name`. */
  readonly name: string;
}

type Member = [member: string, claim: IngressHostClaim];

/** The Ingresses of our class that may use the host. The key is that of the claims. */
export function* servedMembers(read: Reader, key: string): Generator<Member> {
  const [match = null] = hostMatches(key);
  const isChallenge = challengedHost(key) !== null;
  for (const member of inOrder(read, key)) {
    const [order, { ingress }] = member;
    if (!read.get(servedCell, `Ingress/${ingress}`).served) continue;
    if (isChallenge || mayHave(read, { object: ingressOrigin(ingress), createdAt: createdAtOf(order) }, match)) {
      yield member;
    }
  }
}

/** `ingress`: `namespace/name`. */
export function ingressOrigin(ingress: string): Origin {
  const slash = ingress.indexOf('/');
  return { kind: 'Ingress', namespace: ingress.slice(0, slash), name: ingress.slice(slash + 1) };
}

/** Keys of members start with the creation time (claims.ts). */
function createdAtOf(member: string): string {
  return member.slice(0, member.indexOf(' '));
}

export function oldestOf(read: Reader, key: string): Holder | null {
  for (const [member, { ingress }] of servedMembers(read, key)) {
    return { createdAt: createdAtOf(member), name: ingress };
  }
  return null;
}

function inOrder(read: Reader, key: string): Iterable<Member> {
  const claims = read.get(ingressHostClaims, key)?.entries() ?? [];
  const closed = read.get(closedHostClaims, key);
  return closed === null ? claims : [...claims, ...closed.entries()].toSorted(([a], [b]) => (a < b ? -1 : 1));
}
