// Caches the field names that a thread has seen, so that the parser and the renderers of HTTP/1.1 examine each spelling
// once. Messages repeat the same few dozen names. The cached strings are interned, so V8 compares them by address, and
// they do not keep the text of a head in memory. Peers choose the names, so the cache is bounded. A name that is not
// cached still works, but is slower.

import { interned, TextCache } from '#proxy/common/primitives/text/text-cache.ts';
import type { FieldName } from '#proxy/protocols/exchange/headers.ts';

interface KnownName extends FieldName {
  readonly length: number;
  /** The bytes of the name in little-endian words, padded with zeros. */
  readonly words: Int32Array;
}

const maxNames = 1024;
const maxLength = 64;
const slotBits = 10;

const known = new TextCache(maxNames, encodeName);
/**
 * The parser's index of names, by a hash of a few of their bytes. A lookup in `known` would first have to create a
 * string and hash it.
 */
const slots: (KnownName | undefined)[] = Array.from({ length: 1 << slotBits }, () => undefined);

/** `text` need not be a valid name. */
export function fieldName(text: string): FieldName {
  return knownName(text) ?? describe(text);
}

/**
 * Returns the field name from `start` to `end` in a complete head, and keeps no reference to `bytes`. Reading up to
 * three bytes beyond the name is safe, because a colon and a line break follow every name.
 */
export function readFieldName(bytes: DataView, start: number, end: number): FieldName {
  const length = end - start;
  const mixed = bytes.getInt32(start, true) + Math.imul(bytes.getInt32(Math.max(start, end - 3), true), 31) + length;
  const slot = Math.imul(mixed, 0x9e3779b1) >>> (32 - slotBits);
  const candidate = slots[slot];
  if (candidate !== undefined && candidate.length === length && hasBytes(candidate, bytes, start)) return candidate;
  const spelling = Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString('latin1');
  const name = knownName(spelling);
  if (name === undefined) return describe(spelling);
  slots[slot] = name;
  return name;
}

function hasBytes({ length, words }: KnownName, bytes: DataView, start: number): boolean {
  const last = (length - 1) >> 2;
  for (let i = 0; i < last; i++) if (bytes.getInt32(start + 4 * i, true) !== words[i]) return false;
  // The shift drops the bytes that follow the name.
  return (bytes.getInt32(start + 4 * last, true) ^ (words[last] as number)) << (8 * (-length & 3)) === 0;
}

function knownName(text: string): KnownName | undefined {
  return text.length > maxLength ? undefined : known.get(text);
}

/** Latin-1 is enough for `words`, because only the parser uses them, and it accepts only ASCII names. */
function encodeName(text: string): KnownName {
  const { length } = text;
  const padded = Buffer.from(`${text}\0\0\0`, 'latin1');
  const words = Int32Array.from({ length: (length + 3) >> 2 }, (_, i) => padded.readInt32LE(4 * i));
  const { lower, lineStart } = describe(text);
  return { text, lower: interned(lower), lineStart: interned(lineStart), length, words };
}

function describe(text: string): FieldName {
  return { text, lower: text.toLowerCase(), lineStart: `\r\n${text}: ` };
}
