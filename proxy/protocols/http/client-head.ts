// Renders the head of an upstream request as a latin1 string. Names keep their order and case, and Host comes first (RFC
// 9112 3.2). The parser has already removed connection-level fields, but filters can create or change requests. They are
// therefore removed again, and names or values with line breaks are refused.

import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { validToken, validValue } from './chars.ts';
import { FieldLines } from './field-lines.ts';
import { fieldName } from './field-names.ts';

export interface RequestLine {
  /** Text put before the target; `` for none. */
  readonly pathPrefix: string;
  readonly host: string;
  /** Length of the body; -1 means chunked, -2 no body. */
  readonly bodyLength: number;
  /** The request may ask for an upgrade. */
  readonly upgrade: boolean;
}

export const noBody = -2;

/** Appended to an existing Via field (RFC 9110 7.6.3). */
export const viaName = 'Via';
const via = fieldName(viaName);
/** Server field for responses without one, because clients see the gateway as the server (RFC 9110 3.7, 10.2.4). */
export const serverName = 'Server';
export const ownServer = 'easegress';
export const viaHttp1 = '1.1 easegress';
export const viaHttp2 = '2.0 easegress';

/** Contains the protocol version in which the message was received, not that in which it is sent. */
export function viaOf({ version }: RequestHead): string {
  if (version === '2') return viaHttp2;
  if (version === '3') return '3.0 easegress';
  return version === '1.0' ? '1.0 easegress' : viaHttp1;
}

/** The head with its final empty line. Null if the request cannot be sent as HTTP/1.1. */
export function requestHead(request: RequestHead, line: RequestLine): string | null {
  const { method, target } = request;
  const path = line.pathPrefix === '' || target === '*' ? target : line.pathPrefix + target;
  if (!validToken(method) || !validTarget(path) || !validTarget(line.host)) return null;
  const lines = new FieldLines(`${method} ${path} HTTP/1.1\r\nHost: ${line.host}`, request.headers);
  let upgrade = '';
  let sentLength = '';
  const { names, values, checked } = request.headers;
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const value = values[i] as string;
    const field = lines.nameOf(name);
    const use = fieldUse(field.lower);
    if (use === 'drop' || (use === 'credentials' && request.sendsProxyCredentials !== true)) continue;
    if (use === 'upgrade' || use === 'length') {
      if (use === 'upgrade') upgrade = value;
      else sentLength ||= value;
      continue;
    }
    if (i >= checked && (!validToken(name) || !validValue(value))) return null;
    lines.add(field, value);
  }
  lines.add(via, viaOf(request));
  let head = lines.finish();
  // An upgrade to h2c would let requests bypass all rules of the gateway (h2c smuggling).
  if (line.upgrade && upgrade !== '' && validValue(upgrade) && !upgrade.toLowerCase().includes('h2c')) {
    head += `\r\nConnection: Upgrade\r\nUpgrade: ${upgrade}`;
  }
  return head + lastLines(line.bodyLength === noBody && statesEmptyBody(method, sentLength) ? 0 : line.bodyLength);
}

/** The trailer section with its final empty line. Framing and routing fields were removed while reading. */
export function trailerSection(trailers: HeaderList | null): string {
  if (trailers === null) return '0\r\n\r\n';
  let text = '0\r\n';
  const { names, values } = trailers;
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const value = values[i] as string;
    if (validToken(name) && validValue(value) && fieldUse(name.toLowerCase()) === 'keep')
      text += `${name}: ${value}\r\n`;
  }
  return `${text}\r\n`;
}

/** Ends the previous line, and adds the framing field and the empty line. */
function lastLines(length: number): string {
  if (length >= 0) return `\r\nContent-Length: ${length}\r\n\r\n`;
  return length === noBody ? '\r\n\r\n' : '\r\nTransfer-Encoding: chunked\r\n\r\n';
}

/**
 * Whether a request without a body is sent with `Content-Length: 0`. Methods that normally have a body always get the
 * field (RFC 9110 8.6). Other methods keep the field if the client sent it, because it may be part of a signature.
 * `sentLength` is the value of the field in the request's headers, or ``.
 */
export function statesEmptyBody(method: string, sentLength: string): boolean {
  return method === 'POST' || method === 'PUT' || method === 'PATCH' || sentLength === '0';
}

/** A valid target has no white space or control characters, and one byte per character. */
const targetText = /^[!-~\x80-\xff]+$/;

function validTarget(text: string): boolean {
  return targetText.test(text);
}

type FieldUse = 'keep' | 'drop' | 'length' | 'upgrade' | 'credentials';

/** How to treat a request field. `lower` is its lower-case name. */
function fieldUse(lower: string): FieldUse {
  switch (lower) {
    case 'te':
    case 'host':
    case 'expect':
    case 'connection':
    case 'keep-alive':
    case 'http2-settings':
    case 'proxy-connection':
    case 'transfer-encoding':
    case 'proxy-authenticate':
      return 'drop';
    case 'content-length':
      return 'length';
    case 'upgrade':
      return 'upgrade';
    case 'proxy-authorization':
      return 'credentials';
    default:
      return 'keep';
  }
}
