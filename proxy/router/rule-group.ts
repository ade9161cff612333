// The rules of one owner that have the same hosts, indexed by path. Exact paths are in a map and prefixes in a trie.
// Expressions and pattern trees are in a second trie, keyed by their literal prefix. Each index yields candidates in
// order, so a scan stops once it cannot beat the best match. The expensive indexes are scanned last.

import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import type { CompiledHost } from './hosts/host.ts';
import { type Listed, OrderedList, addAt, removeAt } from './ordered-list.ts';
import { type TrieNode, addToTrie, byOrder, createTrie, entryOf, removeFromTrie } from './prefix-trie.ts';
import { type CompiledPath, type CompiledRule, type PatternPath, isPlain } from './rule.ts';
import type { PatternTree } from './pattern-tree.ts';
import type { Search } from './search.ts';
import { placesOf, regexpOrder } from './longest-match.ts';

interface Candidate<T> {
  /** Sorts by rule, then by path. Smaller is earlier. */
  readonly order: number;
  /** True if the path has no conditions and no IP filter. */
  readonly free: boolean;
  /** The path's expression has to be tried. */
  readonly byRegexp: boolean;
  readonly rule: CompiledRule<T>;
  /** Null for a tree of patterns. */
  readonly path: CompiledPath<T> | null;
  readonly pattern: PatternPath<T> | null;
  readonly tree: PatternTree<PatternPath<T>> | null;
  /** The offset in the path at which the tree begins. */
  readonly treeAt: number;
}

/**
 * Range of order numbers for one rule: first its paths (at most 100,000), then its trees, longest static prefix first
 * (at most 4,096, see rule.ts). It is small enough that V8 keeps the numbers of 16,384 rules unboxed.
 */
const ruleSpan = 2 ** 17;

export class RuleGroup<T> {
  readonly hosts: readonly CompiledHost[];
  readonly hostsKey: string;
  /** Set if its only host is an exact host. */
  readonly soleHost: string | null;
  readonly takesAny: boolean;
  private readonly semantics: OwnerContent['semantics'];
  private exact: Map<string, Listed<Candidate<T>>> | null = null;
  /** No key of `exact` is longer. Most paths of requests are, and hashing a path costs more than routing it. */
  private longestExact = 0;
  /** Prefixes. Paths that match everything are under the empty prefix. */
  private prefixes: TrieNode<Candidate<T>> | null = null;
  private expressions: TrieNode<Candidate<T>> | null = null;
  /** Rules that filter addresses, by index. */
  private filtering: Map<number, CompiledRule<T>> | null = null;
  /** The number of rules in which the rule or a path filters addresses. */
  private listedRules = 0;
  /** Regular expressions under longest-match routing, best first. Several can have the same order number. */
  private ranked: Candidate<T>[] | null = null;
  private count = 0;

  constructor(hosts: readonly CompiledHost[], hostsKey: string, semantics: OwnerContent['semantics']) {
    this.hosts = hosts;
    this.hostsKey = hostsKey;
    const [only] = hosts;
    this.soleHost = hosts.length === 1 && only?.kind === 'exact' ? only.value : null;
    this.takesAny = hosts.some((host) => host.kind === 'any');
    this.semantics = semantics;
  }

  get isEmpty(): boolean {
    return this.count === 0;
  }

  add(index: number, rule: CompiledRule<T>): void {
    this.count++;
    if (hasLists(rule)) this.listedRules++;
    if (rule.ipFilter !== null) (this.filtering ??= new Map()).set(index, rule);
    if (this.semantics === 'radix') this.addPatterns(index, rule);
    else if (this.semantics === 'longest') for (const path of rule.paths) this.addElements(rule, path);
    else for (const path of rule.paths) this.addPath(index, rule, path);
  }

  remove(index: number, rule: CompiledRule<T>): void {
    this.count--;
    if (hasLists(rule)) this.listedRules--;
    this.filtering?.delete(index);
    if (this.semantics === 'longest') {
      this.ranked &&= this.ranked.filter((candidate) => candidate.rule !== rule);
      for (const path of rule.paths) {
        if (path.regexp !== null) continue;
        for (const { text, inside, order } of placesOf(path)) {
          if (inside) drop(this.prefixes, text, order);
          else this.removeExact(text, order);
        }
      }
      return;
    }
    if (this.semantics === 'radix') {
      const { statics, trees } = rule.patterns();
      for (const { text, path } of statics) this.removeExact(text, orderOf(index, path.path));
      for (const { prefix } of trees) drop(this.expressions, prefix, treeOrder(index, prefix));
      return;
    }
    for (const path of rule.paths) {
      const order = orderOf(index, path);
      if (path.exact !== '') this.removeExact(path.exact, order);
      if (path.prefix !== '' || isOpen(path)) drop(this.prefixes, path.prefix, order);
      if (path.regexp !== null) drop(this.expressions, path.regexpLiteral, order);
    }
  }

  /** Tells `search` of the paths that refuse the client. Call it for all groups before search(). */
  findRefusals(search: Search<T>): void {
    if (this.listedRules > 0) this.visit(search, tryRefusal);
  }

  /** Updates `search` if this group has a better match. */
  search(search: Search<T>): void {
    this.visit(search, tryCandidate);
    if (this.ranked !== null) for (const candidate of this.ranked) if (tryCandidate(candidate, search)) return;
  }

  private visit(search: Search<T>, visitor: Visitor<T>): void {
    if (this.exact !== null && search.text.length <= this.longestExact) {
      const exact = this.exact.get(search.text);
      if (exact !== undefined) scan(exact, search, visitor);
    }
    if (this.prefixes !== null) scanTrie(this.prefixes, search, visitor);
    if (this.expressions !== null) scanTrie(this.expressions, search, visitor);
  }

  /** Called if nothing matched. A rule that denies the address counts even if none of its paths match. */
  noteDenials(search: Search<T>): void {
    if (this.filtering === null) return;
    for (const rule of this.filtering.values()) search.admits(rule);
  }

  private addPath(index: number, rule: CompiledRule<T>, path: CompiledPath<T>): void {
    const candidate = candidateOf(orderOf(index, path), rule, path, null);
    if (path.exact !== '') this.addExact(path.exact, candidate);
    if (path.prefix !== '' || isOpen(path)) addToTrie((this.prefixes ??= createTrie()), path.prefix, candidate);
    if (path.regexp !== null) {
      addToTrie((this.expressions ??= createTrie()), path.regexpLiteral, { ...candidate, byRegexp: true });
    }
  }

  private addElements(rule: CompiledRule<T>, path: CompiledPath<T>): void {
    if (path.regexp !== null) {
      const candidate = { ...candidateOf(regexpOrder(path.regexpLength), rule, path, null), byRegexp: true };
      const ranked = (this.ranked ??= []);
      ranked.splice(ranked.findLastIndex((other) => !ranksBefore(candidate, other)) + 1, 0, candidate);
      return;
    }
    for (const { text, inside, order } of placesOf(path)) {
      const candidate = candidateOf(order, rule, path, null);
      if (inside) addToTrie((this.prefixes ??= createTrie()), text, candidate);
      else this.addExact(text, candidate);
    }
  }

  private addPatterns(index: number, rule: CompiledRule<T>): void {
    const { statics, trees } = rule.patterns();
    for (const { text, path: pattern } of statics) {
      this.addExact(text, candidateOf(orderOf(index, pattern.path), rule, pattern.path, pattern));
    }
    for (const { prefix, tree } of trees) {
      addToTrie((this.expressions ??= createTrie()), prefix, {
        order: treeOrder(index, prefix),
        free: false,
        byRegexp: false,
        rule,
        path: null,
        pattern: null,
        tree,
        treeAt: prefix.length,
      });
    }
  }

  private addExact(text: string, candidate: Candidate<T>): void {
    this.longestExact = Math.max(this.longestExact, text.length);
    addAt((this.exact ??= new Map()), text, candidate, byOrder);
  }

  private removeExact(text: string, order: number): void {
    const list = this.exact?.get(text);
    const candidate = list === undefined ? undefined : entryOf(list, order);
    if (this.exact !== null && candidate !== undefined) removeAt(this.exact, text, candidate);
  }
}

/** Returns true to end the scan of a list. */
type Visitor<T> = (candidate: Candidate<T>, search: Search<T>) => boolean;

/** Scans every key that the path begins with. */
function scanTrie<T>(root: TrieNode<Candidate<T>>, search: Search<T>, visitor: Visitor<T>): void {
  const { text } = search;
  let at = 0;
  for (let node: TrieNode<Candidate<T>> | null = root; node !== null; node = node.next(text, at)) {
    at += node.label.length;
    if (node.entries !== null) scan(node.entries, search, visitor);
  }
}

function scan<T>(candidates: Listed<Candidate<T>>, search: Search<T>, visitor: Visitor<T>): void {
  if (!(candidates instanceof OrderedList)) {
    visitor(candidates, search);
    return;
  }
  for (const candidate of candidates.values) {
    if (visitor(candidate, search)) return;
  }
}

/** Takes the candidate if it passes and is earlier than the best one. Returns true if no later candidate can be better. */
function tryCandidate<T>(candidate: Candidate<T>, search: Search<T>): boolean {
  const { order, path, rule, tree } = candidate;
  if (order >= search.best) return true;
  if (path === null) {
    if (tree === null || !search.admits(rule)) return false;
    const found = tree.find(search.text, candidate.treeAt, search.inTree(order, rule, false));
    if (found === null) return false;
    search.take(order, rule, found.path, found);
    search.values = tree.captured();
    return true;
  }
  if (candidate.byRegexp && path.regexp?.test(search.text) !== true) return false;
  if (!candidate.free && (!search.admits(rule) || !search.accepts(path))) return false;
  if (search.isBarred(order, rule, path, candidate.pattern)) return false;
  search.take(order, rule, path, candidate.pattern);
  return true;
}

function tryRefusal<T>(
  { free, order, rule, path, pattern, byRegexp, tree, treeAt }: Candidate<T>,
  search: Search<T>,
): false {
  if (free) return false;
  if (path === null) tree?.find(search.text, treeAt, search.inTree(order, rule, true));
  else if (search.refuses(rule, path) && (!byRegexp || path.regexp?.test(search.text) === true))
    search.noteRefusal({ order, rule, path, pattern: pattern?.pattern ?? null });
  return false;
}

function hasLists<T>({ ipFilter, paths }: CompiledRule<T>): boolean {
  return ipFilter !== null || paths.some((path) => path.ipFilter !== null);
}

/** Expressions of equal length are tried in reverse alphabetical order, as in ingress-nginx. */
function ranksBefore<T>(a: Candidate<T>, b: Candidate<T>): boolean {
  if (a.order !== b.order) return a.order < b.order;
  const [first = '', second = ''] = [a.path?.regexp?.pattern, b.path?.regexp?.pattern];
  return first === second ? a.rule.name < b.rule.name : first > second;
}

function candidateOf<T>(
  order: number,
  rule: CompiledRule<T>,
  path: CompiledPath<T>,
  pattern: PatternPath<T> | null,
): Candidate<T> {
  const free = rule.ipFilter === null && isPlain(path);
  return { order, free, byRegexp: false, rule, path, pattern, tree: null, treeAt: 0 };
}

function drop<T>(root: TrieNode<Candidate<T>> | null, key: string, order: number): void {
  if (root !== null) removeFromTrie(root, key, order);
}

function orderOf<T>(index: number, path: CompiledPath<T>): number {
  return index * ruleSpan + path.index;
}

function treeOrder(index: number, prefix: string): number {
  return (index + 1) * ruleSpan - 1 - prefix.length;
}

/** A path without any path field matches every request path. */
function isOpen<T>(path: CompiledPath<T>): boolean {
  return path.exact === '' && path.prefix === '' && path.regexp === null;
}
