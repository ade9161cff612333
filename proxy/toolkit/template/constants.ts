// Constants in templates, read as Go's strconv does.

import { parseDecimal } from '#proxy/common/primitives/decimal.ts';
import { Fault } from './errors.ts';
import { textOfBytes } from './bytes.ts';
import type { NumberConstant } from './tree.ts';
import { JsonNumber } from './values.ts';

/** Content of a string in double quotes or backquotes. */
export function unquote(quoted: string): string {
  const inner = quoted.slice(1, -1);
  if (quoted.startsWith('`')) return inner.replaceAll('\r', '');
  return inner.includes('\\') ? unescape(inner, '"') : inner;
}

const simple: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
};

/** `\x` and octal escapes are bytes: it may take several of them to form a character. */
function unescape(text: string, quote: string): string {
  const parts: Buffer[] = [];
  const form = /\\(?:x([\da-fA-F]{2})|([0-7]{3})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([^]))|[^\\]+/gu;
  for (const [whole, hex, octal, short, long, other] of text.matchAll(form)) {
    const byte = hex === undefined ? Number.parseInt(octal ?? '', 8) : Number.parseInt(hex, 16);
    if (!Number.isNaN(byte)) {
      if (byte > 0xff) throw new Fault(`\`${whole}\` does not fit into a byte`);
      parts.push(Buffer.of(byte));
      continue;
    }
    parts.push(Buffer.from(characterOf(whole, short ?? long, other, quote)));
  }
  return textOfBytes(Buffer.concat(parts));
}

function characterOf(whole: string, code: string | undefined, other: string | undefined, quote: string): string {
  if (code !== undefined) {
    const point = Number.parseInt(code, 16);
    if (point > 0x10ffff || (point >= 0xd800 && point < 0xe000))
      throw new Fault(`\`${whole}\` is not a valid character`);
    return String.fromCodePoint(point);
  }
  if (other === undefined) return whole;
  const character = other === quote ? quote : simple[other];
  if (character === undefined) throw new Fault(`\`${whole}\` is not a valid escape; write \`\\\\\` for a backslash`);
  return character;
}

const minInt = -(2n ** 63n);
const maxInt = 2n ** 63n - 1n;

/** `allowsLong` accepts a decimal integer of more than 64 bits, which Go refuses. */
export function numberConstant(text: string, at: number, allowsLong = false): NumberConstant {
  const int = readInt(text);
  if (int !== null) {
    if (int >= minInt && int <= maxInt) return { kind: 'number', text, int, float: Number(int), ideal: int, at };
    if (!allowsLong || parseDecimal(text) === null) throw new Fault(`\`${text}\` does not fit into 64 bits`);
    return { kind: 'number', text, int: null, float: Number(int), ideal: new JsonNumber(text), at };
  }
  const float = /[.eEpP]/.test(text) ? readFloat(text) : null;
  if (float === null) throw new Fault(`\`${text}\` is not a number`);
  const whole = Number.isInteger(float) && Math.abs(float) < 2 ** 63 ? BigInt(float) : null;
  return { kind: 'number', text, int: whole, float, ideal: float, at };
}

/** A character in single quotes stands for its code point. */
export function characterConstant(text: string, at: number): NumberConstant {
  const inner = text.slice(1, -1);
  const character = inner.startsWith('\\') ? unescape(inner, "'") : inner;
  const code = character.codePointAt(0) ?? 0;
  if (character !== String.fromCodePoint(code))
    throw new Fault(`${text} is not a single character; strings need \`"\``);
  const byte = code >= 0xdc80 && code <= 0xdcff ? code - 0xdc00 : code;
  return { kind: 'number', text, int: BigInt(byte), float: byte, ideal: BigInt(byte), at };
}

/** Like strconv.ParseInt with base 0; null if `text` is not an integer. */
export function readInt(text: string): bigint | null {
  const [, sign, digits] = /^([-+]?)(.*)$/s.exec(text) ?? [];
  if (digits === undefined || !hasGoodUnderscores(digits)) return null;
  const plain = digits.replaceAll('_', '');
  const [form, prefix] = /^0[xX]/.test(plain)
    ? [/^0[xX][\da-fA-F]+$/, '']
    : /^0[bB]/.test(plain)
      ? [/^0[bB][01]+$/, '']
      : /^0[oO]/.test(plain)
        ? [/^0[oO][0-7]+$/, '']
        : /^0\d/.test(plain)
          ? [/^0[0-7]+$/, '0o']
          : [/^\d+$/, ''];
  if (!form.test(plain)) return null;
  const value = BigInt(prefix + plain);
  return sign === '-' ? -value : value;
}

/** Like `1_000`: single underscores, between digits or after the prefix. */
function hasGoodUnderscores(digits: string): boolean {
  return !digits.includes('_') || /^(?:0[xXbBoO])?(?:_?[\da-fA-F])+$/.test(digits);
}

/** Like strconv.ParseFloat; null if `text` is not a number. Also reads infinities and hexadecimal numbers. */
export function readFloat(text: string): number | null {
  const special = /^([-+]?)(inf|infinity|nan)$/i.exec(text);
  if (special !== null) {
    if ((special[2] ?? '').toLowerCase() === 'nan') return special[1] === '' ? Number.NaN : null;
    return special[1] === '-' ? -Infinity : Infinity;
  }
  const hex = /^([-+]?)0[xX]([\da-fA-F]*)\.?([\da-fA-F]*)[pP]([-+]?\d+)$/.exec(text);
  if (hex !== null) {
    const [, sign, whole = '', fraction = '', exponent] = hex;
    if (whole + fraction === '') return null;
    const value = Number(BigInt(`0x${whole}${fraction}`)) * 2 ** (Number(exponent) - 4 * fraction.length);
    return sign === '-' ? -value : value;
  }
  const plain = text.replace(/(\d)_(?=\d)/g, '$1');
  if (!/^[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?$/.test(plain)) return null;
  const value = Number(plain);
  return Number.isFinite(value) ? value : null;
}
