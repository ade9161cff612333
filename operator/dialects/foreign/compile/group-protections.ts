// Under some controllers, an annotation of one Ingress protects a whole group of Ingresses (resources/groups.ts). This
// file indexes such annotations by group. The Ingress that has the annotation is called its owner.

import { type CellKind, type InputKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import type { AddClaim } from '#operator/compile/options.ts';
import { attachments } from '#operator/compile/targets.ts';
import { servedCell } from '#operator/dialects/ingress/compile/class.ts';
import { isProtection } from '#operator/dialects/ingress/resources/foreign-annotations.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { groupsCoveredBy, groupsOf, isImplicit } from '../resources/groups.ts';

interface GroupProtection {
  /** The name of the annotation. */
  readonly id: string;
  readonly owner: Origin;
}

/** The protections of each group. Key: `namespace/group`, or `/group` for all namespaces. */
const claimed: InputKind<Group<GroupProtection> | null> = { name: 'foreign-group-claims', level: 0, absent: null };

/**
 * Keeps only the first owner of each annotation, so that a further owner does not recompile all members of the group.
 * Key: `namespace/group` or `/group`.
 */
const groupCell: CellKind<readonly GroupProtection[]> = {
  name: 'foreign-group',
  level: levels.pipelines,
  same: sameValue,
  compute(key, read) {
    const needsServedOwner = isImplicit(key.slice(key.indexOf('/') + 1));
    const all = Array.from(read.get(claimed, key)?.entries() ?? [], ([, one]) => one);
    return firstOfEach(all.filter(({ owner }) => !needsServedOwner || read.get(servedCell, keyOf(owner)).served));
  },
};

export function claimGroupProtections(ingress: TypedObject<'Ingress'>, add: AddClaim): void {
  const { kind, namespace, name, annotations, spec } = ingress;
  for (const id of Object.keys(annotations).filter((one) => isProtection(one, annotations))) {
    const groups = new Set(
      groupsCoveredBy(
        id,
        annotations,
        spec.rules.map(({ host }) => host),
      ),
    );
    if (groups.size === 0) continue;
    const claim = { member: `${keyOf(ingress)} ${id}`, value: { id, owner: { kind, namespace, name } } };
    for (const group of groups) {
      for (const scope of [namespace, '']) add(claimed, { key: `${scope}/${group}`, ...claim });
      if (isImplicit(group)) add(attachments, { key: group, member: claim.member, value: id });
    }
  }
}

interface Member extends Pick<TypedObject, 'namespace' | 'annotations'> {
  readonly host: string;
}

/**
 * Returns the protections that cover one host of an Ingress. If an annotation has several owners, one in the same
 * namespace is preferred.
 */
export function groupProtections(read: Reader, { namespace, annotations, host }: Member): GroupProtection[] {
  // Every host is a group, and few hosts are protected. The others need no cells.
  const groups = groupsOf(annotations, host).filter((one) => !isImplicit(one) || read.get(attachments, one) !== null);
  return firstOfEach(
    [namespace, ''].flatMap((scope) => groups.flatMap((one) => read.get(groupCell, `${scope}/${one}`))),
  );
}

function firstOfEach(protections: readonly GroupProtection[]): GroupProtection[] {
  return [...Map.groupBy(protections, ({ id }) => id).values()].flatMap((same) => same.slice(0, 1));
}
