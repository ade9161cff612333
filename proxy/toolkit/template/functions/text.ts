// Sprig functions for strings. Positions and lengths are in bytes, as in Go.

import { lengthOf, sliceBytes, textOfBytes } from '../bytes.ts';
import { Fault } from '../errors.ts';
import { sprint } from '../formats/format.ts';
import { maxText, replaceEach, spendCharacters, spendText } from '../limits.ts';
import { quote } from '../formats/quote.ts';
import { GoMap, compareTexts, stringOf, typedList } from '../values.ts';
import { func, variadic, type Functions } from './define.ts';

export const textFunctions: Functions = {
  hello: func([], () => 'Hello!'),
  trim: func(['string'], (text) => trimBy(text, isSpace)),
  trimAll: func(['string', 'string'], trimCharacters),
  trimall: func(['string', 'string'], trimCharacters),
  trimPrefix: func(['string', 'string'], (prefix, text) =>
    text.startsWith(prefix) ? text.slice(prefix.length) : text,
  ),
  trimSuffix: func(['string', 'string'], (suffix, text) => {
    return text.endsWith(suffix) ? text.slice(0, text.length - suffix.length) : text;
  }),
  upper: func(['string'], upper),
  lower: func(['string'], lower),
  title: func(['string'], (text) => replaceEach(text, /(?<![\p{L}\p{Nd}_])[\p{L}\p{Nd}]/gu, upper)),
  trunc: func(['int', 'string'], truncate),
  substr: func(['int', 'int', 'string'], substring),
  repeat: func(['int', 'string'], (count, text) => {
    if (count < 0) throw new Fault('`repeat` needs a count of at least 0');
    return repeated(text, count);
  }),
  contains: func(['string', 'string'], (part, text) => text.includes(part)),
  hasPrefix: func(['string', 'string'], (prefix, text) => text.startsWith(prefix)),
  hasSuffix: func(['string', 'string'], (suffix, text) => text.endsWith(suffix)),
  quote: variadic([], 'any', (...values) => {
    return present(values)
      .map((value) => quote(toText(value)))
      .join(' ');
  }),
  squote: variadic([], 'any', (...values) => {
    return present(values)
      .map((value) => `'${sprint(value)}'`)
      .join(' ');
  }),
  cat: variadic([], 'any', (...values) => present(values).map(sprint).join(' ')),
  indent: func(['int', 'string'], indent),
  nindent: func(['int', 'string'], (spaces, text) => `\n${indent(spaces, text)}`),
  replace: func(['string', 'string', 'string'], replaceAll),
  plural: func(['string', 'string', 'int'], (one, many, count) => (count === 1 ? one : many)),
  toString: func(['any'], toText),
  toStrings: func(['any'], toTexts),
  join: func(['string', 'any'], (separator, list) => joined(toTexts(list), separator)),
  sortAlpha: func(['any'], (list) => {
    return typedList('[]string', list === null ? ['<nil>'] : toTexts(list).toSorted(compareTexts));
  }),
  splitList: func(['string', 'string'], (separator, text) => split(text, separator, -1)),
  split: func(['string', 'string'], (separator, text) => numbered(split(text, separator, -1))),
  splitn: func(['string', 'int', 'string'], (separator, count, text) => numbered(split(text, separator, count))),
};

/** Converts any value to a string, like sprig. */
export function toText(value: unknown): string {
  if (value instanceof Uint8Array) return textOfBytes(value);
  return stringOf(value) ?? sprint(value);
}

/** Converts a list to strings and drops nulls; other values become a list of one. */
function toTexts(value: unknown): string[] {
  if (value === null) return typedList('[]string', []);
  const values = Array.isArray(value) ? present(value) : value instanceof Uint8Array ? bytesAsList(value) : [value];
  return typedList('[]string', values.map(toText));
}

function bytesAsList(bytes: Uint8Array): bigint[] {
  spendCharacters(bytes.length);
  return Array.from(bytes, BigInt);
}

function present(values: readonly unknown[]): unknown[] {
  return values.filter((value) => value !== null && value !== undefined);
}

function joined(texts: readonly string[], separator: string): string {
  spendText(texts.reduce((sum, text) => sum + text.length, separator.length * texts.length));
  return texts.join(separator);
}

function isSpace(character: string): boolean {
  return /[\t-\r \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]/.test(character);
}

function trimCharacters(characters: string, text: string): string {
  const all = new Set(characters);
  return trimBy(text, (character) => all.has(character));
}

function trimBy(text: string, goes: (character: string) => boolean): string {
  let start = 0;
  let end = text.length;
  while (start < end) {
    const character = String.fromCodePoint(text.codePointAt(start) as number);
    if (!goes(character)) break;
    spendCharacters(1);
    start += character.length;
  }
  while (end > start) {
    const last = text.charCodeAt(end - 1);
    const isPair = last >= 0xdc00 && last <= 0xdfff && (text.codePointAt(end - 2) ?? 0) > 0xffff;
    const character = text.slice(isPair ? end - 2 : end - 1, end);
    if (!goes(character)) break;
    spendCharacters(1);
    end -= character.length;
  }
  return text.slice(start, end);
}

// oxlint-disable-next-line no-control-regex -- all of ASCII
const ascii = /^[\0-\x7f]*$/;

/** Maps single characters like Go, which does not turn `ß` into `SS`. */
function upper(text: string): string {
  return ascii.test(text) ? text.toUpperCase() : mapped(text, (character) => character.toUpperCase());
}

function lower(text: string): string {
  return ascii.test(text) ? text.toLowerCase() : mapped(text, (character) => character.toLowerCase());
}

function mapped(text: string, change: (character: string) => string): string {
  // Only `Σ` depends on its neighbours.
  const whole = change(text);
  if (whole.length === text.length && !text.includes('Σ')) return whole;
  spendCharacters(text.length);
  let result = '';
  for (const character of text) {
    const changed = change(character);
    result += Array.from(changed).length === 1 ? changed : character === 'İ' ? 'i' : character;
  }
  return result;
}

function truncate(length: number, text: string): string {
  const size = lengthOf(text);
  if (length < 0) return size + length > 0 ? sliceBytes(text, size + length, size) : text;
  return size > length ? sliceBytes(text, 0, length) : text;
}

function substring(start: number, end: number, text: string): string {
  const size = lengthOf(text);
  const [from, to] = start < 0 ? [0, end] : [start, end < 0 || end > size ? size : end];
  if (to < from || to > size) throw new Fault(`the range ${start} to ${end} is outside of a string of ${size} bytes`);
  return sliceBytes(text, from, to);
}

function repeated(text: string, count: number): string {
  spendText(text.length * count);
  return text.repeat(count);
}

function indent(spaces: number, text: string): string {
  const pad = repeated(' ', Math.max(spaces, 0));
  if (spaces < 0) throw new Fault('`indent` needs a width of at least 0');
  return pad + replaceAll('\n', `\n${pad}`, text);
}

/** An empty `part` matches before each character and at the end. */
function replaceAll(part: string, replacement: string, text: string): string {
  if (part === '') spendCharacters(text.length);
  const pieces = part === '' ? ['', ...Array.from(text), ''] : text.split(part);
  spendText(text.length);
  spendText(text.length + (pieces.length - 1) * replacement.length);
  return pieces.join(replacement);
}

/** Returns at most `limit` pieces; all if it is negative. */
function split(text: string, separator: string, limit: number): string[] {
  if (limit === 0) return typedList('[]string', []);
  // This many pieces exceed the limit below.
  const tooMany = maxText / 64 + 1;
  const pieces = separator === '' ? Array.from(text.slice(0, 2 * tooMany)) : text.split(separator, tooMany);
  spendText(text.length + 64 * pieces.length);
  if (limit > 0 && pieces.length > limit) {
    const rest = pieces.slice(limit - 1).join(separator);
    return typedList('[]string', [...pieces.slice(0, limit - 1), rest]);
  }
  return typedList('[]string', pieces);
}

/** `_0`, `_1`, … */
function numbered(pieces: readonly string[]): GoMap {
  return new GoMap('map[string]string', new Map(pieces.map((piece, index) => [`_${index}`, piece])), '');
}
