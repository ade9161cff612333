// The rules of one owner, indexed for lookup. The result is the same as in Easegress's linear search: the first path of
// the first rule that meets all conditions wins. Unlike there, a refusal by an address list bars wider paths.
//
//   server ipFilter ─▶ groups of rules whose hosts match ─▶ candidates by path text ─▶ the first in order that passes
//       403                                                                          └▶ none: 403, 400, 405 or 404
//
// A rule can be replaced without rebuilding the others. There is no route cache: Easegress's cache ignores conditions,
// and a lookup here costs less than building a cache key.

import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import { SharedValues } from '#proxy/common/primitives/text/shared-texts.ts';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { type CompiledHost, hostOf } from './hosts/host.ts';
import { type IpFilter, compileIpFilter } from './clients/ip-filter.ts';
import { RuleGroups } from './rule-groups.ts';
import { Search } from './search.ts';
import type { CompiledRule } from './rule.ts';
import type { RouteMatch } from './route-match.ts';

/** Settings that many owners have in common. */
export type OwnerPolicy = Omit<OwnerContent, 'rules' | 'certificates' | 'precedence'>;

/** Thousands of Ingress hosts share a few combinations. */
const policies = new SharedValues<OwnerPolicy>();

/** Shared by all owners on the thread. Lookups are synchronous and leave no state behind. */
const sharedSearch = new Search<unknown>();

/** Throws RouterBuildError. */
export function compileOwner<T = unknown>(
  name: string,
  content: OwnerContent,
  rules: readonly CompiledRule<T>[],
): OwnerRouter<T> {
  return new OwnerRouter(name, content, rules);
}

export class OwnerRouter<T = unknown> {
  readonly name: string;
  readonly precedence: OwnerContent['precedence'];
  readonly ruleNames: readonly string[];
  readonly content: OwnerPolicy;
  readonly rules: CompiledRule<T>[];
  private readonly ipFilter: IpFilter | null;
  private readonly groups: RuleGroups<T>;
  /** Hosts of the rules replaced since the host table last fetched the changes. */
  private touched: Map<string, CompiledHost> | null = null;

  constructor(name: string, content: OwnerContent, rules: readonly CompiledRule<T>[]) {
    this.name = name;
    const { rules: ruleNames, precedence, certificates: _, ...policy } = content;
    this.ruleNames = ruleNames;
    this.precedence = precedence;
    this.content = policies.shared(policy);
    this.ipFilter = compileIpFilter(name, 'ipFilter', content.ipFilter);
    this.groups = new RuleGroups(content.semantics);
    this.rules = [...rules];
    if (content.semantics === 'radix') for (const rule of rules) rule.patterns();
    // The host table indexes the rules of all merged owners together.
    if (content.merged !== true) for (const [index, rule] of rules.entries()) this.groups.add(index, rule);
  }

  /** The hosts that its rules claim, possibly with duplicates. */
  hosts(): CompiledHost[] {
    return this.groups.hosts();
  }

  allows(address: string): boolean {
    return this.ipFilter?.allows(address) ?? true;
  }

  /**
   * Returns null and fills `out` on a match. Otherwise returns the cause, and `out` is partly filled. Throws
   * EffortError if the path or a value is too long for the owner's expressions. `text` is one reading of the path.
   */
  route(
    head: RequestHead,
    realIp: string,
    out: RouteMatch<T>,
    text = decodedPathOf(head.target),
  ): ProxyErrorCode | null {
    out.reset(this, text);
    if (this.ipFilter !== null && !this.ipFilter.allows(realIp)) return 'IpDenied';
    const host = hostOf(head.destination ?? head.authority);
    if (host === null) return 'NoRoute';

    // Owners of all instance types can share the search, because it is reset after each lookup.
    const search = sharedSearch as Search<T>;
    search.begin(head, realIp, out.text, this.content.semantics === 'longest');
    beginEffort();
    this.groups.search(host, search);
    return search.finish(out);
  }

  /**
   * Prepares the replacement of a rule and returns a function that commits it. The cost depends only on the two rules.
   * Throws RouterBuildError. Call the host table's update() after the commit.
   */
  replaceRule(index: number, rule: CompiledRule<T>): () => void {
    if (this.rules[index] === undefined) throw new RangeError(`owner ${this.name} has no rule ${index}`);
    if (this.content.semantics === 'radix') rule.patterns();
    return () => {
      const former = this.rules[index] as CompiledRule<T>;
      this.rules[index] = rule;
      if (this.content.merged === true) return;
      this.groups.remove(index, former);
      this.groups.add(index, rule);
      if (former.hostsKey === rule.hostsKey) return;
      this.touched ??= new Map();
      for (const host of former.hosts) this.touched.set(host.key, host);
      for (const host of rule.hosts) this.touched.set(host.key, host);
    };
  }

  /** For the host table: hosts that may have changed since the last call, and whether each is still claimed. */
  takeChanges(): [host: CompiledHost, claimed: boolean][] {
    const { touched } = this;
    if (touched === null) return [];
    this.touched = null;
    return Array.from(touched.values(), (host) => [host, this.groups.claims(host)]);
  }
}

export function comparePrecedence(a: OwnerContent['precedence'], b: OwnerContent['precedence']): number {
  if (a.rank !== b.rank) return a.rank - b.rank;
  if (a.createdAt !== b.createdAt) return a.createdAt < b.createdAt ? -1 : 1;
  if (a.key === b.key) return 0;
  return a.key < b.key ? -1 : 1;
}
