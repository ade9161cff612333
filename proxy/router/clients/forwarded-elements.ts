// Parses the Forwarded header (RFC 7239 4). A malformed header is ignored entirely, because there is no way to tell
// where its untrusted part ends. The caller decides which elements to trust.

import type { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { parseForwardedNode } from './forwarded-address.ts';

export interface ForwardedElement {
  /** Address in `for`, without its port. Empty if it is unknown, obfuscated or missing. */
  address: string;
  /** As received, in lower case. */
  proto: string;
  host: string;
  /** The pairs other than `proto` and `host` as they were written, such as `for=192.0.2.7;by=_edge`. */
  pairs: string;
}

export const maxElements = 64;

/** Returns null if the header is malformed or implausibly long. */
export function readForwarded(text: string): ForwardedElement[] | null {
  const elements: ForwardedElement[] = [];
  const cursor = { text, at: 0 };
  let element = emptyElement();
  let given = 0;
  for (;;) {
    skipSpace(cursor);
    if (isTokenChar(text.charCodeAt(cursor.at))) {
      if (!readPair(cursor, element)) return null;
      given++;
      skipSpace(cursor);
    }
    const sign = text[cursor.at++];
    if (sign === ';') continue;
    if (sign !== ',' && sign !== undefined) return null;
    // Empty list members must be ignored (RFC 9110 5.6.1).
    if (given > 0) elements.push(element);
    if (sign === undefined) return elements;
    if (elements.length >= maxElements) return null;
    element = emptyElement();
    given = 0;
  }
}

/** Finds the rightmost element that is not a trusted proxy. The search stops at an element without an address. */
export function nearestElement(elements: readonly ForwardedElement[], trusted: CidrSet): ForwardedElement | null {
  let nearest: ForwardedElement | null = null;
  for (let i = elements.length - 1; i >= 0; i--) {
    const element = elements[i] as ForwardedElement;
    // Elements to the left of an unidentified hop cannot be trusted.
    if (element.address === '') return nearest;
    nearest = element;
    if (!trusted.has(element.address)) return nearest;
  }
  return nearest;
}

/**
 * The element that describes the client's request: the result of nearestElement(), or else the last element, which the
 * trusted peer has added.
 */
export function clientElement(elements: readonly ForwardedElement[], trusted: CidrSet): ForwardedElement | undefined {
  return nearestElement(elements, trusted) ?? elements.at(-1);
}

function emptyElement(): ForwardedElement {
  return { address: '', proto: '', host: '', pairs: '' };
}

interface Cursor {
  readonly text: string;
  at: number;
}

function readPair(cursor: Cursor, element: ForwardedElement): boolean {
  const { text, at: start } = cursor;
  const name = readToken(cursor).toLowerCase();
  if (text[cursor.at++] !== '=') return false;
  const value = text[cursor.at] === '"' ? readQuoted(cursor) : readToken(cursor);
  if (value === null || value === '') return false;
  if (name === 'for') element.address = parseForwardedNode(value);
  if (name === 'proto') element.proto = value.toLowerCase();
  else if (name === 'host') element.host = value;
  else element.pairs += (element.pairs === '' ? '' : ';') + text.slice(start, cursor.at);
  return true;
}

function readToken(cursor: Cursor): string {
  const from = cursor.at;
  while (isTokenChar(cursor.text.charCodeAt(cursor.at))) cursor.at++;
  return cursor.text.slice(from, cursor.at);
}

/** Returns null if the value is unterminated. */
function readQuoted(cursor: Cursor): string | null {
  const { text } = cursor;
  let value = '';
  for (cursor.at++; cursor.at < text.length; cursor.at++) {
    const char = text[cursor.at] as string;
    if (char === '"') {
      cursor.at++;
      return value;
    }
    value += char === '\\' ? (text[++cursor.at] ?? '') : char;
  }
  return null;
}

function skipSpace(cursor: Cursor): void {
  for (;;) {
    const code = cursor.text.charCodeAt(cursor.at);
    if (code !== 0x20 && code !== 0x09) return;
    cursor.at++;
  }
}

const tokenChars = new Uint8Array(256);
for (const char of "!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz") {
  tokenChars[char.charCodeAt(0)] = 1;
}

/** RFC 9110 5.6.2. */
function isTokenChar(code: number): boolean {
  return tokenChars[code] === 1;
}
