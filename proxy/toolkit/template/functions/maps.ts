// Sprig functions for maps with string keys. Only `set`, `unset`, `merge` and `mergeOverwrite` modify their argument.

import { Fault, TypeFault } from '../errors.ts';
import { spend } from '../limits.ts';
import { type Dict, hasMember, isDict, setMember, sortedEntries, typeOf, typedList } from '../values.ts';
import { func, variadic, type Functions } from './define.ts';
import { toText } from './text.ts';
import { Replay } from '../replay.ts';
import { forgetParses } from '../shared-parses.ts';

export const mapFunctions: Functions = {
  dict: variadic([], 'any', (...pairs) => {
    const map: Dict = {};
    for (let i = 0; i < pairs.length; i += 2)
      setMember(map, toText(pairs[i]), i + 1 < pairs.length ? pairs[i + 1] : '');
    return map;
  }),
  get: func(['map', 'string'], (map, key) => (hasMember(map, key) ? (map[key] ?? null) : '')),
  set: func(['map', 'string', 'any'], (map, key, value) => {
    if (map === null) throw new Fault('`set` needs a map, found nothing');
    change(map, key, value);
    return map;
  }),
  unset: func(['map', 'string'], (map, key) => {
    if (!hasMember(map, key)) return map;
    change(map, key, null);
    delete map[key];
    return map;
  }),
  hasKey: func(['map', 'string'], (map, key) => hasMember(map, key)),
  pluck: variadic(['string'], 'map', (key, ...maps) => {
    return maps.filter((map) => hasMember(map, key)).map((map) => map[key] ?? null);
  }),
  keys: variadic([], 'map', (...maps) => {
    return typedList(
      '[]string',
      maps.flatMap((map) => entriesOf(map).map(([key]) => key)),
    );
  }),
  values: func(['map'], (map) => entriesOf(map).map(([, value]) => value)),
  pick: variadic(['map'], 'string', (map, ...keys) =>
    dictOf(keys.filter((key) => hasMember(map, key)).map((key) => [key, map?.[key] ?? null])),
  ),
  omit: variadic(['map'], 'string', (map, ...keys) => dictOf(entriesOf(map).filter(([key]) => !keys.includes(key)))),
  dig: variadic([], 'any', dig),
  mergeObject: variadic([], 'map', (...maps) => maps.reduce((merged: Dict, map) => merge(merged, map, true), {})),
  merge: variadic(['map'], 'map', (target, ...maps) => mergeInto(target, maps, false)),
  mergeOverwrite: variadic(['map'], 'map', (target, ...maps) => mergeInto(target, maps, true)),
};

function change(map: Dict, key: string, value: unknown): void {
  Replay.beforeChange(map, key);
  forgetParses();
  setMember(map, key, value);
}

/** Sorted, whereas Go returns them in random order. */
function entriesOf(map: Dict | null): [string, unknown][] {
  const entries = map === null ? [] : sortedEntries(map);
  spend(entries.length);
  return entries;
}

function dictOf(entries: readonly (readonly [string, unknown])[]): Dict {
  const map: Dict = {};
  for (const [key, value] of entries) setMember(map, key, value);
  return map;
}

function dig(...args: unknown[]): unknown {
  const [fallback, map] = args.slice(-2);
  const keys = args.slice(0, -2);
  if (keys.length === 0) throw new Fault('`dig` takes one or more keys, a default and a map');
  let found: unknown = map;
  for (const key of keys) {
    if (!isDict(found)) throw new TypeFault(`\`dig\` expected a map, found a value of type ${typeOf(found)}`);
    if (typeof key !== 'string')
      throw new TypeFault(`\`dig\` needs strings as keys, not a value of type ${typeOf(key)}`);
    if (!hasMember(found, key)) return fallback;
    found = found[key] ?? null;
  }
  return found;
}

function mergeInto(target: Dict | null, maps: readonly (Dict | null)[], overwrites: boolean): Dict {
  if (target === null) throw new Fault('the first map to merge is missing');
  // Only these members can change. Copying all would make a map that grows in a loop take quadratic time.
  const keys = maps.flatMap((map) => Object.keys(map ?? {})).filter((key) => hasMember(target, key));
  const merged = maps.reduce(
    (all: Dict, map) => merge(all, map, overwrites),
    dictOf(keys.map((key) => [key, target[key]])),
  );
  for (const [key, value] of Object.entries(merged)) change(target, key, value);
  return target;
}

/** Returns a new map. Nested maps are merged too. */
function merge(into: Dict, from: Dict | null, overwrites: boolean): Dict {
  const merged: Dict = {};
  for (const [key, value] of entriesOf(into)) setMember(merged, key, value);
  for (const [key, value] of entriesOf(from)) {
    const present = hasMember(merged, key) ? merged[key] : undefined;
    if (isDict(present) && isDict(value)) setMember(merged, key, merge(present, value, overwrites));
    else if (overwrites || present === undefined) setMember(merged, key, value);
  }
  return merged;
}
