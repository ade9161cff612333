// How servers interpret a path. nginx, Node and Tomcat differ on escaped slashes, dot segments, doubled slashes,
// backslashes and `;` parameters, so such a path has several readings. Code that decides by the path must check each
// reading:
//
//   all agree ─▶ the path stays as it is
//   else      ─▶ its tidy form, if the readings of that agree ─▶ its normal form, which has one reading ─▶ 400
//
// The readings of a path include those of both forms, so a later change to either form never undoes an earlier
// decision. Functions here take raw paths without a query, unless noted otherwise. Readings are decoded.

import { decodedPathOf } from './decoded-path.ts';
import { withSharedBudget } from '../text/regexp.ts';
import { rawPathOf } from './request-path.ts';

/** The request is at fault, and gets 400. */
export class PathError extends Error {
  override readonly name = 'PathError';
}

export const aboveRootMessage = 'the path leads above the root';

/** The path of a target that needs no decoding and has only one interpretation, as most do. */
export function plainPathOf(target: string): string | null {
  let slash = -2;
  for (let i = 0; i < target.length; i++) {
    const c = target.charCodeAt(i);
    if (c > 0x3f) {
      if (c === 0x5c || c > 0x7f) return null; // \
    } else if (c === 0x2f || c === 0x2e) {
      if (slash === i - 1) return null; // `//` and `/.`
      if (c === 0x2f) slash = i;
    } else if (c === 0x3f) {
      return target.slice(0, i);
    } else if (c === 0x25 || c === 0x3b) {
      return null; // % ;
    }
  }
  return target;
}

const ambiguous = /[;\\]|\/\/|%2f|%5c|\/(?:\.|%2e){1,2}(?:\/|$)/i;

export function isAmbiguous(path: string): boolean {
  return ambiguous.test(path);
}

/**
 * The form of `path` to send to the server: the first whose readings `agree`, or null if there is none. Throws
 * EffortError, because the regular expressions of all readings share one budget.
 */
export function unambiguousPath(
  path: string,
  agree: (readings: readonly string[], form: string) => boolean,
): string | null {
  if (!isAmbiguous(path)) return path;
  return withSharedBudget(() => {
    if (agree(readingsOf(path), path)) return path;
    const tidy = tidyForm(path);
    if (tidy === null) return null;
    return !isAmbiguous(tidy) || (tidy !== path && agree(readingsOf(tidy), tidy)) ? tidy : normalForm(tidy);
  });
}

/** The path of a target for code that decides once: decoded, in normal form, and with `..` ending at the root. */
export function normalizedPathOf(target: string): string {
  return plainPathOf(target) ?? decodedPathOf(withoutDots(separated(rawPathOf(target))).path);
}

/** Cached, because the router and the filters of a request look up the same path. */
let last = { path: '', readings: [''] };

/** Has no duplicates. The first reading is the path with only its escapes decoded. */
export function readingsOf(path: string): readonly string[] {
  if (path === last.path) return last.readings;
  const tidy = tidyForm(path) ?? path;
  const raw = new Set([...formsOf(path), ...(tidy === path ? [] : formsOf(tidy))]);
  last = { path, readings: [...new Set(Array.from(raw, decodedPathOf))] };
  return last.readings;
}

/** The paths that servers resolve it to. Each still needs to be decoded once. */
function formsOf(path: string): string[] {
  if (!isAmbiguous(path)) return [path];
  const slashed = path.replaceAll('\\', '/');
  const url = resolved(slashed);
  const relativeUrl = resolved(slashed.replace(/^\/{2,}[^/]*\/?/, '/'));
  const nginx = cleaned(withSlashes(path));
  const bare = path.replaceAll(/;[^/]*/g, '');
  return [
    // Routers that match the path as received, before or after decoding it.
    path,
    withEscapedSlashes(path),
    merged(path),
    // Node's URL, which treats a leading `//` as the start of a host, and file servers that build on its result.
    ...[url, relativeUrl].flatMap((one) => [one, withEscapedSlashes(one), cleaned(withSlashes(one))]),
    // nginx, also with `merge_slashes off` and on Windows. Node's path.normalize() leaves no slash for a last dot segment.
    nginx,
    resolved(withSlashes(path)),
    cleaned(withAllSlashes(path)),
    withSlashes(path).endsWith('/') ? nginx : nginx.replace(/(?<=.)\/$/, ''),
    // Tomcat with each of its settings for slashes, and the frameworks on it that leave dot segments alone.
    cleaned(bare),
    cleaned(withSlashes(bare)),
    cleaned(withAllSlashes(bare)),
    merged(withAllSlashes(bare)),
    withoutDots(separated(path)).path,
  ];
}

/** Changes only what almost no server treats as data. Escaped slashes and parameters are kept. */
function tidyForm(path: string): string | null {
  const { path: tidy, isAboveRoot } = withoutDots(merged(path.replaceAll('\\', '/')));
  return isAboveRoot ? null : tidy;
}

function normalForm(path: string): string | null {
  const { path: normal, isAboveRoot } = withoutDots(separated(path));
  return isAboveRoot ? null : normal;
}

/** Makes single slashes the only separators and removes parameters. In a name such as `a;b.pdf`, the `;` is escaped. */
function separated(path: string): string {
  const segments = withAllSlashes(path).split('/');
  return merged(segments.map((one) => (one.includes(';') ? withoutParameters(one) : one)).join('/'));
}

function withoutParameters(segment: string): string {
  const [name = '', ...parameters] = segment.split(';');
  const areParameters = /^(?:\.|%2e){0,2}$/i.test(name) || parameters.every((one) => /^[\w-]*(?:=|$)/.test(one));
  return areParameters ? name : segment.replaceAll(';', '%3B');
}

/**
 * The form that Envoy gives a path with `normalize_path`. Escaped slashes are kept. Unlike nginx, Envoy resolves dot
 * segments before it merges slashes. Applying the function twice changes nothing more.
 */
export function envoyForm(path: string, mergesSlashes: boolean): string {
  const escaped = path
    .replaceAll('\\', '/')
    // Decoding must not create a new escape, as it would from `%%36%31`.
    .replaceAll(/%(?![\da-f]{2})(?=(?:[\da-f]|%3\d|%[46][1-6]){2})/gi, '%25')
    .replaceAll(/%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f|7e)/gi, decodeURIComponent)
    .replaceAll(/["<>^`{|}\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const normal = resolved(escaped.replaceAll(/(?<=\/\.\.?);[^/]*/g, ''));
  return mergesSlashes ? merged(normal) : normal;
}

const merged = (path: string): string => path.replaceAll(/\/{2,}/g, '/');
const resolved = (path: string): string => withoutDots(path).path;
const cleaned = (path: string): string => resolved(merged(path));
const withSlashes = (path: string): string => path.replaceAll(/%2f/gi, '/');
const withAllSlashes = (path: string): string => path.replaceAll(/%2f|%5c|\\/gi, '/');
/** Escaped slashes stay escaped after decoding. */
const withEscapedSlashes = (path: string): string => path.replaceAll(/%2f/gi, '%252F');

const dotSegment = /\/(?:\.|%2e){1,2}(?:\/|$)/i;

/** RFC 3986 5.2.4. */
function withoutDots(path: string): { path: string; isAboveRoot: boolean } {
  if (!dotSegment.test(path)) return { path, isAboveRoot: false };
  const kept: string[] = [];
  let isAboveRoot = false;
  let isFolder = false;
  for (const segment of path.slice(1).split('/')) {
    const name = segment.includes('%') ? segment.replaceAll(/%2e/gi, '.') : segment;
    isFolder = name === '.' || name === '..';
    if (!isFolder) kept.push(segment);
    else if (name === '..' && kept.pop() === undefined) isAboveRoot = true;
  }
  return { path: `/${kept.join('/')}${isFolder && kept.length > 0 ? '/' : ''}`, isAboveRoot };
}
