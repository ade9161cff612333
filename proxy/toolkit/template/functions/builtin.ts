// The built-in functions of text/template. `and` and `or` are in evaluate.ts, because they do not evaluate all arguments.

import { lengthOf, sliceBytes, bytesOfText } from '../bytes.ts';
import { Fault, TypeFault } from '../errors.ts';
import { printed, sprintAll, sprintf, sprint } from '../formats/format.ts';
import { replaceEach, spendText } from '../limits.ts';
import {
  GoMap,
  GoObject,
  Int,
  JsonNumber,
  compareNumbers,
  compareTexts,
  integerOf,
  isNumber,
  isTrue,
  kindOf,
  memberOf,
  numberIn,
  sizeOf,
  stringOf,
  typeOf,
} from '../values.ts';
import { func, variadic, type Functions } from './define.ts';

export const builtinFunctions: Functions = {
  not: func(['any'], (value) => !isTrue(value)),
  len: func(['any'], (value) => BigInt(lengthOfValue(value))),
  index: variadic(['any'], 'any', (value, ...keys) => {
    if (value === null) throw new Fault('cannot index null or a missing value');
    return keys.reduce(itemOf, value);
  }),
  slice: variadic(['any'], 'any', sliceOf),
  print: variadic([], 'any', (...values) => sprintAll(values)),
  println: variadic([], 'any', (...values) => `${values.map(sprint).join(' ')}\n`),
  printf: variadic(['string'], 'any', (format, ...values) => sprintf(format, values)),
  html: variadic([], 'any', (...values) => escapeHtml(printArguments(values))),
  js: variadic([], 'any', (...values) => escapeJs(printArguments(values))),
  urlquery: variadic([], 'any', (...values) => escapeQuery(printArguments(values))),
  eq: variadic(['any'], 'any', (first, ...others) => {
    if (others.length === 0) throw new Fault('`eq` needs two values');
    return others.some((other) => isEqual(first, other));
  }),
  ne: func(['any', 'any'], (a, b) => !isEqual(a, b)),
  lt: func(['any', 'any'], (a, b) => orderOf(a, b) < 0),
  le: func(['any', 'any'], (a, b) => orderOf(a, b) <= 0),
  gt: func(['any', 'any'], (a, b) => !(orderOf(a, b) <= 0)),
  ge: func(['any', 'any'], (a, b) => !(orderOf(a, b) < 0)),
};

function lengthOfValue(value: unknown): number {
  const text = stringOf(value);
  if (text !== null) return lengthOf(text);
  if (typeof value === 'object' && value !== null && !(value instanceof Int) && !(value instanceof GoObject)) {
    return sizeOf(value);
  }
  throw new TypeFault(`a value of type ${typeOf(value)} has no length`);
}

function position(key: unknown, length: number): number {
  const index = integerOf(key);
  if (index === null)
    throw new TypeFault(`lists and strings need an integer as index, not a value of type ${typeOf(key)}`);
  if (index < 0n || index > BigInt(length)) throw new Fault(`index ${index} is out of range; the length is ${length}`);
  return Number(index);
}

function itemOf(item: unknown, key: unknown): unknown {
  const text = stringOf(item);
  if (text !== null) return byteAt(bytesOfText(text), key);
  if (item instanceof Uint8Array) return byteAt(item, key);
  if (Array.isArray(item)) {
    const index = position(key, item.length);
    if (index === item.length) throw new Fault(`index ${index} is out of range; the length is ${item.length}`);
    return item[index] ?? null;
  }
  if (item !== null && kindOf(item) === 'map') {
    if (typeof key !== 'string') throw new TypeFault(`maps need a string as key, not a value of type ${typeOf(key)}`);
    return memberOf(item as object, key) ?? (item instanceof GoMap ? item.zero : null);
  }
  throw new TypeFault(`cannot index a value of type ${typeOf(item)}`);
}

function byteAt(bytes: Uint8Array, key: unknown): Int {
  const byte = bytes[position(key, bytes.length)];
  if (byte === undefined) throw new Fault(`index ${bytes.length} is out of range; the length is ${bytes.length}`);
  return new Int('uint8', BigInt(byte));
}

function sliceOf(value: unknown, ...indexes: readonly unknown[]): unknown {
  if (indexes.length > 3) throw new Fault('`slice` takes at most three indexes');
  const text = stringOf(value);
  const isList = Array.isArray(value) || value instanceof Uint8Array;
  if (text === null && !isList) throw new TypeFault(`cannot slice a value of type ${typeOf(value)}`);
  if (text !== null && indexes.length === 3) throw new Fault('`slice` of a string takes at most two indexes');
  const length = text === null ? (value as unknown[]).length : lengthOf(text);
  const [start = 0, end = length, max = length] = indexes.map((index) => position(index, length));
  if (start > end || end > max) throw new Fault('the indexes of `slice` must not decrease');
  return text === null ? (value as unknown[]).slice(start, end) : sliceBytes(text, start, end);
}

type Basic = 'bool' | 'int' | 'float' | 'string' | null;

function basicOf(value: unknown): Basic {
  if (typeof value === 'bigint' || value instanceof Int) return 'int';
  if (typeof value === 'string' || value instanceof JsonNumber) return 'string';
  return typeof value === 'number' ? 'float' : typeof value === 'boolean' ? 'bool' : null;
}

function incomparable(a: unknown, b: unknown): Fault {
  return new TypeFault(`cannot compare values of type ${typeOf(a)} and ${typeOf(b)}`);
}

function isEqual(a: unknown, b: unknown): boolean {
  const order = compareNumbers(a, b);
  if (order !== null) return order === 0;
  const kind = basicOf(a);
  if (kind !== basicOf(b)) {
    if (a === null || b === null) return false;
    throw incomparable(a, b);
  }
  if (kind === 'string') return stringOf(a) === stringOf(b);
  if (kind !== null || a === null || b === null) return a === b;
  if (kindOf(a) !== kindOf(b) || kindOf(b) === 'map' || kindOf(b) === 'slice') throw incomparable(a, b);
  return a === b;
}

/** Also matches `1,000.50` and `1.000,50`. As texts, both would be less than `900`. */
const amount = /^\s*[-+]?\d[\d.,]*\s*$/;

/** Negative if `a` comes first, and NaN if one is NaN. Texts that both spell a number are ordered by value. */
function orderOf(a: unknown, b: unknown): number {
  const order = compareNumbers(numberIn(a), numberIn(b));
  if (order !== null) return order;
  if (typeof a === 'string' && typeof b === 'string') {
    if (amount.test(a) && amount.test(b) && (a + b).includes(','))
      throw new TypeFault('cannot order a number with a comma, which may separate thousands or decimals');
    return compareTexts(a, b);
  }
  if ([a, b].some(isNumber) && [a, b].some((value) => typeof value === 'string'))
    throw new TypeFault('cannot order a number against text that is not a number');
  throw incomparable(a, b);
}

function printArguments(values: readonly unknown[]): string {
  const text =
    values.length === 1 && typeof values[0] === 'string'
      ? values[0]
      : sprintAll(values.map((value) => (value === null ? printed(value) : value)));
  spendText(text.length * 6);
  return text;
}

const htmlEscapes: Readonly<Record<string, string>> = {
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '\0': '\ufffd',
};

function escapeHtml(text: string): string {
  // oxlint-disable-next-line no-control-regex -- HTML has no zero byte
  return replaceEach(text, /["'&<>\0]/g, (c) => htmlEscapes[c] ?? c);
}

function escapeJs(text: string): string {
  // oxlint-disable-next-line no-control-regex -- they are escaped
  return replaceEach(text, /[\\'"<>&=\0-\x1f]|[^\0-\x7f]/gu, (c) => {
    if (c === '\\' || c === "'" || c === '"') return `\\${c}`;
    if (/[\p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(c) && c > '\x7f') return c;
    const code = c.codePointAt(0) ?? 0;
    return `\\u${(code >= 0xdc80 && code <= 0xdcff ? 0xfffd : code).toString(16).toUpperCase().padStart(4, '0')}`;
  });
}

/** Go's url.QueryEscape. */
export function escapeQuery(text: string): string {
  if (/^[\w.~-]*$/.test(text)) return text;
  return percentEncoded(text, /[\w.~-]/, '+');
}

const hexDigits = '0123456789ABCDEF';

/** `kept` matches the characters that need no escape. */
export function percentEncoded(text: string, kept: RegExp, space: '+' | '%20'): string {
  const bytes = bytesOfText(text);
  const encoded = Buffer.allocUnsafe(3 * bytes.length);
  const isKept: boolean[] = [];
  let length = 0;
  for (const byte of bytes) {
    if (byte === 0x20 && space === '+') encoded[length++] = 0x2b;
    else if ((isKept[byte] ??= kept.test(String.fromCharCode(byte)))) encoded[length++] = byte;
    else {
      encoded[length++] = 0x25;
      encoded[length++] = hexDigits.charCodeAt(byte >> 4);
      encoded[length++] = hexDigits.charCodeAt(byte & 0xf);
    }
  }
  return encoded.toString('latin1', 0, length);
}
