// Parses the URL that a template prints. It may contain text from a request, so characters that are not allowed in URLs are
// escaped.

import { Fault } from '#proxy/toolkit/template/errors.ts';
import { bytesOfText } from '#proxy/toolkit/template/bytes.ts';

export interface BuiltUrl {
  readonly scheme: 'http' | 'https';
  /** `` stands for the host of the server. */
  readonly authority: string;
  /** Path and query. */
  readonly target: string;
}

export function parseUrl(url: string): BuiltUrl {
  // oxlint-disable-next-line no-control-regex -- they are what must not be there
  if (/[\0-\x1f\x7f]/.test(url)) throw new Fault('`url` contains control characters');
  const [, scheme = 'http', authority = '', path = '', query = ''] =
    /^(?:([a-z][a-z\d+.-]*):\/\/([^/?#]*))?([^?#]*)(\?[^#]*)?/i.exec(url) ?? [];
  const lower = scheme.toLowerCase();
  if (lower !== 'http' && lower !== 'https') throw new Fault('`url` must start with `http://`, `https://` or `/`');
  if (!/^(?:[\w.~!$&'()*+,;=-]*|\[[\da-f:.]+\])(?::\d*)?$/i.test(authority))
    throw new Fault('`url` does not have a valid host');
  if (/%(?![\da-f]{2})/i.test(path))
    throw new Fault('the path of `url` contains an invalid escape; write `%25` for a percent sign');
  return { scheme: lower, authority, target: (path.startsWith('/') ? '' : '/') + escape(path) + escape(query) };
}

/** Keeps existing escapes. */
function escape(text: string): string {
  if (/^[\w.~!$&'()*+,;=:@/?%-]*$/.test(text)) return text;
  let escaped = '';
  for (const byte of bytesOfText(text)) {
    const character = String.fromCharCode(byte);
    if (/[\w.~!$&'()*+,;=:@/?%[\]|-]/.test(character)) escaped += character;
    else escaped += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return escaped;
}
