// Decides whether the filters of a Gateway's listener run before a request is routed (GEP-5224).
//
// A port may be shared by the listeners of several Gateways, by Ingresses and by HTTPServers, and the filters of one
// listener must not see requests that are meant for any of the others. So a request is first routed as the client sent
// it, only to find its listener. The request belongs to a listener with filters in these cases:
//
//   - it matches a route of that listener
//   - a route of that listener names its host more precisely than the route that it matches
//   - it matches no route, and nothing names its host more precisely than that listener or one of its routes
//
// After the filters, the request is routed among the routes of that listener only (match-index.ts).

import { comparePrecedence, type OwnerRouter } from '../owner.ts';
import type { RouteMatch } from '../route-match.ts';
import { type CompiledHost, coversHost, hostnamePattern } from './host.ts';
import { HostIndex, specificityOf } from './host-index.ts';

/** A host of a listener with filters, or of one of its routes. */
interface Claim<T> {
  readonly host: CompiledHost;
  readonly exceptHosts: readonly CompiledHost[];
  /** The name of the owner that has the filters. */
  readonly filters: string;
  readonly owner: OwnerRouter<T>;
}

/** How specifically other owners and routes claim a host. A negative number means that they do not claim it. */
interface Rivals {
  /** The specificity of the Ingress or HTTPServer that owns the host. */
  readonly owner: number;
  /** Whether that owner leaves the requests that it does not match to the routes of Gateways. */
  readonly ownerShares: boolean;
  /** The highest specificity among the routes of all Gateways. */
  readonly routes: number;
}

export class ListenerFilterIndex<T> {
  private readonly index = new HostIndex<Claim<T>>((a, b) => comparePrecedence(a.owner.precedence, b.owner.precedence));
  private readonly byOwner = new Map<string, readonly Claim<T>[]>();

  get isEmpty(): boolean {
    return this.byOwner.size === 0;
  }

  /** An earlier owner with the same name must have been removed. */
  add(owner: OwnerRouter<T>): void {
    const claims = claimsOf(owner);
    if (claims.length === 0) return;
    for (const claim of claims) this.index.add(claim.host, claim);
    this.byOwner.set(owner.name, claims);
  }

  remove(owner: string): void {
    for (const claim of this.byOwner.get(owner) ?? []) this.index.remove(claim.host, claim);
    this.byOwner.delete(owner);
  }

  /**
   * Takes a request that has not matched a route of a listener with filters. Returns the name of the owner whose
   * filters must still run, or null.
   */
  find(host: string, match: RouteMatch<T>, rivals: Rivals): string | null {
    const found: Claim<T>[] = [];
    this.index.collect(host, found);
    const claims = found.filter(({ exceptHosts }) => !exceptHosts.some((other) => coversHost(other, host)));
    const claim = claims.find(({ owner }) => owner.content.merged === true) ?? claims[0];
    if (claim === undefined) return null;
    const specificity = specificityOf(claim.host);
    if (claim.owner.content.merged !== true) {
      return match.path === null && specificity > Math.max(rivals.owner, rivals.routes) ? claim.filters : null;
    }
    if (match.path === null) {
      const isOwn = specificity > rivals.owner || (specificity === rivals.owner && rivals.ownerShares);
      return isOwn ? claim.filters : null;
    }
    const matched = match.owner?.content.merged === true ? (match.rule?.hosts ?? []) : [];
    const ofMatch = matched.filter((pattern) => coversHost(pattern, host)).map(specificityOf);
    return specificity > Math.max(rivals.owner, ...ofMatch) ? claim.filters : null;
  }
}

function claimsOf<T>(owner: OwnerRouter<T>): Claim<T>[] {
  const { listenerFilters: own, merged } = owner.content;
  if (own !== undefined) {
    const exceptHosts = own.exceptHostnames.map(hostnamePattern);
    return own.hostnames.map((name) => ({ host: hostnamePattern(name), exceptHosts, filters: owner.name, owner }));
  }
  if (merged !== true) return [];
  return owner.rules.flatMap(({ hosts, exceptHosts, listenerFilters: filters }) =>
    filters === undefined ? [] : hosts.map((host) => ({ host, exceptHosts, filters, owner })),
  );
}
