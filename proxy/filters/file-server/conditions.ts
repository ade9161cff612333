// Evaluates conditional requests (RFC 9110 13).

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export interface Validators {
  readonly etag: string;
  /** Whole seconds since 1970. NaN if unknown, so that dates in conditions never match. */
  readonly modified: number;
}

/** The response status, evaluated in the order of RFC 9110 13.2.2; 200 = send the file. */
export function evaluate(headers: HeaderList, file: Validators): 200 | 304 | 412 {
  const match = headers.getAll('if-match');
  if (match.length > 0) {
    if (!names(match, file.etag, true)) return 412;
  } else if (file.modified > secondsOf(headers.get('if-unmodified-since'), Number.POSITIVE_INFINITY)) {
    return 412;
  }
  const noneMatch = headers.getAll('if-none-match');
  if (noneMatch.length > 0) return names(noneMatch, file.etag, false) ? 304 : 200;
  return file.modified <= secondsOf(headers.get('if-modified-since'), Number.NEGATIVE_INFINITY) ? 304 : 200;
}

/** Whether the client's copy is still current, so that a range may be served. */
export function allowsRange(headers: HeaderList, file: Validators): boolean {
  const condition = headers.get('if-range');
  if (condition === undefined) return true;
  // A weak ETag never matches.
  return condition.includes('"') ? condition === file.etag : secondsOf(condition, Number.NaN) === file.modified;
}

function names(fields: readonly string[], etag: string, strong: boolean): boolean {
  const list = fields.join(',');
  if (list.trim() === '*') return true;
  return (list.match(/(?:W\/)?"[^"]*"/g) ?? []).some((tag) => tag === etag || (!strong && tag === `W/${etag}`));
}

function secondsOf(date: string | undefined, otherwise: number): number {
  const time = date === undefined ? Number.NaN : Date.parse(date);
  return Number.isNaN(time) ? otherwise : Math.floor(time / 1000);
}
