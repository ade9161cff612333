// References between namespaces, which need a ReferenceGrant in the target's namespace. If a grant is deleted, everything
// that depended on it is removed from the units at once; it is not kept like an object that is only missing.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { ReferenceGrantSpec } from '#operator/resources/builtin/reference-grant.ts';
import { keyOf } from '#operator/resources/object.ts';
import { type CellKind, type InputKind, type Reader, levels } from '../engine/graph.ts';
import type { Group } from '../engine/group.ts';
import { watchedNamespaces, apiNamesOf } from '../engine/inputs.ts';

/** Grants of a namespace. Key: the namespace. */
export const referenceGrants: InputKind<Group<ReferenceGrantSpec> | null> = {
  name: 'reference-grants',
  level: 0,
  absent: null,
};

/** The grants that name a namespace in `from`, each with the namespace that grants. Key: the namespace in `from`. */
export const receivedGrants: InputKind<Group<ReferenceGrantSpec & { readonly namespace: string }> | null> = {
  name: 'received-grants',
  level: 0,
  absent: null,
};

/** Key: kind and namespace of the referring object, then kind, namespace and name of the target. */
const grantedCell: CellKind<boolean> = {
  name: 'granted',
  level: levels.lookups,
  same: (before, after) => before === after,
  compute(key, read) {
    const [fromKind = '', fromNamespace = '', kind = '', namespace = '', name = ''] = key.split(' ');
    return grantsAllow(read, { kind: fromKind, namespace: fromNamespace }, { kind, namespace, name });
  },
};

/** Like isGranted(), for cells of the lowest level. They run again whenever a grant in the target's namespace changes. */
export function grantsAllow(read: Reader, referrer: Omit<Origin, 'name'>, { kind, namespace, name }: Origin): boolean {
  for (const [, grant] of read.get(referenceGrants, namespace)?.entries() ?? []) {
    if (targetsOf(read, grant, referrer, kind).some((each) => isNamed(each.name, name))) return true;
  }
  return false;
}

/** The Services of other namespaces that `referrer` may refer to: `namespace/name`, or `namespace` for all of them. */
export function grantedServices(read: Reader, referrer: Origin): string[] {
  const granted = Array.from(read.get(receivedGrants, referrer.namespace)?.entries() ?? [], ([, grant]) => grant)
    .filter(({ namespace }) => namespace !== referrer.namespace)
    .flatMap((grant) =>
      targetsOf(read, grant, referrer, 'Service').map(({ name }) => grant.namespace + (name ? `/${name}` : '')),
    );
  return [...new Set(granted)].toSorted();
}

/** The entries of `to` that let `referrer` refer to objects of this kind. */
function targetsOf(read: Reader, { from, to }: ReferenceGrantSpec, referrer: Omit<Origin, 'name'>, kind: string) {
  const [source, target] = [apiNamesOf(read, referrer.kind), apiNamesOf(read, kind)];
  const isGiven = from.some(
    (each) => each.group === source.group && each.kind === source.kind && each.namespace === referrer.namespace,
  );
  return isGiven ? to.filter((each) => each.group === target.group && each.kind === target.kind) : [];
}

function isNamed(granted: string | null | undefined, name: string): boolean {
  return granted === undefined || granted === null || granted === '' || granted === name;
}

/** Whether the target's namespace lets `from` refer to it. Objects in the same namespace need no grant. */
export function isGranted(read: Reader, from: Origin, target: Origin): boolean {
  return read.get(grantedCell, `${from.kind} ${from.namespace} ${target.kind} ${target.namespace} ${target.name}`);
}

/** Returns null if `from` may refer to the target, and otherwise a finding at `place`. */
export function refusal(
  read: Reader,
  from: Origin,
  target: Origin,
  place: { readonly object: Origin; readonly path: string },
): Diagnostic | null {
  if (from.namespace === target.namespace || isGranted(read, from, target)) return null;
  return notGranted(read, from, target, place);
}

/** The finding for a reference that lacks a grant. */
export function notGranted(
  read: Reader,
  from: Origin,
  target: Origin,
  place: { readonly object: Origin; readonly path: string },
): Diagnostic {
  const title = `${target.kind} ${target.namespace}/${target.name}`;
  const facts = { related: keyOf(target) };
  const namespaces = read.get(watchedNamespaces, '');
  if (namespaces.length > 0 && !namespaces.includes(target.namespace)) {
    const message = `${title} is in a namespace that the operator does not watch; add it to \`watchNamespaces\` in the values of the chart (\`--namespace\`), or use a ${target.kind} in ${from.namespace}`;
    return diagnostic('CrossNamespaceReference', place.object, place.path, { message, facts });
  }
  const message =
    `${title} is in another namespace, which does not allow this; create a ReferenceGrant there ` +
    `from ${apiNamesOf(read, from.kind).kind} in ${from.namespace} to ${target.kind}, or use one in ${from.namespace}`;
  return diagnostic('CrossNamespaceReference', place.object, place.path, { message, facts });
}
