// Renders response heads. Connection-level fields in `head` are removed, and the caller decides the framing. Returns `` if a
// name, value or reason is invalid, to prevent response splitting (RFC 9110 5.5).

import { STATUS_CODES } from 'node:http';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { clock } from './clock.ts';
import { validToken, validValue } from './chars.ts';
import { FieldLines } from './field-lines.ts';
import { saysUpgrade } from './fields.ts';

/** The status line for each status code, without its line break. */
const statusLines: string[] = [];
const reasons: string[] = [];
for (let status = 100; status < 600; status++) {
  const reason = STATUS_CODES[status] ?? '';
  reasons[status] = reason;
  statusLines[status] = `HTTP/1.1 ${status} ${reason}`;
}

export const framingMode = {
  /** No framing field: 1xx, 204, or a body until the connection closes. */
  none: 0,
  /** Keeps the Content-Length of the header list: HEAD, 304. */
  keep: 1,
  length: 2,
  chunked: 3,
} as const;
export type FramingMode = (typeof framingMode)[keyof typeof framingMode];

/**
 * The head with status line, fields, framing, `connection` (a complete line or ``) and the empty line. Returns `` if `head`
 * contains something invalid.
 */
export function renderHead(head: ResponseHead, mode: FramingMode, length: number, connection: string): string {
  const line = statusLine(head);
  if (line === '') return '';
  const headers = withoutListed(head.headers);
  const { names, values, checked } = headers;
  const lines = new FieldLines(line, headers);
  let dated = head.status < 200;
  let declared = false;
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const value = values[i] as string;
    const field = lines.nameOf(name);
    const { lower } = field;
    if (lower === 'date') {
      dated = true;
    } else if (lower === 'content-length') {
      if (mode !== framingMode.keep || declared) continue;
      declared = true;
    } else if (isConnectionField(lower) && !(saysUpgrade(head.status) && lower === 'upgrade')) {
      continue;
    }
    if (i >= checked && (!validToken(name) || !validValue(value))) return '';
    lines.add(field, value);
  }
  let text = lines.finish();
  if (!dated) text += `\r\n${clock.date.slice(0, -2)}`;
  if (mode === framingMode.length || (mode === framingMode.keep && !declared && length >= 0)) {
    text += `\r\nContent-Length: ${length}`;
  } else if (mode === framingMode.chunked) {
    text += '\r\nTransfer-Encoding: chunked';
  }
  return connection === '' ? `${text}\r\n\r\n` : `${text}\r\n${connection}\r\n`;
}

/** The trailer section with its empty line. Invalid fields are skipped, because the body has already been sent. */
export function renderTrailers(trailers: HeaderList): string {
  let text = '';
  for (let i = 0; i < trailers.length; i++) {
    const name = trailers.names[i] as string;
    const value = trailers.values[i] as string;
    if (isConnectionField(name.toLowerCase()) || !validToken(name) || !validValue(value)) continue;
    text += `${name}: ${value}\r\n`;
  }
  return `${text}\r\n`;
}

/** The gateway's own error response: without a body or details, and the connection closes. */
export function errorHead(status: number): string {
  return `${statusLines[status] ?? `HTTP/1.1 ${status} `}\r\n${clock.date}Content-Length: 0\r\nConnection: close\r\n\r\n`;
}

function statusLine(head: ResponseHead): string {
  const { status, reason } = head;
  const line = statusLines[status];
  if (line !== undefined && (reason === '' || reason === reasons[status])) return line;
  if (!Number.isInteger(status) || status < 100 || status > 999 || !validValue(reason)) return '';
  return `HTTP/1.1 ${status} ${reason}`;
}

/** Connection-level fields (RFC 9110 7.6.1). */
function isConnectionField(lower: string): boolean {
  switch (lower) {
    case 'te':
    case 'upgrade':
    case 'connection':
    case 'keep-alive':
    case 'proxy-connection':
    case 'transfer-encoding':
      return true;
    default:
      return false;
  }
}

/** Also removes the fields that Connection lists. The header list is only copied if there are any. */
export function withoutListed(headers: HeaderList): HeaderList {
  const at = headers.indexOf('connection');
  if (at === -1) return headers;
  const rest = headers.clone();
  for (const value of headers.getAll('connection')) {
    for (const option of value.split(',')) {
      const name = option.trim().toLowerCase();
      if (name !== '' && name !== 'content-length' && name !== 'upgrade') rest.delete(name);
    }
  }
  return rest;
}
