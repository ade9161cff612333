// Values of Rego, as host functions get and return them. Numbers keep their digits. Strings are bytes, as in Go: those that
// are not UTF-8 are kept as lone surrogates (proxy/toolkit/template/bytes.ts).

import { bytesOfText, textOfBytes } from '#proxy/toolkit/template/bytes.ts';
import { compareTexts, JsonNumber } from '#proxy/toolkit/template/values.ts';

/** Sets and objects that parseValue() returns are in Rego's order. */
export type Value = null | boolean | JsonNumber | string | Value[] | Map<Value, Value> | Set<Value>;

/** The result might differ from OPA's. The evaluation fails, because returning undefined would skip a rule. */
export class Unsupported extends Error {}

const token = /[\s,:]*("[^"\\]*(?:\\.[^"\\]*)*"|set\(\)|[[\]{}]|[\w.+-]+)\s*/y;

/** Reads what `opa_value_dump` writes: JSON with sets and with keys of any type. The text must be valid. */
export function parseValue(text: string): Value {
  token.lastIndex = 0;
  return read(text) ?? null;
}

/** Undefined at the end of a collection. */
function read(text: string): Value | undefined {
  const word = token.exec(text)?.[1];
  if (word === undefined) throw new Error('the policy has written an invalid value');
  if (word === ']' || word === '}') return undefined;
  if (word === 'set()') return new Set();
  if (/^[-+.\d]/.test(word)) return new JsonNumber(word);
  if (word !== '[' && word !== '{') return JSON.parse(word) as string | boolean | null;
  const items: Value[] = [];
  let isSet = false;
  for (let item = read(text); item !== undefined; item = read(text)) {
    if (items.push(item) === 1) isSet = text[token.lastIndex] !== ':';
  }
  if (word === '[') return items;
  if (isSet) return new Set(items.sort(compare));
  const entries = items.flatMap((key, i) => (i % 2 === 0 ? [[key, items[i + 1] ?? null] as const] : []));
  return new Map(entries.sort(([a], [b]) => compare(a, b)));
}

function compare(a: Value, b: Value): number {
  if (rankOf(a) !== rankOf(b)) return rankOf(a) - rankOf(b);
  if (typeof a === 'string' && typeof b === 'string') {
    return a.isWellFormed() && b.isWellFormed() ? compareTexts(a, b) : bytesOfText(a).compare(bytesOfText(b));
  }
  if (a instanceof JsonNumber && b instanceof JsonNumber) {
    if (isInteger(a) && isInteger(b)) return Number(BigInt(a.text) - BigInt(b.text));
    return Number(a.text) - Number(b.text);
  }
  if (typeof a === 'boolean') return Number(a) - Number(b);
  const [left, right] = [membersOf(a), membersOf(b)];
  for (let i = 0; i < left.length && i < right.length; i++) {
    const order = compare(left[i] ?? null, right[i] ?? null);
    if (order !== 0) return order;
  }
  return left.length - right.length;
}

function rankOf(value: Value): number {
  if (value === null) return 0;
  if (typeof value !== 'object') return typeof value === 'boolean' ? 1 : 3;
  return value instanceof JsonNumber ? 2 : Array.isArray(value) ? 4 : value instanceof Map ? 5 : 6;
}

function membersOf(value: Value): Value[] {
  if (value instanceof Map) return [...value].flat();
  return Array.isArray(value) ? value : value instanceof Set ? [...value] : [];
}

/** Longer integers are left to floating point, because the time to convert them is not linear. */
export function isInteger({ text }: JsonNumber): boolean {
  return /^-?\d{1,1000}$/.test(text);
}

export function printValue(value: Value, quote: (text: string) => string): string {
  if (typeof value === 'string') return quote(value);
  if (value === null || typeof value === 'boolean') return String(value);
  if (value instanceof JsonNumber) return value.text;
  const print = (member: Value): string => printValue(member, quote);
  if (Array.isArray(value)) return `[${value.map(print).join(', ')}]`;
  if (value instanceof Set) return value.size === 0 ? 'set()' : `{${[...value].map(print).join(', ')}}`;
  return `{${[...value].map(([key, member]) => `${print(key)}: ${print(member)}`).join(', ')}}`;
}

/** Like Go's JSON decoder, through which OPA gets its input: each byte that is not UTF-8 becomes U+FFFD. */
export function validText(bytes: Buffer): string {
  return textOfBytes(bytes).toWellFormed();
}
