// Functions for encodings, hashes and paths, from sprig and Easegress.

import { createHash } from 'node:crypto';
import path from 'node:path/posix';
import { bytesOfText, textOfBytes } from '../bytes.ts';
import { Fault } from '../errors.ts';
import { jsonString } from '../formats/json.ts';
import { spendCharacters } from '../limits.ts';
import { escapeQuery } from './builtin.ts';
import { func, type Functions } from './define.ts';

export const encodingFunctions: Functions = {
  b64enc: func(['string'], (text) => bytesOfText(text).toString('base64')),
  b64dec: func(['string'], decodeBase64),
  b32enc: func(['string'], encodeBase32),
  b32dec: func(['string'], decodeBase32),
  sha1sum: func(['string'], (text) => createHash('sha1').update(bytesOfText(text)).digest('hex')),
  sha256sum: func(['string'], (text) => createHash('sha256').update(bytesOfText(text)).digest('hex')),
  adler32sum: func(['string'], adler32),

  jsonEscape: func(['string'], (text) => jsonString(text, true).slice(1, -1)),
  urlQueryEscape: func(['string'], escapeQuery),
  urlQueryUnescape: func(['string'], unescapeQuery),

  ...paths('base', (text) => (text === '' ? '.' : path.basename(text) || '/')),
  ...paths('dir', (text) => cleaned(text.slice(0, text.lastIndexOf('/') + 1))),
  ...paths('clean', cleaned),
  ...paths('ext', (text) => /\.[^./]*$/.exec(text)?.[0] ?? ''),
  ...paths('isAbs', (text) => text.startsWith('/')),
};

/** Defines a function for URL paths and its twin for file paths, which works the same way on Linux. */
function paths(name: string, change: (text: string) => string | boolean): Functions {
  const definition = func(['string'], change);
  return { [name]: definition, [`os${name[0]?.toUpperCase()}${name.slice(1)}`]: definition };
}

function cleaned(text: string): string {
  const normal = path.normalize(text);
  return normal.length > 1 && normal.endsWith('/') ? normal.slice(0, -1) : normal;
}

/** Like sprig, returns the error message as the result. */
function decodeBase64(text: string): string {
  const plain = text.replace(/[\r\n]/g, '');
  if (plain.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(plain)) return textOfBytes(Buffer.from(plain, 'base64'));
  return `illegal base64 data at input byte ${wrongByte64(plain)}`;
}

const base32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

function encodeBase32(text: string): string {
  spendCharacters(text.length);
  let encoded = '';
  let bits = 0;
  let value = 0;
  for (const byte of bytesOfText(text)) {
    value = ((value & 0x1f) << 8) | byte;
    for (bits += 8; bits >= 5; bits -= 5) encoded += base32[(value >> (bits - 5)) & 0x1f];
  }
  if (bits > 0) encoded += base32[(value << (5 - bits)) & 0x1f];
  return encoded.padEnd(Math.ceil(encoded.length / 8) * 8, '=');
}

function decodeBase32(text: string): string {
  const plain = text.replace(/[\r\n]/g, '');
  if (plain.length % 8 !== 0 || !/^[A-Z2-7]*(?:={0,1}|={3,4}|={6})$/.test(plain)) {
    return `illegal base32 data at input byte ${wrongByte32(plain)}`;
  }
  spendCharacters(plain.length);
  const bytes: number[] = [];
  let bits = 0;
  let value = 0;
  for (const character of plain.replace(/=+$/, '')) {
    value = ((value & 0xff) << 5) | base32.indexOf(character);
    bits += 5;
    if (bits < 8) continue;
    bits -= 8;
    bytes.push((value >> bits) & 0xff);
  }
  return textOfBytes(Buffer.from(bytes));
}

function wrongByte64(text: string): number {
  const good = /^[A-Za-z0-9+/]*/.exec(text)?.[0].length ?? 0;
  const inGroup = good % 4;
  if (good === text.length) return good - inGroup;
  if (text[good] !== '=' || inGroup < 2) return good;
  if (inGroup === 3) return good + 1;
  return text[good + 1] === '=' ? good + 2 : good + 1 === text.length ? text.length : good;
}

function wrongByte32(text: string): number {
  const good = /^[A-Z2-7]*/.exec(text)?.[0].length ?? 0;
  const inGroup = good % 8;
  if (good === text.length) return good - inGroup;
  const padding = text.slice(good + 1);
  if (text[good] !== '=' || inGroup < 2 || padding.length >= 8) return good;
  if (padding.length + inGroup < 7) return text.length;
  return good + Math.max(0, padding.search(/[^=]/));
}

function adler32(text: string): string {
  let a = 1;
  let b = 0;
  for (const byte of bytesOfText(text)) {
    a = (a + byte) % 65521;
    b = (b + a) % 65521;
  }
  return String(b * 65536 + a);
}

/** Go's url.QueryUnescape. */
export function unescapeQuery(text: string): string {
  const wrong = /%(?![\da-fA-F]{2})/.exec(text);
  if (wrong !== null)
    throw new Fault(`${JSON.stringify(text.slice(wrong.index, wrong.index + 3))} is not a valid URL escape`);
  if (!/[%+]/.test(text)) return text;
  const bytes = bytesOfText(text.replaceAll('+', ' '));
  if (!text.includes('%')) return textOfBytes(bytes);
  let length = 0;
  for (let i = 0; i < bytes.length; i++) {
    const isEscape = bytes[i] === 0x25;
    bytes[length++] = isEscape ? Number.parseInt(bytes.toString('latin1', i + 1, i + 3), 16) : (bytes[i] as number);
    if (isEscape) i += 2;
  }
  return textOfBytes(bytes.subarray(0, length));
}
