// Warns where an open route loses to a protected one only because it is newer. Restored objects get new creation times, in
// any order, so the open route may win afterwards. Whole objects are compared, not single paths.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { keyOf } from '#operator/resources/object.ts';
import { type CellKind, levels, type Reader } from '../engine/graph.ts';
import { objects } from '../engine/inputs.ts';
import { checksOf, guardsOf } from './route-checks.ts';

/** `conflict` says that its object loses to the older `winner`. Returns it, with the warning if that applies. */
export function lostByAge(read: Reader, conflict: Diagnostic, winner: Origin): Diagnostic[] {
  const [own, other] = [keyOf(conflict.object), keyOf(winner)];
  // Files without a creation time are ordered by name, which never changes.
  if (own === other || read.get(objects, own)?.object?.createdAt === '') return [conflict];
  if (!read.get(accessCell, own).hasOpen || !read.get(accessCell, other).hasProtected) return [conflict];
  const message = `${other.replace('/', ' ')} restricts access and only wins because it is older, so after a restore this object may serve those requests openly; remove this route, or protect it too`;
  return [conflict, diagnostic('ProtectedByAge', conflict.object, conflict.path, message)];
}

/** Key: the object key. */
const accessCell: CellKind<{ readonly hasOpen: boolean; readonly hasProtected: boolean }> = {
  name: 'route-access',
  level: levels.holders,
  same: sameValue,
  compute(key, read) {
    const object = read.get(objects, key)?.object ?? null;
    if (object === null) return { hasOpen: false, hasProtected: false };
    const guarded = checksOf(read, object).map(
      ({ restricts, through }) =>
        restricts ||
        through.some(({ kind, name }) => guardsOf(read, { kind, namespace: object.namespace, name }).length > 0),
    );
    return { hasOpen: guarded.includes(false), hasProtected: guarded.includes(true) };
  },
};
