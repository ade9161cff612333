// Maps host patterns to values. The cost of a lookup depends on the number of labels in the host, not on the number of
// hosts. A listener uses it to choose an owner, and an owner uses it to find its rules.

import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import type { CompiledHost } from './host.ts';
import {
  type Compare,
  type Listed,
  OrderedList,
  addAt,
  firstOf,
  removeAt,
  withValue,
  withoutValue,
} from '../ordered-list.ts';

/** A pattern that cannot be indexed and must be tested against each host. */
interface Pattern<V extends object> {
  readonly host: CompiledHost;
  values: Listed<V>;
}

type Lists<V extends object> = Map<string, Listed<V>>;

/** Greater than the length of any wildcard. */
const exactSpecificity = 1024;
export const regexpSpecificity = 1;

/** Higher wins. */
export function specificityOf({ kind, value }: CompiledHost): number {
  if (kind === 'exact') return exactSpecificity;
  if (kind === 'any') return 0;
  return kind === 'regexp' ? regexpSpecificity : regexpSpecificity + value.length;
}

/** Values with the same pattern are sorted by `compare`. */
export class HostIndex<V extends object> {
  private readonly compare: Compare<V>;
  private readonly exact: Lists<V> = new Map();
  /** Wildcards whose literal part begins (or ends) at a dot, as nearly all do. */
  private readonly suffixes: Lists<V> = new Map();
  private readonly prefixes: Lists<V> = new Map();
  /** Single-label wildcards, keyed by their suffix. */
  private readonly labels: Lists<V> = new Map();
  private maxSuffixLength = 0;
  private maxPrefixLength = 0;
  /** All other wildcards (`*foo.io`), longest first. */
  private readonly odd: Pattern<V>[] = [];
  private readonly regexps = new Map<string, Pattern<V>>();
  /** Length of the pattern that bestWildcard() found last. */
  private wildcardLength = 0;
  private any: Listed<V> | null = null;

  constructor(compare: Compare<V>) {
    this.compare = compare;
  }

  add(host: CompiledHost, value: V): void {
    const lists = this.listsOf(host);
    if (lists !== null) {
      addAt(lists, host.value, value, this.compare);
      if (host.kind === 'suffix') this.maxSuffixLength = Math.max(this.maxSuffixLength, host.value.length);
      if (host.kind === 'prefix') this.maxPrefixLength = Math.max(this.maxPrefixLength, host.value.length);
    } else if (host.kind === 'any') {
      this.any = withValue(this.any, value, this.compare);
    } else {
      this.addTried(host, value);
    }
  }

  remove(host: CompiledHost, value: V): void {
    const lists = this.listsOf(host);
    if (lists !== null) {
      removeAt(lists, host.value, value);
      return;
    }
    if (host.kind === 'any') {
      if (this.any !== null) this.any = withoutValue(this.any, value);
      return;
    }
    const pattern = this.triedOf(host);
    if (pattern === undefined) return;
    const left = withoutValue(pattern.values, value);
    if (left !== null) pattern.values = left;
    else if (host.kind === 'regexp') this.regexps.delete(host.key);
    else this.odd.splice(this.odd.indexOf(pattern), 1);
  }

  has(host: CompiledHost): boolean {
    const lists = this.listsOf(host);
    if (lists !== null) return lists.has(host.value);
    return host.kind === 'any' ? this.any !== null : this.triedOf(host) !== undefined;
  }

  /** Writes all matching values to `out`, possibly with duplicates, and returns their count. */
  collect(host: string, out: V[]): number {
    let n = append(this.exact.get(host), out, 0);
    if (this.labels.size > 0) n = append(this.labelsOf(host), out, n);
    if (this.suffixes.size > 0) {
      for (let dot = this.firstSuffix(host); dot !== -1; dot = host.indexOf('.', dot + 1)) {
        n = append(this.suffixes.get(host.slice(dot)), out, n);
      }
    }
    if (this.prefixes.size > 0) {
      for (let dot = this.lastPrefix(host); dot !== -1; dot = dotBefore(host, dot)) {
        n = append(this.prefixes.get(host.slice(0, dot + 1)), out, n);
      }
    }
    for (const pattern of this.odd) {
      if (wildcardMatches(pattern.host, host)) n = append(pattern.values, out, n);
    }
    if (this.regexps.size > 0) {
      for (const pattern of this.regexps.values()) {
        if (expressionMatches(pattern.host, host)) n = append(pattern.values, out, n);
      }
    }
    return this.any === null ? n : append(this.any, out, n);
  }

  /** The first value of the most specific pattern: exact, longest wildcard, regular expression, any. */
  best(host: string): V | null {
    const exact = this.exact.get(host);
    if (exact !== undefined) return firstOf(exact);
    return this.bestWildcard(host) ?? this.bestRegexp(host) ?? (this.any === null ? null : firstOf(this.any));
  }

  /** The specificityOf() value of the pattern that best() chooses; negative if there is none. */
  specificity(host: string): number {
    if (this.exact.has(host)) return exactSpecificity;
    if (this.bestWildcard(host) !== null) return regexpSpecificity + this.wildcardLength;
    if (this.bestRegexp(host) !== null) return regexpSpecificity;
    return this.any === null ? -1 : 0;
  }

  /** The pattern that best() chooses, as text: `a.io`, `*.a.io`, `a.*`, `~expression` or `*`. Empty if there is none. */
  patternOf(host: string): string {
    if (this.exact.has(host)) return host;
    if (this.bestWildcard(host) !== null) {
      const suffix = host.slice(-this.wildcardLength);
      const isOdd = ({ host: { kind, value } }: Pattern<V>): boolean => kind === 'suffix' && value === suffix;
      const isSuffix = this.suffixes.has(suffix) || this.labels.has(suffix) || this.odd.some(isOdd);
      return isSuffix ? `*${suffix}` : `${host.slice(0, this.wildcardLength)}*`;
    }
    const regexp = [...this.regexps.values()].find((pattern) => expressionMatches(pattern.host, host));
    return regexp === undefined ? (this.any === null ? '' : '*') : `~${regexp.host.value}`;
  }

  private bestWildcard(host: string): V | null {
    let best: V | null = null;
    let length = 0;
    if (this.suffixes.size > 0) {
      for (let dot = this.firstSuffix(host); dot !== -1 && best === null; dot = host.indexOf('.', dot + 1)) {
        const values = this.suffixes.get(host.slice(dot));
        if (values === undefined) continue;
        best = firstOf(values);
        length = host.length - dot;
      }
    }
    if (this.labels.size > 0) {
      // A single-label wildcard ends at the first dot, so no suffix that begins at a dot is longer.
      const values = this.labelsOf(host);
      const found = values === undefined ? null : firstOf(values);
      const rest = host.length - host.indexOf('.');
      if (found !== null && (best === null || rest > length || this.compare(found, best) < 0)) {
        best = found;
        length = rest;
      }
    }
    if (this.prefixes.size > 0) {
      for (let dot = this.lastPrefix(host); dot !== -1; dot = dotBefore(host, dot)) {
        const values = this.prefixes.get(host.slice(0, dot + 1));
        if (values === undefined) continue;
        const found = firstOf(values);
        if (best === null || dot + 1 > length || (dot + 1 === length && this.compare(found, best) < 0)) {
          best = found;
          length = dot + 1;
        }
        break;
      }
    }
    for (const { host: pattern, values } of this.odd) {
      if (best !== null && pattern.value.length < length) break;
      if (!wildcardMatches(pattern, host)) continue;
      if (best === null || pattern.value.length > length || this.compare(firstOf(values), best) < 0) {
        best = firstOf(values);
        length = pattern.value.length;
      }
    }
    this.wildcardLength = length;
    return best;
  }

  /** If several expressions match, the value that sorts first wins. */
  private bestRegexp(host: string): V | null {
    let best: V | null = null;
    if (this.regexps.size === 0) return null;
    for (const { host: pattern, values } of this.regexps.values()) {
      const first = firstOf(values);
      if (best !== null && this.compare(first, best) >= 0) continue;
      if (expressionMatches(pattern, host)) best = first;
    }
    return best;
  }

  private labelsOf(host: string): Listed<V> | undefined {
    const dot = host.indexOf('.');
    return dot > 0 ? this.labels.get(host.slice(dot)) : undefined;
  }

  /** First dot at which a known suffix could begin. This bounds the cost of a long host by the longest pattern. */
  private firstSuffix(host: string): number {
    return host.indexOf('.', Math.max(0, host.length - this.maxSuffixLength));
  }

  private lastPrefix(host: string): number {
    return host.lastIndexOf('.', this.maxPrefixLength - 1);
  }

  /** The map that indexes a pattern, or null if it cannot be indexed. */
  private listsOf(host: CompiledHost): Lists<V> | null {
    if (host.kind === 'exact') return this.exact;
    if (host.kind === 'label') return this.labels;
    if (host.kind === 'suffix' && host.value.startsWith('.')) return this.suffixes;
    return host.kind === 'prefix' && host.value.endsWith('.') ? this.prefixes : null;
  }

  private triedOf(host: CompiledHost): Pattern<V> | undefined {
    if (host.kind === 'regexp') return this.regexps.get(host.key);
    return this.odd.find((pattern) => pattern.host.key === host.key);
  }

  private addTried(host: CompiledHost, value: V): void {
    const known = this.triedOf(host);
    if (known !== undefined) {
      known.values = withValue(known.values, value, this.compare);
    } else if (host.kind === 'regexp') {
      this.regexps.set(host.key, { host, values: value });
    } else {
      const shorter = this.odd.findIndex((other) => other.host.value.length < host.value.length);
      this.odd.splice(shorter === -1 ? this.odd.length : shorter, 0, { host, values: value });
    }
  }
}

/** Hosts are short, and other owners' expressions must not use up this request's regexp budget. */
function expressionMatches({ regexp }: CompiledHost, host: string): boolean {
  beginEffort();
  return regexp?.test(host) === true;
}

function wildcardMatches(pattern: CompiledHost, host: string): boolean {
  return pattern.kind === 'suffix' ? host.endsWith(pattern.value) : host.startsWith(pattern.value);
}

function dotBefore(host: string, dot: number): number {
  return dot === 0 ? -1 : host.lastIndexOf('.', dot - 1);
}

function append<V extends object>(values: Listed<V> | undefined, out: V[], at: number): number {
  if (values === undefined) return at;
  if (values instanceof OrderedList) for (const value of values.values) out[at++] = value;
  else out[at++] = values;
  return at;
}
