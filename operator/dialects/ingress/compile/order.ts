// The members of a host table, sorted by age.

import type { Reader } from '#operator/compile/engine/graph.ts';
import {
  challengedHost,
  closedHostClaims,
  hostMatches,
  hostOfKey,
  type IngressHostClaim,
  ingressHostClaims,
} from './claims.ts';
import { isServed } from './class.ts';
import { memberOrigin } from './member-id.ts';
import { mayHave } from '#operator/compile/tenancy/hosts.ts';

export interface DatedMember {
  readonly createdAt: string;
  /** See member-id.ts. */
  readonly name: string;
}

type Member = [member: string, claim: IngressHostClaim];

/** The members of our class that may use the host. The key is the same as for the claims. */
export function* servedMembers(read: Reader, key: string): Generator<Member> {
  const [match = null] = hostMatches(hostOfKey(key));
  const isChallenge = challengedHost(key) !== null;
  for (const member of inOrder(read, key)) {
    const [order, { id }] = member;
    if (!isServed(read, id)) continue;
    if (isChallenge || mayHave(read, { object: memberOrigin(id), createdAt: createdAtOf(order) }, match)) {
      yield member;
    }
  }
}

/** Keys of members start with the creation time (claims.ts). */
function createdAtOf(member: string): string {
  return member.slice(0, member.indexOf(' '));
}

export function oldestOf(read: Reader, key: string): DatedMember | null {
  for (const [member, { id }] of servedMembers(read, key)) {
    return { createdAt: createdAtOf(member), name: id };
  }
  return null;
}

function inOrder(read: Reader, key: string): Iterable<Member> {
  const claims = read.get(ingressHostClaims, key)?.entries() ?? [];
  const closed = read.get(closedHostClaims, key);
  return closed === null ? claims : [...claims, ...closed.entries()].toSorted(([a], [b]) => (a < b ? -1 : 1));
}
