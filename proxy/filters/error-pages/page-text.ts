// The text of a page, with placeholders such as `${status}`. Values from the request are escaped for the type of the page,
// so that they stay text. Any other `${…}` is left as it is, because the scripts of a page may use that syntax.

import { STATUS_CODES } from 'node:http';
import type { FailedRequest } from '#proxy/pipeline/filter.ts';
import { maxPageBytes } from './schema.ts';

export type PageText = (request: FailedRequest, status: number) => Buffer;

const placeholders = new Map<string, (request: FailedRequest, status: number) => string>([
  ['status', (_, status) => String(status)],
  ['status_text', (_, status) => STATUS_CODES[status] ?? ''],
  ['request_id', ({ requestId }) => requestId],
  ['request_method', ({ method }) => method],
  ['host', ({ authority }) => authority],
  ['uri', ({ path }) => path],
]);

const placeholder = new RegExp(`\\$\\{(${[...placeholders.keys()].join('|')})\\}`);

/** Longer values are cut, so that a client cannot multiply the size of its request. */
const maxValueLength = 1024;
/** Escaping turns one character of a request into at most this many bytes, as in `\u0022`. */
const maxEscapedBytes = 6;

/** `bytes` may be in any encoding that keeps ASCII as it is. */
export function compilePageText(bytes: Buffer, contentType: string): PageText {
  // split() puts the names of the placeholders at the odd positions.
  const parts = bytes.toString('latin1').split(placeholder);
  if (parts.length === 1) return () => bytes;
  const escape = escapeFor(contentType);
  // A page with hundreds of placeholders gets shorter values, so that all values together stay within `maxPageBytes`.
  const count = (parts.length - 1) / 2;
  const valueLength = Math.min(maxValueLength, Math.floor(maxPageBytes / maxEscapedBytes / count));
  const pieces = parts.map((part, index): PageText => {
    const valueOf = index % 2 === 1 ? placeholders.get(part) : undefined;
    if (valueOf === undefined) {
      const constant = Buffer.from(part, 'latin1');
      return () => constant;
    }
    const isOurs = part.startsWith('status');
    return (request, status) => {
      const value = valueOf(request, status);
      return Buffer.from(isOurs ? value : escape(value.slice(0, valueLength)));
    };
  });
  return (request, status) => Buffer.concat(pieces.map((piece) => piece(request, status)));
}

/**
 * Chooses the escaping for a type of page. HTML and unknown types get character references, which are safe in text, in
 * unquoted attributes, and in the strings of scripts.
 */
function escapeFor(contentType: string): (value: string) => string {
  if (/^text\/plain\b/i.test(contentType)) return (value) => value;
  if (/^[^;]*\bjson\b/i.test(contentType))
    return (value) =>
      value.replace(/[^ -~]|["\\<>&]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return (value) => value.replace(/[^\w./-]/g, (char) => `&#${char.charCodeAt(0)};`);
}
