// Decides whether a path may take a request that the address list of another path has refused. A list on `/admin` would
// protect nothing if `/` took the refused requests. Equal and narrower paths are deliberate, and take them.
//
// Both paths are known to match the request, so comparing what they name is enough. What cannot be shown to be narrower,
// such as most regular expressions, counts as wider.

import type { PathPattern } from './pattern.ts';
import { type CompiledPath, type CompiledRule, isPlain } from './rule.ts';

/** A path that matches the request. */
export interface Matched<T> {
  /** Lower numbers are tried first. */
  readonly order: number;
  readonly rule: CompiledRule<T>;
  readonly path: CompiledPath<T>;
  /** Set under the RadixTree semantics. */
  readonly pattern: PathPattern | null;
}

interface Asked {
  readonly host: string;
  readonly text: string;
}

export function isBarredBy<T>(refusing: Matched<T>, taker: Matched<T>, { host, text }: Asked): boolean {
  const [isInside, isAround] = [covers(refusing, taker, text), covers(taker, refusing, text)];
  // An earlier path keeps its precedence, unless it takes all requests of the other, whose list could then never act.
  if (taker.order < refusing.order) {
    const hidesAll = isPlain(taker.path) && taker.rule.ipFilter === null;
    return isAround && !isInside && hidesAll && taker.rule.hostsKey === refusing.rule.hostsKey;
  }
  if (!isInside) return true;
  return (
    isAround && (hostRank(taker.rule, host) < hostRank(refusing.rule, host) || asksLess(taker.path, refusing.path))
  );
}

/** Whether `outer` matches every request path that `inner` matches. */
function covers<T>(outer: Matched<T>, inner: Matched<T>, text: string): boolean {
  if (outer.pattern !== null && inner.pattern !== null) return coversPattern(outer.pattern, inner.pattern);
  const [wide, narrow] = [outer.path, inner.path];
  if (narrow.exact === text) return true;
  if (wide.exact === text) return false;
  const start = prefixFor(narrow, text) ?? narrow.regexpLiteral;
  const prefix = prefixFor(wide, text);
  if (prefix !== null) return prefix === '/' || start.startsWith(prefix);
  if (wide.regexp?.pattern === narrow.regexp?.pattern) return true;
  // An expression that matches a prefix and a path below it is taken to match all paths below it.
  return [start, `${start}/_`].every((sample) => wide.regexp?.test(sample) === true);
}

/** The prefix by which the path matches `text`. Null if its expression does. */
function prefixFor<T>({ prefix, regexp }: CompiledPath<T>, text: string): string | null {
  if (regexp === null) return prefix || '/';
  return prefix !== '' && text.startsWith(prefix) ? prefix : null;
}

function coversPattern(outer: PathPattern, inner: PathPattern): boolean {
  const narrow = segmentsOf(inner);
  return segmentsOf(outer).every((wide, index) => {
    const own = narrow[index] ?? '';
    if (wide.endsWith('*')) return own.startsWith(wide.slice(0, -1));
    return own === wide || !/[{*]/.test(own) || (wide === '{}' && !own.endsWith('*'));
  });
}

/** The parts between slashes, without the names of captures. */
function segmentsOf({ segments }: PathPattern): string[] {
  const texts = segments.map((segment) => {
    if (segment.kind === 'param') return `{${segment.source.replaceAll('/', '%2F')}}`;
    return segment.kind === 'static' ? segment.text : '*';
  });
  return texts.join('').split('/');
}

/** Higher if the rule names the host more exactly. */
function hostRank<T>({ hosts }: CompiledRule<T>, host: string): number {
  if (hosts.some(({ kind, value }) => kind === 'exact' && value === host)) return 2;
  return hosts.some(({ kind }) => kind === 'any') ? 0 : 1;
}

function asksLess<T>(path: CompiledPath<T>, other: CompiledPath<T>): boolean {
  const hasMoreMethods = path.methods.length === 0 || path.methods.some((method) => !other.methods.includes(method));
  return (
    (other.methods.length > 0 && hasMoreMethods) ||
    (other.headers !== null && path.headers === null) ||
    (other.queries !== null && path.queries === null)
  );
}
