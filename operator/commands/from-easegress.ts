// The output of `easegress validate` for objects that come from Easegress: how each behaves differently here, and which
// need no change.

import { keyOf, type ObjectKey } from '#operator/resources/object.ts';
import { type Difference, unlikeEasegress } from '#operator/dialects/easegress/differences.ts';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import type { PlacedFinding } from './input/placed-finding.ts';
import { placeOf } from './print.ts';
import type { Input } from './input/read-input.ts';

export interface FromEasegress {
  readonly differences: readonly (Difference & { readonly object: ObjectKey; readonly location: string })[];
  /** Objects with no difference and no finding. Empty if that is true of all objects. */
  readonly unchanged: readonly ObjectKey[];
}

export function fromEasegress(
  { objects, checked, compiler }: Input,
  findings: readonly PlacedFinding[],
): FromEasegress {
  const found = new Set(findings.map(({ object }) => keyOf(object)));
  const brought = objects.flatMap((raw) => {
    const { kind, namespace, name, imported } = raw;
    if (!imported || !checked.has(keyOf(raw))) return [];
    return [{ object: { kind, namespace, name }, raw, differences: unlikeEasegress(raw, compiler) }];
  });
  const unchanged = brought.filter(({ object, differences }) => differences.length === 0 && !found.has(keyOf(object)));
  return {
    differences: brought.flatMap(({ object, raw, differences }) =>
      differences.map((difference) => ({ object, location: locationOf(raw, difference.path), ...difference })),
    ),
    // If all objects are unchanged, the counts already show it.
    unchanged: unchanged.length === brought.length ? [] : unchanged.map(({ object }) => object),
  };
}

/** The number of names to list before summarizing the rest as a count. */
const namedObjects = 10;

export function easegressNotes({ differences, unchanged }: FromEasegress): string[] {
  const notes = differences.map(
    ({ object, location, path, message }) => `note: ${placeOf(object, location)}: ${path}: ${message}`,
  );
  if (unchanged.length === 0) return notes;
  const names = unchanged.slice(0, namedObjects).map((object) => placeOf(object, ''));
  const more = unchanged.length > namedObjects ? ` and ${unchanged.length - namedObjects} more` : '';
  return [...notes, `note: these objects of Easegress need no change: ${names.join(', ')}${more}`];
}
