// The state of one lookup: the best candidate so far and the conditions that failed. The latter determine the status if
// nothing matches, in the order 403, 400, 405, 404.

import { anonymousCaller } from '#proxy/common/contract/mesh-identity.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { headersHold, queriesHold } from './conditions.ts';
import { Captures } from './captures.ts';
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
  private head: RequestHead = noRequest;
  private realIp = '';
  /** Headers and queries are part of what a path matches, so a request that lacks them gets 404. */
  private conditionsSelect = false;
  private ipDenied = false;
  private conditionFailed = false;
  private methodRefused = false;
  private checkedRule: CompiledRule<T> | null = null;
  private checkedRuleAllows = false;

  begin(head: RequestHead, realIp: string, text: string, conditionsSelect: boolean): void {
    this.conditionsSelect = conditionsSelect;
    this.best = Infinity;
    this.rule = null;
    this.path = null;
    this.pattern = null;
    this.head = head;
    this.realIp = realIp;
    this.text = text;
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
    this.checkedRule = null;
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
