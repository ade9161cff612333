// Removes the unchecked copies of a header, cookie or query parameter from a request. Of several, some servers read the
// first and others the last, so a check means nothing unless only the checked one is passed on.

import { unescape } from 'node:querystring';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { cookieValue } from './cookies.ts';
import { type HeaderList, sameName } from './headers.ts';

const separators = /[^a-z\d-]/g;
const hasSeparator = /[^A-Za-z\d-]/;

/** Servers with CGI conventions read `X_User` and `X.User` as `X-User`. */
export function normalName(name: string): string {
  return name.toLowerCase().replaceAll(separators, '-');
}

/** Removes headers such as `X_User` for `x-user`. */
export function dropOtherSpellings(headers: HeaderList, lower: string): void {
  for (let i = headers.length - 1; i >= 0; i--) {
    const name = headers.names[i] ?? '';
    if (name.length === lower.length && !sameName(name, lower) && normalName(name) === normalName(lower))
      headers.delete(name.toLowerCase());
  }
}

/**
 * For a request header that a route or filter sets to `value`, or removes: removes the other spellings that would contradict
 * it. A spelling with the same value stays, because users set both `Remote-User` and `Remote_User` for different servers.
 * A name that is itself another spelling displaces nothing, or removing `X_Real_IP` would remove `X-Real-IP`.
 */
export function dropContradictingSpellings(headers: HeaderList, lower: string, value?: string): void {
  const { names, values } = headers;
  for (let i = names.length - 1; i >= 0; i--) {
    const name = names[i];
    if (name?.length !== lower.length || values[i] === value || !hasSeparator.test(name)) continue;
    if (normalName(name) === lower) headers.delete(name.toLowerCase());
  }
}

/** Sets a header of a request so that no other spelling from the client contradicts the value. */
export function setRequestHeader(headers: HeaderList, name: string, value: string): void {
  dropContradictingSpellings(headers, name.toLowerCase(), value);
  headers.set(name, value);
}

/** Removes a header of a request, and the other spellings that a server would read in its place. */
export function deleteRequestHeader(headers: HeaderList, lower: string): void {
  dropContradictingSpellings(headers, lower);
  headers.delete(lower);
}

/** Leaves one line of the header, by default the first, and returns its value. */
export function keepHeader(headers: HeaderList, lower: string, value = headers.get(lower)): string {
  if (value === undefined) return '';
  // Several lines of Cookie are parts of one value.
  if (lower !== 'cookie' && headers.indexOf(lower, headers.indexOf(lower) + 1) !== -1) headers.set(lower, value);
  dropOtherSpellings(headers, lower);
  return value;
}

/** Leaves one cookie of this name, in any spelling: the first with the checked value. */
export function keepCookie(headers: HeaderList, name: string, value: string): void {
  const cookies = headers.getAll('cookie').flatMap((line) => line.split(';'));
  const kept = withoutCopies(cookies, name, (cookie) => cookieValue(cookie) === value);
  if (kept.length === cookies.length) return;
  if (kept.length === 0) headers.delete('cookie');
  else headers.set('Cookie', kept.map((cookie) => cookie.trim()).join('; '));
}

/** The target with one parameter of this name, in any spelling. `isChecked` gets `name=value` as it was sent. */
export function keepParameter(target: string, name: string, isChecked: (pair: string) => boolean): string {
  const pairs = rawQueryOf(target).slice(1).split('&');
  const kept = withoutCopies(pairs, name, isChecked);
  return kept.length === pairs.length ? target : `${rawPathOf(target)}?${kept.join('&')}`;
}

function withoutCopies(pairs: readonly string[], name: string, isChecked: (pair: string) => boolean): string[] {
  const wanted = normalName(name);
  const copies = pairs.map((pair) => normalName(unescape(pair.split('=', 1)[0] ?? '').trim()) === wanted);
  const checked = pairs.findIndex((pair, index) => copies[index] && isChecked(pair));
  return pairs.filter((_, index) => !copies[index] || index === checked);
}
