// The paths that merged owners have for one host pattern, in the order of the Gateway API:
//
//   exact path ─▶ regular expression ─▶ longest prefix ─▶ method ─▶ most headers ─▶ most queries ─▶ older owner ─▶ position
//
// The specification does not define where expressions rank. If they came after prefixes, a rule for `/` would hide all
// of them. A lookup costs one map access per path segment. Expressions are tried one by one.
//
// The paths of a Gateway with Envoy Gateway's order have `matchOrder`, which replaces method, headers and queries.

import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { hasQuery } from '#proxy/common/primitives/paths/request-path.ts';
import { type Conditions, headersHold, queriesHold } from './conditions.ts';
import type { CompiledHost } from './hosts/host.ts';
import { comparePrecedence, type OwnerRouter } from './owner.ts';
import { type CompiledPath, type CompiledRule, takesShare } from './rule.ts';

export interface Entry<T> {
  readonly owner: OwnerRouter<T>;
  readonly rule: CompiledRule<T>;
  readonly path: CompiledPath<T>;
  /** How specific the path is. The higher rank wins. */
  readonly rank: number;
}

export interface Asked {
  readonly head: RequestHead;
  readonly host: string;
  /** The decoded, normalized path. */
  readonly text: string;
}

/** Greater than the length of any path. */
const regexpRank = 2 ** 17;
const exactRank = regexpRank + 1;

/** How specific a path is; higher wins. A prefix counts by its length, and a path without any text comes last. */
export function pathRank<T>({ exact, prefix, regexp, regexpLength }: CompiledPath<T>): number {
  if (exact !== '') return exactRank;
  if (regexp !== null) return regexpLength === 0 ? regexpRank : regexpLength;
  return prefix === '' ? -1 : withoutSlash(prefix).length;
}

export class MatchIndex<T> {
  readonly host: CompiledHost;
  size = 0;
  /** Number of entries whose owners have `keepsHosts`. */
  keepers = 0;
  /** The `certificateNamespaces` of the owners, each with its number of entries. Null until an owner sets any. */
  certificateNamespaces: Map<string, number> | null = null;
  /**
   * The entries by exact path. The map is created on demand, because a table can have thousands of hosts, and most have
   * no exact path.
   */
  private exact: Map<string, Entry<T>[]> | null = null;
  /** By prefix without a trailing slash. */
  private readonly prefixes = new Map<string, Entry<T>[]>();
  private readonly expressions: Entry<T>[] = [];
  /** Bounds the cost of a long path. It never shrinks. */
  private maxPrefixLength = 0;

  constructor(host: CompiledHost) {
    this.host = host;
  }

  add(entry: Entry<T>): void {
    const { path } = entry;
    const placeIn = (list: readonly Entry<T>[]): number =>
      list.findLastIndex((other) => compare(other, entry) <= 0) + 1;
    if (path.regexp === null) {
      const [map, key] = this.placeOf(path);
      const list = map.get(key);
      // Most lists keep a single entry. Adding it to an empty array would reserve room for 17.
      if (list === undefined) map.set(key, [entry]);
      else list.splice(placeIn(list), 0, entry);
      this.maxPrefixLength = Math.max(this.maxPrefixLength, path.prefix.length);
    } else {
      this.expressions.splice(placeIn(this.expressions), 0, entry);
    }
    this.count(entry, 1);
  }

  /** The entry must have been added. */
  remove(entry: Entry<T>): void {
    const [map, key] = this.placeOf(entry.path);
    const list = entry.path.regexp === null ? (map.get(key) ?? []) : this.expressions;
    list.splice(list.indexOf(entry), 1);
    if (map.get(key)?.length === 0) map.delete(key);
    this.count(entry, -1);
  }

  private count({ owner: { content } }: Entry<T>, change: 1 | -1): void {
    this.size += change;
    if (content.keepsHosts === true) this.keepers += change;
    for (const namespace of content.certificateNamespaces ?? []) {
      const counts = (this.certificateNamespaces ??= new Map<string, number>());
      const entries = (counts.get(namespace) ?? 0) + change;
      if (entries === 0) counts.delete(namespace);
      else counts.set(namespace, entries);
    }
  }

  /** Throws EffortError. */
  find(asked: Asked): Entry<T> | null {
    const { text } = asked;
    const exact = firstAccepting(this.exact?.get(text), asked);
    if (exact !== null) return exact;
    const prefixed = this.byPrefix(asked);
    for (const entry of this.expressions) {
      if (prefixed !== null && compare(prefixed, entry) < 0) break;
      if (entry.path.regexp?.test(text) === true && accepts(entry, asked)) return entry;
    }
    return prefixed;
  }

  private byPrefix(asked: Asked): Entry<T> | null {
    const { text } = asked;
    let end = text.length <= this.maxPrefixLength ? text.length : text.lastIndexOf('/', this.maxPrefixLength);
    for (; end > 0; end = text.lastIndexOf('/', end - 1)) {
      const found = firstAccepting(this.prefixes.get(text.slice(0, end)), asked);
      if (found !== null) return found;
    }
    return firstAccepting(this.prefixes.get(''), asked);
  }

  private placeOf({ exact, prefix }: CompiledPath<T>): [Map<string, Entry<T>[]>, string] {
    return exact === '' ? [this.prefixes, withoutSlash(prefix)] : [(this.exact ??= new Map()), exact];
  }
}

/** Negative if `a` has more conditions, compared in order of precedence. */
export function compareConditions<T>(a: CompiledPath<T>, b: CompiledPath<T>): number {
  return (
    Math.sign(b.methods.length) - Math.sign(a.methods.length) ||
    countOf(b.headers) - countOf(a.headers) ||
    countOf(b.queries) - countOf(a.queries)
  );
}

function compare<T>(a: Entry<T>, b: Entry<T>): number {
  return (
    b.rank - a.rank ||
    compareWithinRank(a.path, b.path) ||
    comparePrecedence(a.owner.precedence, b.owner.precedence) ||
    a.owner.ruleNames.indexOf(a.rule.name) - b.owner.ruleNames.indexOf(b.rule.name) ||
    a.path.index - b.path.index
  );
}

function compareWithinRank<T>(a: CompiledPath<T>, b: CompiledPath<T>): number {
  if (a.matchOrder === null && b.matchOrder === null) return compareConditions(a, b);
  const [first, second] = [matchOrderOf(a), matchOrderOf(b)];
  return first.reduce((order, weight, at) => order || (second[at] ?? 0) - weight, 0);
}

/** Greater than any number of headers. */
const methodWeight = 2 ** 17;

/**
 * The weights are: extra length, headers, exact headers, queries, exact queries. Gateways with both orders can share a host,
 * so a path without `matchOrder` gets weights that agree with compareConditions().
 */
function matchOrderOf<T>({ matchOrder, methods, headers, queries }: CompiledPath<T>): readonly number[] {
  const weight = Math.sign(methods.length) * methodWeight + countOf(headers);
  return matchOrder ?? [0, weight, weight, countOf(queries), countOf(queries)];
}

function firstAccepting<T>(entries: readonly Entry<T>[] | undefined, asked: Asked): Entry<T> | null {
  if (entries !== undefined) for (const entry of entries) if (accepts(entry, asked)) return entry;
  return null;
}

function accepts<T>({ rule, path }: Entry<T>, { head, host }: Asked): boolean {
  const { methods, headers, queries } = path;
  if (head.listenerFilters !== undefined && head.listenerFilters !== rule.listenerFilters) return false;
  if (methods.length > 0 && !methods.includes(head.method)) return false;
  // Unlike in an HTTPServer, a missing value differs from an empty value: `.*` tests for presence.
  if (headers !== null) {
    for (const { key } of headers.entries) if (key !== 'host' && !head.headers.has(key)) return false;
    if (!headersHold(headers, withHost(head))) return false;
  }
  if (queries !== null) {
    for (const { key } of queries.entries) if (!hasQuery(head.target, key)) return false;
    if (!queriesHold(queries, head.target)) return false;
  }
  for (const { kind, value } of rule.exceptHosts) {
    if (kind === 'exact' ? host === value : host.endsWith(value)) return false;
  }
  return takesShare(path, head.headers);
}

/** `Host` is not in the list of headers. */
function withHost({ authority, headers }: RequestHead): Pick<HeaderList, 'get'> {
  return { get: (name) => (name === 'host' ? authority : headers.get(name)) };
}

function countOf(conditions: Conditions | null): number {
  return conditions?.entries.length ?? 0;
}

function withoutSlash(prefix: string): string {
  return prefix.endsWith('/') ? prefix.slice(0, -1) : prefix;
}
