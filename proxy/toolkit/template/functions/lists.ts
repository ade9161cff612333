// Sprig functions for lists. None of them modifies its arguments.

import { Fault, TypeFault } from '../errors.ts';
import { spend } from '../limits.ts';
import { GoMap, GoObject, Int, compareNumbers, isTrue, sortedEntries, typeOf, typedList } from '../values.ts';
import { func, variadic, type Func, type Functions } from './define.ts';
import { toInt64 } from './numbers.ts';

export const listFunctions: Functions = {
  list: variadic([], 'any', (...values) => values),
  tuple: variadic([], 'any', (...values) => values),
  ...withMust(
    'append',
    func(['any', 'any'], (list, value) => [...itemsOf(list), value]),
  ),
  ...withMust(
    'push',
    func(['any', 'any'], (list, value) => [...itemsOf(list), value]),
  ),
  ...withMust(
    'prepend',
    func(['any', 'any'], (list, value) => [value, ...itemsOf(list)]),
  ),
  ...withMust(
    'first',
    func(['any'], (list) => itemsOf(list)[0] ?? null),
  ),
  ...withMust(
    'last',
    func(['any'], (list) => itemsOf(list).at(-1) ?? null),
  ),
  ...withMust(
    'rest',
    func(['any'], (list) => itemsOf(list).slice(1)),
  ),
  ...withMust(
    'initial',
    func(['any'], (list) => itemsOf(list).slice(0, -1)),
  ),
  ...withMust(
    'reverse',
    func(['any'], (list) => itemsOf(list).toReversed()),
  ),
  ...withMust(
    'compact',
    func(['any'], (list) => itemsOf(list).filter(isTrue)),
  ),
  ...withMust(
    'uniq',
    func(['any'], (list) => {
      const found: unknown[] = [];
      for (const item of itemsOf(list)) if (!includes(found, item)) found.push(item);
      return found;
    }),
  ),
  ...withMust(
    'without',
    variadic(['any'], 'any', (list, ...others) => {
      return itemsOf(list).filter((item) => !includes(others, item));
    }),
  ),
  ...withMust(
    'has',
    func(['any', 'any'], (item, list) => list !== null && includes(itemsOf(list), item)),
  ),
  ...withMust('slice', variadic(['any'], 'any', slice)),
  ...withMust('chunk', func(['int', 'any'], chunk)),
  concat: variadic([], 'any', (...lists) => lists.flatMap(itemsOf)),
  deepEqual: func(['any', 'any'], isDeepEqual),
};

/** Both names fail on errors, as in sprig. */
function withMust(name: string, definition: Func): Functions {
  return { [name]: definition, [`must${name[0]?.toUpperCase()}${name.slice(1)}`]: definition };
}

function itemsOf(list: unknown): readonly unknown[] {
  if (!Array.isArray(list) && !(list instanceof Uint8Array)) {
    throw new TypeFault(`expected a list, found a value of type ${typeOf(list)}`);
  }
  spend(list.length);
  return Array.isArray(list) ? list : Array.from(list, (byte) => new Int('uint8', BigInt(byte)));
}

function includes(list: readonly unknown[], wanted: unknown): boolean {
  return list.some((item) => isDeepEqual(wanted, item));
}

/** Like Go's reflect.DeepEqual, except that numbers of all types are compared by value, so 1 equals 1.0. */
function isDeepEqual(a: unknown, b: unknown): boolean {
  spend(1);
  if (a === b) return true;
  const order = compareNumbers(a, b);
  if (order !== null) return order === 0;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null || typeOf(a) !== typeOf(b)) {
    return false;
  }
  if (a instanceof GoObject) return a.toString() === (b as GoObject).toString();
  if (Array.isArray(a) || a instanceof Uint8Array) {
    const other = b as unknown[];
    return a.length === other.length && (a as unknown[]).every((item, i) => isDeepEqual(item, other[i]));
  }
  const [members, others] = [sortedEntries(a as GoMap), sortedEntries(b as GoMap)];
  return (
    members.length === others.length &&
    members.every(([key, value], i) => key === others[i]?.[0] && isDeepEqual(value, others[i]?.[1]))
  );
}

function slice(list: unknown, ...indexes: unknown[]): unknown {
  const items = itemsOf(list);
  if (items.length === 0) return null;
  const start = indexes.length > 0 ? Number(toInt64(indexes[0])) : 0;
  const end = indexes.length > 1 ? Number(toInt64(indexes[1])) : items.length;
  if (start < 0 || end < start || end > items.length) {
    throw new Fault(`the range ${start} to ${end} is outside of a list of ${items.length} items`);
  }
  return typedList(typeOf(list), items.slice(start, end));
}

function chunk(size: number, list: unknown): unknown[] {
  if (size <= 0) throw new Fault('`chunk` needs a size of at least 1');
  const items = itemsOf(list);
  const parts: unknown[] = [];
  for (let i = 0; i < items.length; i += size) parts.push(items.slice(i, i + size));
  return typedList('[][]interface {}', parts);
}
