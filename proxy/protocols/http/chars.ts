// Byte classes of RFC 9110 and 9112 in a table of 256 entries, so that a scanner needs one lookup per byte.

import { charCode } from '#proxy/common/primitives/text/char-code.ts';

export const isToken = 1;
/** Inside a field value: HTAB, SP, VCHAR, obs-text (RFC 9110 5.5). */
export const isValue = 2;
/** Inside a request target: visible ASCII except `#`. Senders must percent-encode other characters (RFC 9112 3.2). If they do
 * not, non-ASCII bytes are encoded here. */
export const isTarget = 4;
/** Inside a host name: reg-name of RFC 3986 3.2.2, without the comma, which only occurs in joined header fields. */
export const isHost = 8;
export const isDigit = 16;
/** Inside an IPv6 literal. */
export const isIpv6 = 32;

export const CR = 13;
export const LF = 10;
export const SP = 32;
export const HTAB = 9;
export const COLON = 58;

export const classes: Uint8Array = new Uint8Array(256);
/** Value of a hexadecimal digit, 255 for anything else. */
export const hexValues: Uint8Array = new Uint8Array(256).fill(255);

function mark(characters: string, bits: number): void {
  for (let i = 0; i < characters.length; i++) {
    const code = characters.charCodeAt(i);
    classes[code] = (classes[code] as number) | bits;
  }
}

const digits = '0123456789';
const letters = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
mark(digits + letters + "!#$%&'*+-.^_`|~", isToken);
mark(digits + letters + "-._~%!$&'()*+;=", isHost);
mark(digits, isDigit);
mark(`${digits}abcdefABCDEF:.`, isIpv6);
for (let code = 0x21; code <= 0x7e; code++) {
  classes[code] = (classes[code] as number) | isValue | (code === 0x23 ? 0 : isTarget);
}
for (let code = 0x80; code <= 0xff; code++) classes[code] = (classes[code] as number) | isValue;
mark('\t ', isValue);
for (let i = 0; i < 10; i++) hexValues[48 + i] = i;
for (let i = 0; i < 6; i++) {
  hexValues[65 + i] = 10 + i;
  hexValues[97 + i] = 10 + i;
}

/** True for a non-empty token (RFC 9110 5.6.2). */
export function validToken(text: string): boolean {
  for (let i = 0, { length } = text; i < length; i++) {
    const code = charCode(text, i);
    if (code > 255 || ((classes[code] as number) & isToken) === 0) return false;
  }
  return text.length > 0;
}

/**
 * The class `isValue` as a regular expression. It takes longer to start than a loop, but reads a long value, such as a
 * bearer token, several times as fast.
 */
const longValue = /^[\t -~\x80-\xff]*$/;

/** True for text that is valid in a field value: no control characters, one byte per character. */
export function validValue(text: string): boolean {
  if (text.length > 32) return longValue.test(text);
  for (let i = 0, { length } = text; i < length; i++) {
    const code = charCode(text, i);
    if (code > 255 || ((classes[code] as number) & isValue) === 0) return false;
  }
  return true;
}

/** Percent-encodes the non-ASCII bytes that a sender left unencoded in a target. */
export function percentEncoded(target: string): string {
  return target.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
}
