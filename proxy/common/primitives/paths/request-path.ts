// Splits request targets and escapes text for their parts. See path-readings.ts for how paths are compared.

import { decodeEscapes, decodeStrict, escapeAt } from './decoded-path.ts';

export function rawPathOf(target: string): string {
  const question = target.indexOf('?');
  return question === -1 ? target : target.slice(0, question);
}

/** Query part with its `?`, or ``. */
export function rawQueryOf(target: string): string {
  const question = target.indexOf('?');
  return question === -1 ? '' : target.slice(question);
}

/** Path and query of an absolute URL, exactly as written. `URL` would resolve dot segments and backslashes. */
export function targetOfUrl(url: string): string {
  const [, rest = ''] = /^[^:]*:[/\\]*[^/\\?#]*([^#]*)/.exec(url.trim()) ?? [];
  const target = escapeAllBut(rest, (c) => c > 0x20 && c < 0x7f);
  return target.startsWith('/') ? target : `/${target}`;
}

/**
 * Percent-encodes what RFC 3986 3.3 does not allow in a path. The result is printable ASCII without spaces, `?` and
 * `#`: it can neither end the request line nor begin a query. It always begins with `/`, because it follows an
 * authority.
 */
export function escapePath(path: string): string {
  const escaped = escapeInPath(path);
  return escaped.startsWith('/') ? escaped : `/${escaped}`;
}

/** Like escapePath(), for part of a path. */
export function escapeInPath(text: string): string {
  return escapeAllBut(text, isPathChar);
}

/** Percent-encodes what is invalid in a URL and keeps reserved characters. The result is printable ASCII. */
export function escapeUrl(url: string): string {
  return escapeAllBut(url, isUrlChar);
}

/** The rest of `rawPath` after its first `bytes` decoded bytes, still raw. */
export function rawRest(rawPath: string, bytes: number): string {
  let i = 0;
  for (let n = 0; n < bytes && i < rawPath.length; n++) i += escapeAt(rawPath, i) >= 0 ? 3 : 1;
  return rawPath.slice(i);
}

/** First value of a query parameter, like Go's url.Query().Get: decoded, `` if missing or malformed. */
export function queryValue(target: string, key: string): string {
  return findQuery(target, key) ?? '';
}

export function hasQuery(target: string, key: string): boolean {
  return findQuery(target, key) !== null;
}

function findQuery(target: string, key: string): string | null {
  let from = target.indexOf('?') + 1;
  if (from === 0) return null;
  while (from <= target.length) {
    let end = target.indexOf('&', from);
    if (end === -1) end = target.length;
    let equals = target.indexOf('=', from);
    if (equals === -1 || equals > end) equals = end;
    if (end > from && isKey(target, from, equals, key)) {
      const value = equals === end ? '' : decodeQuery(target.slice(equals + 1, end));
      if (value !== null && !hasSemicolon(target, from, end)) return value;
    }
    from = end + 1;
  }
  return null;
}

/** Decodes header bytes (one character per byte) as UTF-8. Returns them unchanged if they are not valid UTF-8. */
export function headerText(value: string): string {
  for (let i = 0; i < value.length; i++) {
    if (value.charCodeAt(i) > 0x7f) return utf8OrBytes(value);
  }
  return value;
}

/** Text as header bytes. Control characters become spaces: a variable can never end a field or begin a new one. */
export function headerBytes(text: string): string {
  let clean = true;
  let ascii = true;
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c < 0x20 || c === 0x7f) clean = false;
    else if (c > 0x7f) ascii = false;
  }
  const bytes = ascii ? text : Buffer.from(text, 'utf8').toString('latin1');
  return clean ? bytes : bytes.replace(controlCharacters, ' ');
}

const percent = 0x25;
const plus = 0x2b;
// oxlint-disable-next-line no-control-regex -- these are what it is for; only reached with such characters
const controlCharacters = /[\0-\x1f\x7f]/g;

function escapeAllBut(text: string, isSafe: (c: number) => boolean): string {
  for (let i = 0; i < text.length; i++) {
    if (!isSafe(text.charCodeAt(i))) return escapeBytes(text, isSafe);
  }
  return text;
}

function escapeBytes(text: string, isSafe: (c: number) => boolean): string {
  let out = '';
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (isSafe(c)) {
      out += text[i];
    } else if (c >= 0xdc00 && c <= 0xdcff) {
      out += hex(c - 0xdc00);
    } else {
      const character = String.fromCodePoint(text.codePointAt(i) as number);
      i += character.length - 1;
      for (const byte of Buffer.from(character, 'utf8')) out += hex(byte);
    }
  }
  return out;
}

function hex(byte: number): string {
  return byte < 16 ? `%0${byte.toString(16).toUpperCase()}` : `%${byte.toString(16).toUpperCase()}`;
}

/** unreserved / sub-delims / `:` / `@` / `/` (RFC 3986 3.3). */
function isPathChar(c: number): boolean {
  if (c >= 0x61 && c <= 0x7a) return true;
  if (c >= 0x26 && c <= 0x3b) return true; // & ' ( ) * + , - . / 0-9 : ;
  if (c >= 0x40 && c <= 0x5a) return true; // @ A-Z
  return c === 0x21 || c === 0x24 || c === 0x3d || c === 0x5f || c === 0x7e; // ! $ = _ ~
}

/** Path characters, plus `%`, `?`, `#`, `[` and `]`. */
function isUrlChar(c: number): boolean {
  return isPathChar(c) || c === 0x25 || c === 0x3f || c === 0x23 || c === 0x5b || c === 0x5d;
}

function isKey(target: string, from: number, to: number, key: string): boolean {
  for (let i = from; i < to; i++) {
    const c = target.charCodeAt(i);
    if (c === percent || c === plus || c > 0x7f) return decodeQuery(target.slice(from, to)) === key;
  }
  return to - from === key.length && target.startsWith(key, from);
}

function hasSemicolon(target: string, from: number, to: number): boolean {
  const i = target.indexOf(';', from);
  return i !== -1 && i < to;
}

/** null when an escape is malformed: Go leaves such a pair out. */
function decodeQuery(raw: string): string | null {
  let plain = true;
  for (let i = 0; i < raw.length; i++) {
    const c = raw.charCodeAt(i);
    if (c === percent && escapeAt(raw, i) < 0) return null;
    if (c === percent || c === plus || c > 0x7f) plain = false;
  }
  return plain ? raw : decodeEscapes(raw.replaceAll('+', ' '));
}

function utf8OrBytes(value: string): string {
  return decodeStrict(Buffer.from(value, 'latin1')) ?? value;
}
