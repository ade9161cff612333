// Sprig functions for lists. None of them modifies its arguments.

import { parseDecimal } from '#proxy/common/primitives/decimal.ts';
import { Fault, TypeFault } from '../errors.ts';
import { spend, spendText } from '../limits.ts';
import {
  GoMap,
  GoObject,
  Int,
  compareNumbers,
  integerOf,
  isNumber,
  isTrue,
  kindOf,
  stringOf,
  sortedEntries,
  typeOf,
  typedList,
} from '../values.ts';
import { func, variadic, type Func, type Functions } from './define.ts';
import { toInt64 } from './numbers.ts';

export const listFunctions: Functions = {
  list: variadic([], 'any', (...values) => values),
  tuple: variadic([], 'any', (...values) => values),
  ...withMust(
    'append',
    func(['any', 'any'], (list, value) => copiedItems(list).concat([value])),
  ),
  ...withMust(
    'push',
    func(['any', 'any'], (list, value) => copiedItems(list).concat([value])),
  ),
  ...withMust(
    'prepend',
    func(['any', 'any'], (list, value) => [value].concat(copiedItems(list))),
  ),
  ...withMust(
    'first',
    func(['any'], (list) => asList(list)[0] ?? null),
  ),
  ...withMust(
    'last',
    func(['any'], (list) => asList(list).at(-1) ?? null),
  ),
  ...withMust(
    'rest',
    func(['any'], (list) => copiedItems(list).slice(1)),
  ),
  ...withMust(
    'initial',
    func(['any'], (list) => copiedItems(list).slice(0, -1)),
  ),
  ...withMust(
    'reverse',
    func(['any'], (list) => itemsOf(list).toReversed()),
  ),
  ...withMust(
    'compact',
    func(['any'], (list) => itemsOf(list).filter(isTrue)),
  ),
  ...withMust('uniq', func(['any'], unique)),
  ...withMust(
    'without',
    variadic(['any'], 'any', (list, ...others) => {
      return itemsOf(list).filter((item) => !includes(others, item));
    }),
  ),
  ...withMust(
    'has',
    func(['any', 'any'], (item, list) => list !== null && includes(asList(list), item)),
  ),
  ...withMust('slice', variadic(['any'], 'any', slice)),
  ...withMust('chunk', func(['int', 'any'], chunk)),
  concat: variadic([], 'any', (...lists) => ([] as unknown[]).concat(...lists.map(copiedItems))),
  deepEqual: func(['any', 'any'], isDeepEqual),
};

/** Both names fail on errors, as in sprig. */
function withMust(name: string, definition: Func): Functions {
  return { [name]: definition, [`must${name[0]?.toUpperCase()}${name.slice(1)}`]: definition };
}

function asList(list: unknown): readonly unknown[] {
  if (Array.isArray(list)) return list;
  if (!(list instanceof Uint8Array)) throw new TypeFault(`expected a list, found a value of type ${typeOf(list)}`);
  spend(list.length);
  return Array.from(list, (byte) => new Int('uint8', BigInt(byte)));
}

/** For a function that looks at each item. */
export function itemsOf(list: unknown): readonly unknown[] {
  const items = asList(list);
  spend(items.length);
  return items;
}

/** The engine copies or searches this many items in the time of one step. */
const itemsPerStep = 16;

/** For a function that only copies the items. */
export function copiedItems(list: unknown): readonly unknown[] {
  const items = asList(list);
  spend(items.length / itemsPerStep);
  return items;
}

function includes(list: readonly unknown[], wanted: unknown): boolean {
  if (typeof wanted !== 'string' || wanted.length > 64) return list.some((item) => isDeepEqual(wanted, item));
  spend(list.length / itemsPerStep);
  return list.includes(wanted);
}

function unique(list: unknown): unknown[] {
  const found = new Map<string, unknown[]>();
  return itemsOf(list).filter((item) => {
    const similar = found.getOrInsertComputed(outlineOf(item), () => []);
    return !similar.some((other) => isDeepEqual(item, other)) && similar.push(item) > 0;
  });
}

/** Equal values have the same outline, and few others do. */
function outlineOf(value: unknown): string {
  spend(1);
  let outline: string;
  if (isNumber(value)) outline = significantDigits(stringOf(value) ?? String(integerOf(value) ?? value));
  else if (typeof value !== 'object' || value === null || value instanceof GoObject) outline = String(value);
  else if (kindOf(value) === 'slice') outline = asList(value).map(outlineOf).join();
  else
    outline = sortedEntries(value)
      .map(([key, member]) => `${key}:${outlineOf(member)}`)
      .join();
  spendText(outline.length);
  return outline;
}

/** The same for all spellings of a number. A double would not tell long IDs apart. */
function significantDigits(digits: string): string {
  return parseDecimal(digits)?.digits ?? digits;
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
  const items = asList(list);
  if (items.length === 0) return null;
  const start = indexes.length > 0 ? Number(toInt64(indexes[0])) : 0;
  const end = indexes.length > 1 ? Number(toInt64(indexes[1])) : items.length;
  if (start < 0 || end < start || end > items.length) {
    throw new Fault(`the range ${start} to ${end} is outside of a list of ${items.length} items`);
  }
  spend((end - start) / itemsPerStep);
  return typedList(typeOf(list), items.slice(start, end));
}

function chunk(size: number, list: unknown): unknown[] {
  if (size <= 0) throw new Fault('`chunk` needs a size of at least 1');
  const items = itemsOf(list);
  const parts: unknown[] = [];
  for (let i = 0; i < items.length; i += size) parts.push(items.slice(i, i + size));
  return typedList('[][]interface {}', parts);
}
