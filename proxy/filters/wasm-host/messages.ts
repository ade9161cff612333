// Reads and changes HTTP messages for a module, with the results that Go's net/http gives in Easegress. Texts are bytes. Whatever
// a module sets is checked or escaped, so it cannot break the framing of a message.

import { deleteRequestHeader, setRequestHeader } from '#proxy/protocols/exchange/copies.ts';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { canonicalName, type HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import { escapePath, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { controlCharacter, headerToken } from '#proxy/toolkit/fields/header-schema.ts';

/** Headers live outside the module's memory, so they need a limit of their own. */
export const maxHeaderBytesPerRun = 256 * 1024;
const maxHeaders = 1000;
const authority = /^[\w.~%!$&'()*+,;=:[\]-]{1,1024}$/;

/** A message whose headers a module may change. Only requests have an authority, which stands for `Host`. */
export interface Message {
  readonly headers: HeaderList;
  authority?: string;
}

export function getHeader(message: Message, name: string): string {
  const lower = name.toLowerCase();
  return (lower === 'host' ? message.authority : undefined) ?? message.headers.get(lower) ?? '';
}

export function putHeader(message: Message, name: string, value: string, replaces: boolean): void {
  if (!headerToken.test(name)) throw new Error('it set a header with an invalid name');
  if (controlCharacter.test(value)) throw new Error(`it set the header ${name} to a value with control characters`);
  const { headers } = message;
  if (message.authority !== undefined && sameName(name, 'host')) message.authority = checkedHost(value);
  // The gateway frames the body itself.
  else if (sameName(name, 'content-length') || sameName(name, 'transfer-encoding')) return;
  else if (headers.length >= maxHeaders) throw new Error(`it set more than ${maxHeaders} headers`);
  else if (!replaces) headers.append(name, trimmed(value));
  else if (message.authority === undefined) headers.set(name, trimmed(value));
  else setRequestHeader(headers, name, trimmed(value));
}

export function deleteHeader(message: Message, name: string): void {
  if (message.authority === undefined) message.headers.delete(name.toLowerCase());
  else deleteRequestHeader(message.headers, name.toLowerCase());
}

/** Sorted, with names such as `User-Agent` whatever the protocol, because modules look them up in a map. */
export function headerBlock({ headers }: Message): string {
  const fields = headers.names.map((name, i) => [canonicalName(name), headers.values[i] as string] as const);
  return fields
    .filter(([name]) => name !== 'Host')
    .toSorted(([a], [b]) => (a === b ? 0 : a < b ? -1 : 1))
    .map(([name, value]) => `${name}: ${value}\r\n`)
    .join('');
}

export function replaceHeaders(message: Message, block: string): void {
  for (const name of new Set(message.headers.names.map((one) => one.toLowerCase()))) {
    if (name !== 'host' && name !== 'content-length') message.headers.delete(name);
  }
  for (const line of block.split('\r\n')) {
    if (line === '') continue;
    const colon = line.indexOf(':');
    putHeader(message, colon === -1 ? '' : line.slice(0, colon), line.slice(colon + 1), false);
  }
}

export function checkedHost(host: string): string {
  if (!authority.test(host)) throw new Error('it set an invalid host');
  return host;
}

export function checkedMethod(method: string): string {
  if (!headerToken.test(method) || method === 'CONNECT') throw new Error('it set an invalid method');
  return method;
}

export function pathOf({ target }: PipelineRequest): string {
  const raw = rawPathOf(target);
  return raw.includes('%')
    ? raw.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
    : raw;
}

export function setPath(request: PipelineRequest, path: string): void {
  // Keeps the client's escapes, such as %2F.
  if (path === pathOf(request)) return;
  request.target = escapePath(decodeEscapes(path.replaceAll('%', '%25'))) + rawQueryOf(request.target);
}

export function setQuery(request: PipelineRequest, query: string): void {
  const escaped = query.replace(
    /[^!"$-~]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  );
  request.target = rawPathOf(request.target) + (query === '' ? '' : `?${escaped}`);
}

/** Each as `name=value`. */
export function cookiesOf({ headers }: Message): string[] {
  return headers.getAll('cookie').flatMap(cookiesIn);
}

/** As in Easegress, attributes such as `HttpOnly` become cookies too. */
export function addCookie(request: Message, text: string): void {
  const added = cookiesIn(text);
  if (added.length > 0) putHeader(request, 'Cookie', [...request.headers.getAll('cookie'), ...added].join('; '), true);
}

function cookiesIn(text: string): string[] {
  return text.split(';').flatMap((pair) => {
    const [name = '', ...rest] = trimmed(pair).split('=');
    return headerToken.test(name) ? [`${name}=${rest.join('=').replace(/^"([^ ,]*)"$/, '$1')}`] : [];
  });
}

/** String.trim() would also remove the byte 0xA0, which can end a UTF-8 character. */
function trimmed(text: string): string {
  const isBlank = (at: number): boolean => text[at] === ' ' || text[at] === '\t';
  let [start, end] = [0, text.length];
  while (start < end && isBlank(start)) start++;
  while (end > start && isBlank(end - 1)) end--;
  return text.slice(start, end);
}

export function setStatus(response: ResponseHead, status: number): void {
  if (status === response.status) return;
  if (!(status >= 200 && status <= 599)) throw new Error(`it set the status ${status}, which is not from 200 to 599`);
  response.status = Math.floor(status);
  response.reason = '';
}
