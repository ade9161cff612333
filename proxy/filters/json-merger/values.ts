// Reads, reshapes and merges JSON. Numbers keep their digits, and a field called `__proto__` is like any other.

import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { isExactNumber } from '#proxy/common/primitives/exact-json.ts';
import { isMapping, type Mapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import type { PartSpec } from './schema.ts';

export function isObject(value: unknown): value is Mapping {
  return isMapping(value) && !isExactNumber(value);
}

/** What `pick` and `rename` say about a field and those inside it. */
interface Field {
  readonly inner: Map<string, Field>;
  isPicked?: boolean;
  hasPicked?: boolean;
  name?: string;
}

/**
 * Returns a function that applies `unwrap`, `pick` and `rename`. It gives undefined if the value lacks the field to
 * unwrap, or has no fields to pick.
 */
export function compileShape({ unwrap, pick, rename = {} }: PartSpec): (value: unknown) => unknown {
  const root: Field = { inner: new Map() };
  const fieldAt = (path: string, picks: boolean): Field =>
    path.split('.').reduce((outer, name) => {
      outer.hasPicked ||= picks;
      return getOrInsert(outer.inner, name, () => ({ inner: new Map() }));
    }, root);
  for (const path of pick ?? []) fieldAt(path, true).isPicked = true;
  for (const [path, name] of Object.entries(rename)) fieldAt(path, false).name = name;
  const steps = unwrap?.split('.') ?? [];
  return (value) => reshape(steps.reduce(memberOf, value), root, pick === undefined);
}

function reshape(value: unknown, { inner }: Field, keepsAll: boolean): unknown {
  if (value === null || (keepsAll && inner.size === 0)) return value;
  if (Array.isArray(value)) return value.map((item) => reshape(item, { inner }, keepsAll));
  if (!isObject(value)) return keepsAll ? value : undefined;
  const members = new Map<string, unknown>();
  for (const [name, member] of Object.entries(value)) {
    const field = inner.get(name);
    const isKept = keepsAll || field?.isPicked === true;
    if (!isKept && field?.hasPicked !== true) continue;
    const shaped = field === undefined ? member : reshape(member, field, isKept);
    // A renamed field replaces one that already has the new name.
    if (shaped !== undefined && (field?.name !== undefined || !members.has(name)))
      members.set(field?.name ?? name, shaped);
  }
  return Object.fromEntries(members);
}

/** Objects merge at all levels. Lists are joined at the level `joinAt`, and otherwise `later` wins. */
export function merged(earlier: unknown, later: unknown, joinAt: number): unknown {
  if (joinAt === 0 && Array.isArray(earlier) && Array.isArray(later)) return earlier.concat(later);
  if (!isObject(earlier) || !isObject(later)) return later;
  const members = new Map(Object.entries(earlier));
  for (const [name, value] of Object.entries(later)) members.set(name, merged(members.get(name), value, joinAt - 1));
  return Object.fromEntries(members);
}
