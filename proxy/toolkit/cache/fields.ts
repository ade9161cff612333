// Parsers for the header fields that caching depends on.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

/** Arguments by lower-case name; `` for a directive without one. */
export type Directives = ReadonlyMap<string, string>;

export const noDirectives: Directives = new Map();
/** RFC 9111 1.2.2. */
const maxSeconds = 2 ** 31;

/** The first occurrence counts (RFC 9111 4.2.1). Some servers separate with `;` or a space, which must not hide `private`. */
export function directivesOf(headers: HeaderList, name = 'cache-control'): Directives {
  if (!headers.has(name)) return noDirectives;
  const directives = new Map<string, string>();
  for (const line of headers.getAll(name)) {
    for (const [, directive = '', quoted, token] of line.matchAll(
      /([^\s,;="]+)(?:=(?:"((?:[^"\\]|\\.)*)"|([^\s,;]*)))?/g,
    )) {
      const lower = directive.toLowerCase();
      if (!directives.has(lower)) directives.set(lower, quoted ?? token ?? '');
    }
  }
  return directives;
}

const key = '[a-z*][a-z\\d_.*-]*';
const bareItem = String.raw`(?:-?\d{1,15}(?:\.\d{1,3})?|"(?:[ !#-[\]-~]|\\["\\])*"|[a-z*][\w!#$%&'*+.^\x60|~:/-]*|:[a-z\d+/=]*:|\?[01])`;
const parameters = `(?:; *${key}(?:=${bareItem})?)*`;
const innerList = String.raw`\((?: *${bareItem}${parameters}(?=[ )]))* *\)`;
/** A member of a Structured Fields dictionary (RFC 8941 3.2), with the comma after it. */
const member = new RegExp(`(${key})(?:=(${bareItem}|${innerList}))?${parameters}(?:[ \\t]*,[ \\t]*(?!$)|$)`, 'gy');
const inSeconds: ReadonlySet<string> = new Set(['max-age', 's-maxage', 'stale-while-revalidate', 'stale-if-error']);

/** CDN-Cache-Control, in any case. Null if absent, empty or invalid; then Cache-Control applies (RFC 9213 2.2). */
export function cdnDirectivesOf(headers: HeaderList): Directives | null {
  const field = headers.getAll('cdn-cache-control').join(',').toLowerCase();
  if (field === '') return null;
  const directives = new Map<string, string>();
  let length = 0;
  for (const [text, name = '', value = '?1'] of field.matchAll(member)) {
    if (inSeconds.has(name) && millisecondsOf(value) === null) return null;
    if (value === '?0') directives.delete(name);
    else directives.set(name, value === '?1' ? '' : value);
    length += text.length;
  }
  return length === field.length ? directives : null;
}

/** In milliseconds. The first value counts, and an invalid one is ignored (RFC 9111 5.1). */
export function ageOf(headers: HeaderList): number | null {
  return millisecondsOf(headers.get('age')?.split(/[,;]/, 1)[0]?.trim());
}

/** Converts delta-seconds; null if absent or invalid. */
export function millisecondsOf(seconds: string | undefined): number | null {
  return seconds !== undefined && /^\d+$/.test(seconds) ? Math.min(Number(seconds), maxSeconds) * 1000 : null;
}

/** The three formats of RFC 9110 5.6.7, else null. Date.parse() alone would read `Expires: 3600` as a year. */
export function timeOf(date: string | undefined): number | null {
  if (date === undefined) return null;
  const isAsctime = /^\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}$/.test(date);
  const isOther = /^(?:\w{3,9}, \d\d? \w{3} |\w{6,9}, \d\d?-\w{3}-)\d{2,4} \d\d:\d\d:\d\d GMT$/i.test(date);
  if (!isAsctime && !isOther) return null;
  const time = Date.parse(isAsctime ? `${date} GMT` : date);
  return Number.isNaN(time) ? null : time;
}

/** Null unless there is exactly one valid ETag (RFC 9110 8.8.3). */
export function etagOf(headers: HeaderList): string | null {
  const etag = headers.getAll('etag').join(',');
  return /^(?:W\/)?"[^"]*"$/.test(etag) ? etag : null;
}

/** Members of a list that is separated by commas or spaces. */
export function membersOf(headers: HeaderList, name: string): string[] {
  return headers.getAll(name).flatMap((line) => line.match(/[^ \t,]+/g) ?? []);
}

/** The name in a `name=value` pair of a cookie or a query. */
export function nameOf(pair: string): string {
  const equals = pair.indexOf('=');
  return (equals === -1 ? pair : pair.slice(0, equals)).trim();
}
