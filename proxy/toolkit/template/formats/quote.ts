// Quotes strings like Go's strconv.Quote.

import { replaceEach } from '../limits.ts';

const escapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
};

/** Everything except letters, marks, numbers, punctuation, symbols and the plain space. */
const unprintable = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu;
const plain = /^[ !#-[\]-~]*$/;

export function quote(text: string, asciiOnly = false): string {
  if (plain.test(text)) return `"${text}"`;
  return `"${escapeFor(text, '"', asciiOnly)}"`;
}

export function quoteCharacter(code: number, asciiOnly = false): string {
  const isCharacter = code >= 0 && code <= 0x10ffff && (code < 0xd800 || code >= 0xe000);
  return `'${escapeFor(isCharacter ? String.fromCodePoint(code) : '\ufffd', "'", asciiOnly)}'`;
}

function escapeFor(text: string, mark: string, asciiOnly: boolean): string {
  const escaped = replaceEach(text, /["'\\]/g, (c) => (c === '\\' ? '\\\\' : c === mark ? `\\${c}` : c));
  const safe = replaceEach(escaped, unprintable, escapeCharacter);
  // oxlint-disable-next-line no-control-regex -- all that is not ASCII
  return asciiOnly ? replaceEach(safe, /[^\0-\x7f]/gu, escapeCharacter) : safe;
}

function escapeCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  if (escapes[character] !== undefined) return escapes[character];
  if (code < 0x20 || code === 0x7f) return `\\x${hex(code, 2)}`;
  if (code >= 0xdc80 && code <= 0xdcff) return `\\x${hex(code - 0xdc00, 2)}`;
  return code < 0x10000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`;
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}

export function canBackquote(text: string): boolean {
  // oxlint-disable-next-line no-control-regex -- they are what must not be there
  return text.isWellFormed() && !/[`\0-\x08\x0a-\x1f\x7f\ufeff]/.test(text);
}
