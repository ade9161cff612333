// Builds rewritten paths. No part taken from the request may escape the prefix before it, however the server reads the
// result. The result is checked, not the request, because a rewrite can cut `..` out of a harmless name such as
// `/api../x`.

import { decodedPathOf } from './decoded-path.ts';
import type { Regexp } from '../text/regexp.ts';
import { escapeInPath } from './request-path.ts';

export const prefixEscapeMessage = 'the rewritten path would leave its prefix';

/** Joins literal text (even indexes) and text from the request (odd indexes). Null if the latter escapes its prefix. */
export function joinedPath(pieces: readonly string[]): string | null {
  let path = '';
  for (const piece of pieces) path += piece;
  if (hasParentSegment(path) && ascends(path, pieces)) return null;
  return path.startsWith('/') ? path : `/${path}`;
}

/** Like joinedPath(), for the matches of `regexp` in the decoded path. Copied text keeps `%2F` and `%3B`. */
export function replacedPath(path: string, regexp: Regexp, replacement: string): string | null {
  const text = decodedPathOf(path);
  const source = text === path ? text : withMarkedEscapes(path);
  const pieces = regexp.replacedPieces(text, replacement, source);
  return pieces.join('') === source ? path : joinedPath(pieces.map(escapeInPath));
}

/** Decodes the path, with a surrogate for each `%2F` and `%3B`, which escapeInPath() restores. */
export function withMarkedEscapes(path: string): string {
  const parts = path.split(/%(2f|3b)/i);
  return parts.map((part, at) => (at % 2 === 0 ? decodedPathOf(part) : part[0] === '2' ? '\udc2f' : '\udc3b')).join('');
}

/** Without its prefix, `/api//a/admin` would begin with `//`, which Node's URL reads as `/admin` on host `a`. */
export function withoutHost(rewritten: string, path: string): string {
  const second = rewritten.charCodeAt(1);
  if ((second !== 0x2f && second !== 0x5c) || rewritten === path || !/\/\/|\\/.test(path)) return rewritten;
  return rewritten.replace(/^[/\\]+/, '/');
}

const parentSegment = /(?:^|[/\\]|%2f|%5c)(?:\.|%2e){2}(?:$|[/\\;]|%2f|%5c)/i;

/** Whether any server finds `..` in the raw path. */
export function hasParentSegment(path: string): boolean {
  return parentSegment.test(path);
}

/** Tracks the lowest depth that any server could reach, counted from the start of each piece from the request. */
function ascends(path: string, pieces: readonly string[]): boolean {
  const starts: number[] = [];
  let length = 0;
  for (const [index, piece] of pieces.entries()) {
    if (index % 2 === 1 && piece !== '') starts.push(length);
    length += piece.length;
  }
  let depth = Infinity;
  let from = 0;
  let next = 0;
  for (const segment of path.split('/')) {
    const end = from + segment.length;
    let isShared = false;
    for (; (starts[next] ?? Infinity) < end; next++) {
      depth = 0;
      isShared = (starts[next] as number) > from;
    }
    const names = segment.split(/\\|%2f|%5c/i).map((name) => name.replace(/;.*/, '').replaceAll(/%2e/gi, '.'));
    const ups = names.filter((name) => name === '..').length;
    // A segment that began before the piece belongs to the prefix.
    if (ups === 0 && !isShared && names[0] !== '' && names[0] !== '.') depth++;
    depth -= ups;
    if (depth < 0) return true;
    from = end + 1;
  }
  return false;
}
