// Repairs the head or the trailers of a response that the strict scanner has refused. Old servers and CGI scripts end
// lines with LF alone, add spaces, or send lines that are not fields, and browsers and nginx read such responses. The
// section is collected and written anew, and the strict scanner then reads the result. Requests are never repaired.
//
// A response is still refused if its end is in doubt, or if the client would lose a field that protects it.

import { validToken, validValue } from '#proxy/protocols/http/chars.ts';
import { isSpace } from '#proxy/protocols/http/fields.ts';

const framingFields = /^(content-length|transfer-encoding)$/;
/**
 * If one of these fields were dropped, a client or a cache could treat the response less carefully than the server has
 * asked.
 */
const protectingFields =
  /^(content-(security-policy|type|disposition|encoding)|strict-transport-security|x-(frame|content-type)-options|cross-origin-\w+-policy|(permissions|referrer)-policy|clear-site-data|(cdn-)?cache-control|surrogate-control|pragma|expires|vary)$/;

const version = 'HTTP/1.';
const statusLine = /^(HTTP\/1\.[01])[ \t]+(\d{3})(?:[ \t]+([^\r]*))?$/;
const emptyLine = /\n\r?\n/;

/** Collects a section up to its empty line. */
export class MalformedSection {
  readonly isHead: boolean;
  /** One character per byte. */
  text = '';
  isComplete = false;
  /** The server does not speak HTTP/1, so there is no point in waiting for an empty line. */
  isOtherProtocol = false;
  /**
   * The last two characters, in which the empty line may have started. The initial LF lets trailers consist of the
   * empty line alone.
   */
  private tail = '\n';

  constructor(isHead: boolean) {
    this.isHead = isHead;
  }

  /** Adds the bytes of `data` from `offset` on, until the section has `limit` bytes. Returns where to continue. */
  add(data: Buffer, offset: number, limit: number): number {
    const more = data.toString('latin1', offset, offset + limit - this.text.length);
    const searched = this.tail + more;
    const end = emptyLine.exec(searched);
    const taken = end === null ? more.length : end.index + end[0].length - this.tail.length;
    if (this.isHead && this.text.length < version.length)
      this.isOtherProtocol = !version.startsWith((this.text + more).slice(0, version.length));
    this.text += more.slice(0, taken);
    this.tail = searched.slice(-2);
    this.isComplete = end !== null;
    return offset + taken;
  }
}

/** Returns the complete section in valid syntax, or null if it cannot be repaired safely. */
export function repairSection(text: string, isHead: boolean): string | null {
  const lines = text.split(/\r?\n/).slice(0, -2);
  // Some parsers end a line at a bare CR, so it could hide a field.
  if (lines.some((line) => line.includes('\r'))) return null;
  const start = isHead ? repairStatusLine(lines.shift() ?? '') : '';
  const fields = repairFields(lines);
  return start === null || fields === null ? null : `${start}${fields.map((line) => `${line}\r\n`).join('')}\r\n`;
}

function repairStatusLine(line: string): string | null {
  const [, protocol, status, reason = ''] = statusLine.exec(line) ?? [];
  return protocol === undefined ? null : `${protocol} ${status} ${validValue(reason) ? reason : ''}\r\n`;
}

function repairFields(lines: readonly string[]): string[] | null {
  const fields: string[] = [];
  const lengths = new Set<string>();
  let hasLostCookie = false;
  for (const { line, isFolded } of unfolded(lines)) {
    const colon = line.indexOf(':');
    const written = line.slice(0, Math.max(0, colon));
    // A proxy must remove white space before the colon of a response field (RFC 9112 5.1).
    const name = withoutTrailingSpace(written);
    const value = withoutSpace(line.slice(colon + 1));
    // The name that the server has probably meant, even if the line is not a field.
    const meant = /[a-z-]+/.exec(line.toLowerCase())?.[0] ?? '';
    if (!validToken(name) || !validValue(value)) {
      if (framingFields.test(meant) || protectingFields.test(meant)) return null;
      hasLostCookie ||= meant === 'set-cookie';
    } else if (!framingFields.test(name.toLowerCase())) {
      fields.push(`${name}: ${value}`);
    } else if (isFolded || name !== written) {
      return null;
    } else if (meant === 'content-length') {
      // Repeated equal lengths are merged (RFC 9110 8.6). Different lengths stay, so that the strict parser refuses the
      // response.
      for (const length of value.split(',')) lengths.add(withoutSpace(length));
    } else if (value.toLowerCase() !== 'identity') {
      fields.push(`${name}: ${value}`);
    } else if (lines.filter((other) => /^transfer-encoding/i.test(other)).length > 1) {
      return null;
    }
  }
  // Shared caches do not store a response that sets a cookie. Dropping an invalid cookie must not make the response
  // cacheable.
  if (hasLostCookie) fields.push('Cache-Control: private');
  return [...fields, ...Array.from(lengths, (length) => `Content-Length: ${length}`)];
}

/** Joins a line that starts with white space to the line before it (RFC 9112 5.2). */
function unfolded(lines: readonly string[]): { line: string; isFolded: boolean }[] {
  const joined: { line: string; isFolded: boolean }[] = [];
  for (const line of lines) {
    const last = joined.at(-1);
    const rest = withoutSpace(line);
    const meant = rest.slice(0, Math.max(0, rest.indexOf(':'))).toLowerCase();
    // An indented framing or protecting field is not joined to the previous line. It stays an invalid line, so that the
    // response is refused.
    const isField = framingFields.test(meant) || protectingFields.test(meant);
    if (last === undefined || !isSpace(line.charCodeAt(0)) || isField) {
      joined.push({ line, isFolded: false });
    } else {
      last.line += ` ${rest}`;
      last.isFolded = true;
    }
  }
  return joined;
}

/** Removes only spaces and tabs from both ends. trim() would also remove control characters and the byte 0xA0. */
function withoutSpace(text: string): string {
  return withoutTrailingSpace(text).replace(/^[ \t]+/, '');
}

function withoutTrailingSpace(text: string): string {
  let end = text.length;
  while (end > 0 && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(0, end);
}
