// Compares two versions of a value, using the schema's declarations of how each field affects access. A change of a
// field without such a declaration never counts as harmless.

import type { z } from 'zod';
import { type Access, type Direction, isSet, type Parents } from '#proxy/common/contract/access.ts';
import { listOf, mappingOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { shapeOf } from '#proxy/common/primitives/schema/shape.ts';

export interface FieldChange {
  /** The path of the field, such as `jwt.audiences`. It is empty for the whole value. */
  readonly path: string;
  /** `lost` means that the protection is weaker because the field was removed. */
  readonly direction: Exclude<Direction, 'harmless'> | 'lost';
}

interface Field {
  readonly schema: z.ZodType;
  readonly access: Access | undefined;
  readonly path: string;
}

type Pair<T = unknown> = readonly [before: T | undefined, after: T | undefined];

/** Returns the changes between two versions of a field, except for the harmless ones. */
export function fieldChanges(field: Field, [before, after]: Pair, parents: Parents = [{}, {}]): FieldChange[] {
  const { schema, access, path } = field;
  const judged = (direction: Direction): FieldChange[] =>
    direction === 'harmless' ? [] : [{ path, direction: direction === 'weaker' && !isSet(after) ? 'lost' : direction }];
  if (typeof access !== 'object')
    return sameValue(before, after) ? [] : judged(access?.(before, after, parents) ?? 'unknown');
  const [presence, fields, pairing] = Array.isArray(access) ? access : [undefined, access, undefined];
  const shape = shapeOf(schema);
  if (shape.type === 'list') {
    const pairs = pairing?.(parents) ?? entryPairs(listOf(before), listOf(after), presence === undefined);
    return pairs.flatMap((pair) => fieldChanges({ ...field, schema: shape.item }, pair));
  }
  if (sameValue(before, after)) return [];
  const [old, now] = [mappingOf(before), mappingOf(after)];
  const below = (name: string, inner: Omit<Field, 'path'>): FieldChange[] =>
    fieldChanges(
      { ...inner, path: path === '' ? name : `${path}.${name}` },
      [memberOf(old, name), memberOf(now, name)],
      [old, now],
    );
  if (shape.type === 'map')
    return Object.keys({ ...old, ...now }).flatMap((name) => below(name, { schema: shape.value, access }));
  if (presence !== undefined && (before === undefined || after === undefined))
    return judged(presence(before, after, parents));
  if (shape.type !== 'object') return judged('unknown');
  // A group is compared even if it is unchanged, because the pairing of a list can depend on the fields beside it.
  return Object.entries(shape.fields)
    .filter(([name]) => typeof fields[name] === 'object' || memberOf(old, name) !== memberOf(now, name))
    .flatMap(([name, inner]) => below(name, { schema: inner, access: fields[name] }));
}

/**
 * Pairs the old and new entries of a list for comparison. If the entries are alternatives, such as pools, adding or
 * removing one moves requests between entries. An entry without a partner is then compared with the first entry of the
 * other list.
 */
export function entryPairs<T>(before: readonly T[], after: readonly T[], areAlternatives: boolean): Pair<T>[] {
  const hasSameName = (old: T, now: T): boolean => memberOf(old, 'name') === memberOf(now, 'name');
  const pairs = paired(before, after, [sameValue, hasSameName, () => true]);
  return areAlternatives ? pairs.map(([old, now]) => [old ?? before[0], now ?? after[0]]) : pairs;
}

/** Pairs old and new entries, trying each predicate in turn. Entries that are left over have no partner. */
export function paired<T>(
  before: readonly T[],
  after: readonly T[],
  tests: readonly ((old: T, now: T) => boolean)[],
): Pair<T>[] {
  const unpaired = [...after];
  const partners = new Map<number, T | undefined>();
  for (const test of tests) {
    for (const [index, old] of before.entries()) {
      const at = partners.has(index) ? -1 : unpaired.findIndex((now) => test(old, now));
      if (at !== -1) partners.set(index, unpaired.splice(at, 1)[0]);
    }
  }
  return [
    ...before.map((old, index): Pair<T> => [old, partners.get(index)]),
    ...unpaired.map((now): Pair<T> => [undefined, now]),
  ];
}
