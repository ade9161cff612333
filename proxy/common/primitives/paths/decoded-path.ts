// The path of a request target, percent-decoded exactly once, so that `/%61dmin` matches what `/admin` matches. Decisions also
// need its other readings (path-readings.ts).

import { isUtf8 } from 'node:buffer';

/**
 * An invalid escape (`%zz`) is kept and all others are decoded, so a broken escape at the end cannot hide the rest of a
 * path from a rule. Bytes that are not UTF-8 become lone surrogates U+DC80 to U+DCFF, so escaping the path again loses
 * nothing.
 */
export function decodedPathOf(target: string): string {
  const question = target.indexOf('?');
  const end = question === -1 ? target.length : question;
  for (let i = 0; i < end; i++) {
    const c = target.charCodeAt(i);
    if (c === percent || c > 0x7f) return decodeEscapes(target.slice(0, end));
  }
  return end === target.length ? target : target.slice(0, end);
}

/** `raw` with its escapes decoded, as UTF-8. */
export function decodeEscapes(raw: string): string {
  const bytes = Buffer.allocUnsafe(raw.length);
  let length = 0;
  for (let i = 0; i < raw.length; i++) {
    const escape = escapeAt(raw, i);
    if (escape >= 0) i += 2;
    bytes[length++] = escape >= 0 ? escape : raw.charCodeAt(i);
  }
  const text = bytes.toString('utf8', 0, length);
  return text.includes('\ufffd') ? decodeLossless(bytes.subarray(0, length)) : text;
}

/** Decodes text from the configuration. Unlike a request's bytes, it may have any Unicode character beside its escapes. */
export function decodeConfigured(text: string): string {
  return decodeEscapes(text.toWellFormed().replace(/[^ -~]+/g, encodeURIComponent));
}

/** Value of the escape at `i`, or -1. */
export function escapeAt(text: string, i: number): number {
  if (text.charCodeAt(i) !== percent) return -1;
  const high = hexDigit(text.charCodeAt(i + 1));
  const low = hexDigit(text.charCodeAt(i + 2));
  return high < 0 || low < 0 ? -1 : high * 16 + low;
}

const percent = 0x25;

export function hexDigit(c: number): number {
  if (c >= 0x30 && c <= 0x39) return c - 0x30;
  const lower = c | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}

function decodeLossless(bytes: Buffer): string {
  let text = '';
  let valid = 0;
  let i = 0;
  while (i < bytes.length) {
    const lead = bytes[i] as number;
    const size = characterSize(lead);
    if (size === 1 || (size > 1 && ((bytes[i + 1] ?? 0) & 0xc0) === 0x80 && isUtf8(bytes.subarray(i, i + size)))) {
      i += size;
      continue;
    }
    text += (valid === i ? '' : bytes.toString('utf8', valid, i)) + String.fromCharCode(0xdc00 + lead);
    valid = ++i;
  }
  return text + bytes.toString('utf8', valid);
}

function characterSize(lead: number): number {
  if (lead < 0x80) return 1;
  if (lead < 0xc2) return 0;
  if (lead < 0xe0) return 2;
  if (lead < 0xf0) return 3;
  return lead < 0xf5 ? 4 : 0;
}

/** Decodes UTF-8; null if the bytes are invalid. */
export function decodeStrict(bytes: Buffer): string | null {
  return isUtf8(bytes) ? bytes.toString('utf8') : null;
}
