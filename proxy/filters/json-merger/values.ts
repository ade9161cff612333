// Reads, reshapes and merges JSON. Numbers keep their digits, and a field called `__proto__` is like any other.

import { isExactNumber } from '#proxy/common/primitives/exact-json.ts';
import { isMapping, type Mapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import type { PartSpec } from './schema.ts';

export function isObject(value: unknown): value is Mapping {
  return isMapping(value) && !isExactNumber(value);
}

/** What `pick`, `omit` and `rename` say about a field and those inside it. */
interface Field {
  readonly inner: Map<string, Field>;
  isPicked?: boolean;
  hasPicked?: boolean;
  isOmitted?: boolean;
  name?: string;
}

/**
 * Returns a function that applies `unwrap`, `pick`, `omit` and `rename`. It gives undefined if the value lacks the
 * field to unwrap, or has no fields to pick.
 */
export function compileShape({ unwrap, pick, omit = [], rename = {}, into }: PartSpec): (value: unknown) => unknown {
  const root: Field = { inner: new Map() };
  const fieldAt = (path: string, picks: boolean): Field =>
    path.split('.').reduce((outer, name) => {
      outer.hasPicked ||= picks;
      return outer.inner.getOrInsertComputed(name, () => ({ inner: new Map() }));
    }, root);
  for (const path of pick ?? []) fieldAt(path, true).isPicked = true;
  for (const path of omit) fieldAt(path, false).isOmitted = true;
  for (const [path, name] of Object.entries(rename)) fieldAt(path, false).name = name;
  const steps = unwrap?.split('.') ?? [];
  const shape = (value: unknown): unknown => reshape(steps.reduce(memberOf, value), root, pick === undefined);
  if (into === undefined) return shape;
  // With `into`, `unwrap` applies to each response of the loop.
  return (list) => {
    const items = Array.isArray(list) ? list.map((item) => (item === null ? null : shape(item))) : undefined;
    return items?.includes(undefined) === true ? undefined : items;
  };
}

function reshape(value: unknown, outer: Field, keepsAll: boolean): unknown {
  if (value === null || (keepsAll && outer.inner.size === 0)) return value;
  if (Array.isArray(value)) return value.map((item) => reshape(item, outer, keepsAll));
  if (!isObject(value)) return keepsAll ? value : undefined;
  let members: Record<string, unknown> = {};
  for (const name in value) {
    const field = outer.inner.get(name);
    const isKept = keepsAll || field?.isPicked === true;
    if (field?.isOmitted === true || (!isKept && field?.hasPicked !== true)) continue;
    const shaped = field === undefined ? value[name] : reshape(value[name], field, isKept);
    // A renamed field replaces one that already has the new name.
    if (shaped === undefined || (field?.name === undefined && Object.hasOwn(members, name))) continue;
    const key = field?.name ?? name;
    // An assignment to `__proto__` would set the prototype.
    if (key === '__proto__') members = { ...members, [key]: shaped };
    else members[key] = shaped;
  }
  return members;
}

/** Objects merge at all levels. Lists are joined at the level `joinAt`, and otherwise `later` wins. */
export function merged(earlier: unknown, later: unknown, joinAt: number): unknown {
  if (joinAt === 0 && Array.isArray(earlier) && Array.isArray(later)) return earlier.concat(later);
  if (!isObject(earlier) || !isObject(later)) return later;
  const members = new Map(Object.entries(earlier));
  for (const [name, value] of Object.entries(later)) members.set(name, merged(members.get(name), value, joinAt - 1));
  return Object.fromEntries(members);
}

/**
 * A copy of `answer` with the nth of `values` in the nth item of a list. `path` has the fields that lead to the list, and
 * then the field of its items. Undefined unless the list has one object for each value.
 */
export function insertedInto(
  answer: unknown,
  [name = '', ...rest]: readonly string[],
  values: readonly unknown[],
): unknown {
  if (rest.length === 0) {
    const fits = Array.isArray(answer) && answer.length === values.length && answer.every(isObject);
    return fits ? answer.map((item, index) => ({ ...item, [name]: values[index] })) : undefined;
  }
  if (!isObject(answer)) return undefined;
  const member = memberOf(answer, name) ?? null;
  // Many servers leave an empty list out, or send it as null.
  if (member === null && values.length === 0) return answer;
  const inner = insertedInto(member, rest, values);
  return inner === undefined ? undefined : { ...answer, [name]: inner };
}
