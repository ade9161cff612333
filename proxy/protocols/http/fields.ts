// Reads the fields of a scanned head in one pass. Framing and connection-level fields are removed; the rest becomes the
// header list. The list also gets the position of each field in the head, so that a sender can copy unchanged lines.

import { HeaderList, type ReceivedField, sameName } from '#proxy/protocols/exchange/headers.ts';
import type { HeadScanner } from './head-scanner.ts';

/** Result of readFields(), overwritten by the next call to avoid an allocation per message. */
const framing = {
  headers: new HeaderList(),
  host: '',
  hosts: 0,
  /** -1 if there is none. */
  contentLength: -1,
  chunked: false,
  close: false,
  keepAlive: false,
  /** Value of Keep-Alive in a response, `` if there is none. */
  keepAliveTerms: '',
  upgrade: '',
  expect: '',
  teTrailers: false,
  failStatus: 0,
  failText: '',
};

const maxListed = 100;

/** Names of fields to remove, from the Connection field. Usually empty. */
let listed: string[] = [];
let codings = 0;
let upgradeListed = false;
let upgradeValue = '';

export function readFields(scanner: HeadScanner, response: boolean): Readonly<typeof framing> {
  const headers = new HeaderList();
  framing.headers = headers;
  framing.host = '';
  framing.hosts = 0;
  framing.contentLength = -1;
  framing.chunked = false;
  framing.close = false;
  framing.keepAlive = false;
  framing.keepAliveTerms = '';
  framing.upgrade = '';
  framing.expect = '';
  framing.teTrailers = false;
  framing.failStatus = 0;
  codings = 0;
  upgradeListed = false;
  upgradeValue = '';
  const { fields } = scanner;
  let previous: ReceivedField | null = null;
  for (let i = 0; i < fields; i++) {
    const { text, lower } = scanner.nameOf(i);
    const value = scanner.valueOf(i);
    if (!special(lower, value, response)) {
      headers.names.push(text);
      headers.values.push(value);
      const field = scanner.receivedField(i, value);
      if (field === null) continue;
      if (previous === null) headers.received = field;
      else previous.next = field;
      previous = field;
    } else if (lower === 'transfer-encoding' && scanner.tabBehind(i)) {
      // White space according to RFC 9110 5.6.3, but some parsers, including Node's, take it as part of an unknown coding.
      fail(400, 'tab behind Transfer-Encoding');
    }
  }
  headers.checked = headers.names.length;
  if (codings > 0 && framing.contentLength >= 0) fail(400, 'both Content-Length and Transfer-Encoding');
  if (upgradeListed || response) framing.upgrade = upgradeValue;
  if (listed.length > 0) removeListed(headers);
  return framing;
}

/** Responses that must have an Upgrade field, with the new protocol or the required ones (RFC 9110 7.8). */
export function saysUpgrade(status: number): boolean {
  return status === 101 || status === 426;
}

/** Trailers that may be forwarded: no framing, routing, authentication or content fields (RFC 9110 6.5.1). */
export function readTrailers(scanner: HeadScanner): HeaderList | null {
  const trailers = new HeaderList();
  for (let i = 0; i < scanner.fields; i++) {
    const { text, lower } = scanner.nameOf(i);
    if (!forbiddenTrailer(lower)) trailers.append(text, scanner.valueOf(i));
  }
  return trailers.length === 0 ? null : trailers;
}

/** Whether a field is not allowed in a trailer section. `lower` is its lower-case name. */
export function forbiddenTrailer(lower: string): boolean {
  return forbiddenTrailers.has(lower);
}

/** Returns true if the field must be removed from the list. */
function special(lower: string, value: string, response: boolean): boolean {
  switch (lower) {
    case 'te':
      if (hasToken(value, 'trailers')) framing.teTrailers = true;
      return true;
    case 'host':
      if (response) return false;
      framing.hosts++;
      framing.host = value;
      return true;
    case 'expect':
      if (response) return false;
      framing.expect = framing.expect === '' ? value : `${framing.expect}, ${value}`;
      return true;
    case 'alt-svc':
      // Contains alternative addresses of the server, which would bypass the gateway (RFC 7838 3).
      return response;
    case 'upgrade':
      upgradeValue = upgradeValue === '' ? value : `${upgradeValue}, ${value}`;
      return true;
    case 'keep-alive':
      if (response) framing.keepAliveTerms = value;
      return true;
    case 'connection':
      readConnection(value);
      return true;
    case 'content-length':
      readContentLength(value);
      return false;
    case 'proxy-connection':
      return true;
    case 'transfer-encoding':
      readTransferEncoding(value);
      return true;
    default:
      return false;
  }
}

function readContentLength(value: string): void {
  if (framing.contentLength !== -1) fail(400, 'more than one Content-Length');
  let length = 0;
  for (let i = 0; i < value.length; i++) {
    const digit = value.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) fail(400, 'invalid Content-Length');
    length = length * 10 + digit;
  }
  if (value.length === 0 || value.length > 16 || length > Number.MAX_SAFE_INTEGER) fail(400, 'invalid Content-Length');
  framing.contentLength = length;
}

/** Only a single `chunked` is accepted. Other codings are not implemented, and none may follow chunked (RFC 9112 6.1). */
function readTransferEncoding(value: string): void {
  if (++codings > 1) {
    fail(400, 'more than one Transfer-Encoding');
  } else if (value.length === 7 && value.toLowerCase() === 'chunked') {
    framing.chunked = true;
  } else if (value.toLowerCase().includes('chunked')) {
    fail(400, 'invalid Transfer-Encoding');
  } else {
    fail(501, 'unknown Transfer-Encoding');
  }
}

function readConnection(value: string): void {
  for (let start = 0, end = 0; start <= value.length; start = end + 1) {
    end = value.indexOf(',', start);
    if (end === -1) end = value.length;
    const option = trim(value, start, end);
    if (sameName(option, 'keep-alive')) framing.keepAlive = true;
    else if (sameName(option, 'close')) framing.close = true;
    else if (sameName(option, 'upgrade')) upgradeListed = true;
    else if (listed.length === maxListed) fail(400, 'too many connection options');
    else if (option !== '') listed.push(option.toLowerCase());
  }
}

function removeListed(headers: HeaderList): void {
  // Connection must not remove Content-Length, because it frames the message.
  for (const name of listed) if (name !== 'content-length') headers.delete(name);
  listed = [];
}

/** Whether the comma-separated `value` contains `lower`, without parameters. */
function hasToken(value: string, lower: string): boolean {
  let start = 0;
  for (let i = 0; i <= value.length; i++) {
    if (i < value.length && value.charCodeAt(i) !== 0x2c) continue;
    if (sameName(trim(value, start, i), lower)) return true;
    start = i + 1;
  }
  return false;
}

function trim(text: string, from: number, to: number): string {
  let start = from;
  let end = to;
  while (start < end && isSpace(text.charCodeAt(start))) start++;
  while (end > start && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

export function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x09;
}

/** Keeps the first error. */
function fail(status: number, text: string): void {
  if (framing.failStatus !== 0) return;
  framing.failStatus = status;
  framing.failText = text;
}

const forbiddenTrailers: ReadonlySet<string> = new Set([
  'age',
  'authorization',
  'cache-control',
  'connection',
  'content-encoding',
  'content-length',
  'content-range',
  'content-type',
  'cookie',
  'date',
  'expect',
  'expires',
  'forwarded',
  'host',
  'keep-alive',
  'location',
  'max-forwards',
  'pragma',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'range',
  'retry-after',
  'set-cookie',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'vary',
  'via',
  'warning',
  'www-authenticate',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-port',
  'x-forwarded-proto',
  'x-real-ip',
]);
