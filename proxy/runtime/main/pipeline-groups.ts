// A running pipeline and its running pools form a group, whose edits a proxy accepts or rejects together. Otherwise the
// previous version of a rejected pipeline would send the previous server's credentials to the new server.
//
// Removals are never held back, because a withdrawn server must not be called. A new unit belongs to no group, because it
// has no previous version that could be mixed with another.

import type { Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import { kindOfUnit, possiblePipelinesOf } from '#proxy/common/contract/units/names.ts';
import { reject } from '#proxy/runtime/worker/read-unit.ts';
import type { UnitTable } from './unit-table.ts';

/** Adds the rejected units of each group that the change edits, so that the whole group is judged again. */
export function withWholeGroups(change: UnitChange, units: UnitTable): UnitChange {
  if (units.rejected.size === 0) return change;
  const changed = new Set([...change.upserts.map(({ name }) => name), ...change.removes]);
  const isInEditedGroup = sharesGroupWith([...changed], units);
  const others = Array.from(units.rejected.values(), ({ unit }) => unit).filter(
    ({ name }) => !changed.has(name) && isInEditedGroup(name),
  );
  return others.length === 0 ? change : { ...change, upserts: [...change.upserts, ...others] };
}

/** Rejects the other edited units in the groups of the `failed` units. */
export function rejectRestOfGroups(
  upserts: readonly WireUnit[],
  failed: readonly Rejection[],
  units: UnitTable,
): Rejection[] {
  if (failed.length === 0) return [];
  const names = new Set(failed.map(({ unit }) => unit));
  const isInFailedGroup = sharesGroupWith([...names], units);
  const message =
    'the filters and pools keep their previous version, because one of them is rejected; correct that error';
  return upserts
    .filter(({ name, hash }) => !names.has(name) && isInFailedGroup(name) && units.accepted.hashOf(name) !== hash)
    .map((unit) => reject(unit, 'BuildFailed', '', message));
}

function sharesGroupWith(members: readonly string[], units: UnitTable): (unit: string) => boolean {
  const groups = new Set(members.map((member) => groupOf(member, units)));
  groups.delete(null);
  return (unit) => groups.has(groupOf(unit, units));
}

/** The name of the group's pipeline, or null. */
function groupOf(unit: string, { accepted }: UnitTable): string | null {
  if (!accepted.has(unit)) return null;
  const kind = kindOfUnit(unit);
  if (kind === 'upstream') return possiblePipelinesOf(unit).find((name) => accepted.has(name)) ?? null;
  return kind === 'pipeline' ? unit : null;
}
