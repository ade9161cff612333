// The owners on a listener that share hosts path by path instead of owning them: Gateway API routes. Each route is a
// separate owner, so that a change rebuilds only that route. A request goes to the most specific host pattern that has
// a matching path (match-index.ts). The host's owner, if there is one, competes:
//
//   Ingresses ('longest')   by the same rule: host, then path, then conditions. The compiler has settled ties by age.
//   any other owner         keeps the whole host, unless a route has a more specific host and a matching path.

import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import { hostOf } from './hosts/host.ts';
import { HostIndex, regexpSpecificity, specificityOf } from './hosts/host-index.ts';
import { type Asked, compareConditions, type Entry, MatchIndex, pathRank } from './match-index.ts';
import type { OwnerRouter } from './owner.ts';
import type { RouteMatch } from './route-match.ts';
import type { CompiledPath } from './rule.ts';

/** The owner of the request's host. */
export interface Rival<T> {
  readonly owner: OwnerRouter<T>;
  /** The specificity of the pattern through which it owns the host. */
  readonly specificity: number;
}

type Placed<T> = readonly [index: MatchIndex<T>, entry: Entry<T>];

export class MergedRoutes<T> {
  private readonly byHost = new HostIndex<MatchIndex<T>>(() => 0);
  /** By host key. */
  private readonly indexes = new Map<string, MatchIndex<T>>();
  /** By owner name. */
  private readonly placed = new Map<string, readonly Placed<T>[]>();
  /** Scratch space for one lookup. */
  private readonly found: MatchIndex<T>[] = [];

  get isEmpty(): boolean {
    return this.indexes.size === 0;
  }

  /** An earlier owner with the same name must have been removed. */
  add(owner: OwnerRouter<T>): void {
    const placed: Placed<T>[] = [];
    for (const rule of owner.rules) {
      for (const path of rule.paths) {
        const entry = { owner, rule, path, rank: pathRank(path) };
        for (const host of rule.hosts) {
          let index = this.indexes.get(host.key);
          if (index === undefined) {
            index = new MatchIndex(host);
            this.indexes.set(host.key, index);
            this.byHost.add(host, index);
          }
          index.add(entry);
          placed.push([index, entry]);
        }
      }
    }
    // slice() drops the spare capacity that push() has reserved, which saves memory.
    this.placed.set(owner.name, placed.slice());
  }

  remove(name: string): void {
    for (const [index, entry] of this.placed.get(name) ?? []) {
      index.remove(entry);
      if (index.size > 0) continue;
      this.indexes.delete(index.host.key);
      this.byHost.remove(index.host, index);
    }
    this.placed.delete(name);
  }

  /** The specificity of the best pattern for the host; negative if there is none. */
  specificity(host: string): number {
    return this.byHost.specificity(host);
  }

  patternOf(host: string): string {
    return this.byHost.patternOf(host);
  }

  /** Taken from the routes with the most specific pattern for the host; null if they set none. */
  certificateNamespaces(host: string): ReadonlyMap<string, unknown> | null {
    const namespaces = this.byHost.best(host)?.certificateNamespaces ?? null;
    return namespaces?.size === 0 ? null : namespaces;
  }

  /** Like OwnerRouter.route(), for the reading of the path in `out.text`. `out.owner` is the winner. */
  route(rival: Rival<T> | null, head: RequestHead, realIp: string, out: RouteMatch<T>): ProxyErrorCode | null {
    const { text } = out;
    if (rival === null) out.reset(null, text);
    const refusal = rival === null ? 'NoRoute' : rival.owner.route(head, realIp, out, text);
    const host = hostOf(head.authority);
    const count = host === null ? 0 : this.byHost.collect(host, this.found);
    if (host === null || count === 0) return refusal;
    const keepsAll = rival !== null && (rival.owner.content.semantics !== 'longest' || refusal === 'IpDenied');
    const asked: Asked = { head, host, text };
    let isKept = false;
    beginEffort();
    // collect() lists an exact name first, then suffixes from the longest, then any host.
    for (let i = 0; i < count; i++) {
      const index = this.found[i] as MatchIndex<T>;
      const lead = rival === null ? 1 : specificityOf(index.host) - rival.specificity;
      if (keepsAll ? lead <= 0 : lead < 0 && out.path !== null) break;
      isKept ||= index.keepers > 0;
      const entry = index.find(asked);
      if (entry === null) continue;
      const { owner, rule, path } = entry;
      if (lead === 0 && out.path !== null && losesTo(entry, out.path)) break;
      out.reset(owner, text);
      out.rule = rule;
      out.path = path;
      out.slot = path.slot;
      return path.slot === null || path.slot.current === null ? 'RouteUnavailable' : null;
    }
    if (!isKept || rival === null || rival.specificity > regexpSpecificity) return refusal;
    out.reset(null, text);
    return 'NoRoute';
  }
}

function losesTo<T>({ path, rank }: Entry<T>, other: CompiledPath<T>): boolean {
  // Among Ingresses, an expression without a length comes last.
  const otherRank = other.regexp !== null && other.regexpLength === 0 ? -1 : pathRank(other);
  const order = otherRank - rank || compareConditions(path, other);
  return order === 0 ? path.yields : order > 0;
}
