// Decides whose certificate and host-wide settings count on a host that several namespaces share. That namespace is the
// holder, and the others are its guests. Which member serves a path is not decided here: that stays by age (hosts.ts).

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { compareText } from '#proxy/common/primitives/text/wording.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { Place } from '#operator/compile/engine/inputs.ts';
import { areaOf } from '#operator/compile/tenancy/areas.ts';
import { holderCell } from '#operator/compile/tenancy/holders.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import { hostMatches, hostOfKey, type IngressHostClaim } from './claims.ts';
import { memberNamespace, memberTitle } from './member-id.ts';
import { oldestOf } from './order.ts';

export interface HostHolder {
  /** `` if nobody has the host. A recorded holder need not have a member on the host. */
  readonly namespace: string;
  /** The namespace comes from the record of `tenancy: strict`, and not from the oldest member. */
  readonly isRecorded: boolean;
}

/** `key`: as for the claims. */
export function holderOf(read: Reader, key: string): HostHolder {
  const [match = null] = hostMatches(hostOfKey(key));
  const recorded = isStrict(read) ? read.get(holderCell, areaOf(match) ?? '') : null;
  if (recorded !== null) return { namespace: recorded.object.namespace, isRecorded: true };
  return { namespace: memberNamespace(oldestOf(read, key)?.name ?? ''), isRecorded: false };
}

/**
 * Takes members that are sorted by age, and puts those of the holder first. The guests of a recorded holder follow in
 * the order of their namespaces' names, so that nothing changes when a guest creates its object again.
 */
export function holderFirst<T extends { readonly id: string }>(holder: HostHolder, members: readonly T[]): T[] {
  const own = members.filter(({ id }) => memberNamespace(id) === holder.namespace);
  const guests = members.filter(({ id }) => memberNamespace(id) !== holder.namespace);
  if (holder.isRecorded) guests.sort((a, b) => compareText(memberNamespace(a.id), memberNamespace(b.id)));
  return [...own, ...guests];
}

/** An Ingress that protects the whole host, seen from an object that the protection cannot be applied to. */
export interface HostGuard {
  readonly id: string;
  /** The object's paths answer 503. Otherwise they are served without the protection. */
  readonly closes: boolean;
}

export function protectsHost({ nginx }: IngressHostClaim): boolean {
  return nginx?.settings.some(({ protects }) => protects) === true;
}

/**
 * Of the Ingresses that protect a host, the one that matters to an object of `namespace`. `isOlder` compares with that
 * object. A guest must not be able to close the paths of another namespace that was there first. An object that joins
 * a protected host may rely on the protection, whoever holds the host, so the paths of that object fail closed.
 */
export function guardOf(
  holder: HostHolder,
  namespace: string,
  guards: readonly { readonly id: string; readonly isOlder: boolean }[],
): HostGuard | undefined {
  const closing = guards.find(
    ({ id, isOlder }) => isOlder || [namespace, holder.namespace].includes(memberNamespace(id)),
  );
  const guard = closing ?? guards[0];
  return guard && { id: guard.id, closes: guard === closing };
}

/** The finding for an object that is not an Ingress. `host` names the host in the message. */
export function guardFinding({ id, closes }: HostGuard, host: string, { object, path }: Place): Diagnostic {
  const problem = `${memberTitle(id)} protects all of ${host} with annotations that only apply to Ingresses`;
  return closes
    ? diagnostic('ForeignProtection', object, path, `${problem}, so this route answers 503; use another host`)
    : diagnostic(
        'AnnotationDiffers',
        object,
        path,
        `${problem}, so this route is served without that protection; unless it is public, protect it too`,
      );
}
