// The state of one lookup: the best candidate so far and the conditions that failed. The latter determine the status if
// nothing matches, in the order 403, 400, 405, 404.
//
// If paths have address lists, a first pass collects those that match the request and refuse its client. They bar wider
// paths in the second pass.

import { anonymousCaller } from '#proxy/common/contract/mesh-identity.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { headersHold, queriesHold } from './conditions.ts';
import { Captures } from './captures.ts';
import type { Acceptor } from './pattern-tree.ts';
import { isBarredBy, type Matched } from './refused-paths.ts';
import type { RouteMatch } from './route-match.ts';
import { type CompiledPath, type CompiledRule, type PatternPath, takesShare } from './rule.ts';

const noRequest: RequestHead = { method: '', target: '', authority: '', scheme: 'http', headers: new HeaderList() };

export class Search<T> {
  /** Order number of the best candidate; lower wins. */
  best = Infinity;
  rule: CompiledRule<T> | null = null;
  path: CompiledPath<T> | null = null;
  /** Set together with `path` under the RadixTree semantics. */
  pattern: PatternPath<T> | null = null;
  /** What the pattern captured. */
  values: readonly string[] = [];
  text = '';
  host = '';
  /** The paths that match the request, and whose address list, or that of their rule, refuses the client. */
  readonly refusals: Matched<T>[] = [];
  private head: RequestHead = noRequest;
  private realIp = '';
  /** Headers and queries are part of what a path matches, so a request that lacks them gets 404. */
  private conditionsSelect = false;
  private ipDenied = false;
  private conditionFailed = false;
  private methodRefused = false;
  private checkedRule: CompiledRule<T> | null = null;
  private checkedRuleAllows = false;
  /** The tree that is being searched. The two acceptors read these fields, so that a lookup creates no closure. */
  private treeOrder = 0;
  private treeRule: CompiledRule<T> | null = null;
  private readonly acceptor: Acceptor<PatternPath<T>> = {
    accepts: (entry) =>
      this.accepts(entry.path) &&
      this.treeRule !== null &&
      !this.isBarred(this.treeOrder, this.treeRule, entry.path, entry),
  };
  /** Accepts nothing, so that it sees every pattern that matches. */
  private readonly collector: Acceptor<PatternPath<T>> = {
    accepts: ({ path, pattern }) => {
      const { treeOrder: order, treeRule: rule } = this;
      if (rule !== null && this.refuses(rule, path)) this.noteRefusal({ order, rule, path, pattern });
      return false;
    },
  };

  begin(head: RequestHead, realIp: string, text: string, conditionsSelect: boolean): void {
    this.conditionsSelect = conditionsSelect;
    this.best = Infinity;
    this.rule = null;
    this.path = null;
    this.pattern = null;
    this.head = head;
    this.realIp = realIp;
    this.text = text;
    if (this.refusals.length > 0) this.refusals.length = 0;
    this.ipDenied = false;
    this.conditionFailed = false;
    this.methodRefused = false;
    this.checkedRule = null;
  }

  take(order: number, rule: CompiledRule<T>, path: CompiledPath<T>, pattern: PatternPath<T> | null): void {
    this.best = order;
    this.rule = rule;
    this.path = path;
    this.pattern = pattern;
  }

  /** For the search of one tree of patterns. `findsRefusals`: the search belongs to the first pass. */
  inTree(order: number, rule: CompiledRule<T>, findsRefusals: boolean): Acceptor<PatternPath<T>> {
    this.treeOrder = order;
    this.treeRule = rule;
    return findsRefusals ? this.collector : this.acceptor;
  }

  /** Whether a list of the rule or of the path refuses the client, and the request meets the path's other conditions. */
  refuses(rule: CompiledRule<T>, path: CompiledPath<T>): boolean {
    const { realIp, head } = this;
    if (this.admits(rule) && path.ipFilter?.allows(realIp) !== false) return false;
    return (path.methods.length === 0 || path.methods.includes(head.method)) && this.holds(path);
  }

  noteRefusal(refusing: Matched<T>): void {
    this.refusals.push(refusing);
    this.ipDenied = true;
  }

  isBarred(order: number, rule: CompiledRule<T>, path: CompiledPath<T>, pattern: PatternPath<T> | null): boolean {
    if (this.refusals.length === 0) return false;
    const taker = { order, rule, path, pattern: pattern?.pattern ?? null };
    return this.refusals.some((refusing) => isBarredBy(refusing, taker, this));
  }

  /** Checks the rule's ipFilter and records a denial. */
  admits(rule: CompiledRule<T>): boolean {
    if (rule.ipFilter === null) return true;
    if (rule !== this.checkedRule) {
      this.checkedRule = rule;
      this.checkedRuleAllows = rule.ipFilter.allows(this.realIp);
      if (!this.checkedRuleAllows) this.ipDenied = true;
    }
    return this.checkedRuleAllows;
  }

  /** Conditions of a path whose text matched, in Easegress's order. */
  accepts(path: CompiledPath<T>): boolean {
    if (path.callers !== null && !path.callers.has(this.head.caller ?? anonymousCaller)) return false;
    if (path.methods.length > 0 && !path.methods.includes(this.head.method)) {
      this.methodRefused ||= !this.conditionsSelect || this.holds(path);
      return false;
    }
    if (!this.holds(path)) {
      this.conditionFailed = !this.conditionsSelect;
      return false;
    }
    if (path.ipFilter !== null && !path.ipFilter.allows(this.realIp)) {
      this.ipDenied = true;
      return false;
    }
    return takesShare(path, this.head.headers);
  }

  private holds({ headers, queries }: CompiledPath<T>): boolean {
    if (headers !== null && !headersHold(headers, this.head.headers)) return false;
    return queries === null || queriesHold(queries, this.head.target);
  }

  /** Writes the result and releases the request. */
  finish(out: RouteMatch<T>): ProxyErrorCode | null {
    const { path, pattern, rule } = this;
    this.head = noRequest;
    this.rule = null;
    this.path = null;
    this.pattern = null;
    this.checkedRule = this.treeRule = null;
    if (this.refusals.length > 0) this.refusals.length = 0;
    if (path === null) {
      if (this.ipDenied) return 'IpDenied';
      if (this.conditionFailed) return 'ConditionFailed';
      return this.methodRefused ? 'MethodNotAllowed' : 'NoRoute';
    }
    out.rule = rule;
    out.path = path;
    out.slot = path.slot;
    if (pattern !== null) {
      out.rewrite = pattern.rewrite;
      if (!pattern.pattern.isStatic) out.captures = new Captures(pattern.pattern, this.values);
    }
    if (path.redirect !== null) return null;
    if (path.through?.some(({ current }) => current === null) === true) return 'RouteUnavailable';
    if (path.after?.some(({ pipeline }) => pipeline.current === null) === true) return 'RouteUnavailable';
    return path.slot === null || path.slot.current === null ? 'RouteUnavailable' : null;
  }
}
