// Chooses the owner of a host on a listener. The precedence is exact host, longest wildcard, regular expression,
// catch-all. Ties go to the lower rank, then the older owner, then the smaller key. Only the chosen owner's rules
// apply, and those of merged owners (merged-routes.ts).

import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { plainPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { type CompiledHost, hostnamePattern, hostOf } from './host.ts';
import { HostIndex, specificityOf } from './host-index.ts';
import { ListenerFilterIndex } from './listener-filters.ts';
import { MergedRoutes } from '../merged-routes.ts';
import { comparePrecedence, type OwnerRouter } from '../owner.ts';
import type { RouteMatch } from '../route-match.ts';
import { routeAmbiguousPath } from '../ambiguous-path-route.ts';

interface Entry<T> {
  readonly owner: OwnerRouter<T>;
  /** By key. Most owners have only one, which is stored without a map. */
  hosts: Map<string, CompiledHost> | CompiledHost;
}

export class HostTable<T = unknown> {
  /** Number of owners with TLS settings of their own, or with a TCP, UDP or TLS route. */
  withTls = 0;
  /** Number of owners with `grpcNotFound`. */
  private withNotFound = 0;
  private readonly entries = new Map<string, Entry<T>>();
  private readonly owners = new HostIndex<OwnerRouter<T>>(byPrecedence);
  /** Owners that only answer ACME challenges. */
  private readonly solvers = new HostIndex<OwnerRouter<T>>(byPrecedence);
  private readonly merged = new MergedRoutes<T>();
  /**
   * The Gateway listeners that share a TLS port. A connection's server name selects one of them. A request for another
   * listener's host is misdirected, even if both listeners have the same certificate.
   */
  private readonly serverNames = new Hostnames<T>();
  private readonly errorPages = new Hostnames<T>();
  private readonly listenerFilters = new ListenerFilterIndex<T>();

  /** Adds the owner, or replaces the one with the same name. */
  set(owner: OwnerRouter<T>): void {
    this.remove(owner.name);
    if ((owner.content.tls ?? owner.content.stream) !== undefined) this.withTls++;
    if (owner.content.grpcNotFound === true) this.withNotFound++;
    if (owner.content.merged === true) this.merged.add(owner);
    if (owner.content.serverNames !== undefined) this.serverNames.add(owner, owner.content.serverNames);
    if (owner.content.errorPages !== undefined) this.errorPages.add(owner, owner.content.errorPages.hostnames);
    this.listenerFilters.add(owner);
    owner.takeChanges();
    const hosts = new Map(owner.hosts().map((host) => [host.key, host]));
    const index = this.indexOf(owner);
    for (const host of hosts.values()) index.add(host, owner);
    const [sole] = hosts.values();
    this.entries.set(owner.name, { owner, hosts: hosts.size === 1 && sole !== undefined ? sole : hosts });
  }

  remove(name: string): void {
    const entry = this.entries.get(name);
    if (entry === undefined) return;
    const index = this.indexOf(entry.owner);
    for (const host of entry.hosts instanceof Map ? entry.hosts.values() : [entry.hosts]) {
      index.remove(host, entry.owner);
    }
    if ((entry.owner.content.tls ?? entry.owner.content.stream) !== undefined) this.withTls--;
    if (entry.owner.content.grpcNotFound === true) this.withNotFound--;
    this.merged.remove(name);
    this.serverNames.remove(name);
    this.errorPages.remove(name);
    this.listenerFilters.remove(name);
    this.entries.delete(name);
  }

  /** Updates the hosts of `owner` after one of its rules was replaced. */
  update(owner: OwnerRouter<T>): void {
    const entry = this.entries.get(owner.name);
    if (entry?.owner !== owner || owner.content.merged === true) {
      this.set(owner);
      return;
    }
    const changes = owner.takeChanges();
    if (changes.length === 0) return;
    const hosts = entry.hosts instanceof Map ? entry.hosts : new Map([[entry.hosts.key, entry.hosts]]);
    entry.hosts = hosts;
    for (const [host, claimed] of changes) {
      const known = hosts.get(host.key);
      if (claimed === (known !== undefined)) continue;
      if (claimed) {
        hosts.set(host.key, host);
        this.indexOf(owner).add(host, owner);
      } else {
        hosts.delete(host.key);
        this.indexOf(owner).remove(host, owner);
      }
    }
  }

  /** Returns null if the host is unclaimed or invalid. */
  choose(authority: string): OwnerRouter<T> | null {
    const host = hostOf(authority);
    return host === null ? null : this.owners.best(host);
  }

  /** The most specific host pattern of the configuration that covers the authority. Empty if there is none. */
  patternOf(authority: string): string {
    const host = hostOf(authority);
    if (host === null) return '';
    const isMerged = !this.merged.isEmpty && this.merged.specificity(host) > this.owners.specificity(host);
    return (isMerged ? this.merged : this.owners).patternOf(host);
  }

  /** The TCP, UDP or TLS route for a server name. An HTTP route with an equally specific host takes precedence. */
  chooseStream(servername: string): OwnerRouter<T> | null {
    const owner = this.choose(servername);
    const { tls, stream } = owner?.content ?? {};
    if (tls?.passthrough !== undefined) return owner;
    if (stream === undefined || this.hasRoute(servername)) return null;
    const has = (name: string): boolean =>
      name.startsWith('*') ? servername.endsWith(name.slice(1)) : servername === name;
    return stream.exceptHosts?.some(has) === true ? null : owner;
  }

  /** Routes a request among `owner`, which choose() returned, and the merged owners. See OwnerRouter.route(). */
  route(owner: OwnerRouter<T> | null, head: RequestHead, realIp: string, out: RouteMatch<T>): ProxyErrorCode | null {
    const plain = plainPathOf(head.target);
    if (plain === null) return this.routeSpelling(owner, head, realIp, out);
    out.text = plain;
    return this.lookup(owner, head, realIp, out);
  }

  private routeSpelling(
    owner: OwnerRouter<T> | null,
    head: RequestHead,
    realIp: string,
    out: RouteMatch<T>,
  ): ProxyErrorCode | null {
    if (owner?.content.matchesAsSent === true && head.listenerFilters === undefined) {
      const host = hostOf(head.authority) ?? '';
      // An HTTPServer's `matchesAsSent` must not weaken the routes that compete with it.
      if (this.merged.specificity(host) <= this.owners.specificity(host)) return owner.route(head, realIp, out);
    }
    return routeAmbiguousPath(head.target, (into) => this.lookup(owner, head, realIp, into), out);
  }

  /** Looks up the reading of the path that is in `out.text`. */
  private lookup(
    owner: OwnerRouter<T> | null,
    head: RequestHead,
    realIp: string,
    out: RouteMatch<T>,
  ): ProxyErrorCode | null {
    if (owner === null || head.listenerFilters !== undefined) return this.merged.route(null, head, realIp, out);
    if (this.merged.isEmpty) return owner.route(head, realIp, out, out.text);
    const specificity = this.owners.specificity(hostOf(head.authority) ?? '');
    return this.merged.route({ owner, specificity }, head, realIp, out);
  }

  /**
   * The name of the owner whose filters must run before the request is routed again, or null. `match` and `refusal` are
   * the result of routing the request as the client sent it.
   */
  listenerFiltersOf(head: RequestHead, match: RouteMatch<T>, refusal: ProxyErrorCode | null): string | null {
    if (this.listenerFilters.isEmpty || head.listenerFilters !== undefined) return null;
    if (match.rule?.listenerFilters !== undefined) return match.rule.listenerFilters;
    const host = hostOf(head.authority);
    if (host === null || refusal === 'BadRequest') return null;
    return this.listenerFilters.find(host, match, {
      owner: this.owners.specificity(host),
      ownerShares: this.owners.best(host)?.content.semantics === 'longest' && refusal !== 'IpDenied',
      routes: this.merged.specificity(host),
    });
  }

  named(name: string): OwnerRouter<T> | null {
    return this.entries.get(name)?.owner ?? null;
  }

  /** Whether the host belongs to a different Gateway listener than the server name selected. */
  isForOtherListener(servername: string, host: string): boolean {
    if (this.withTls > 0 && this.chooseStream(host)?.content.stream !== undefined) return true;
    const listener = this.serverNames.of(host);
    if (listener === null || listener === this.serverNames.of(servername)) return false;
    // A Gateway does not decide for the hosts of Ingresses and HTTPServers.
    return this.owners.specificity(host) < specificityOf(listener.host);
  }

  /** The owner whose certificates apply to a server name. A Gateway precedes a less specific owner. */
  chooseCertifier(servername: string): OwnerRouter<T> | null {
    const host = hostOf(servername);
    if (host === null) return null;
    const listener = this.serverNames.of(host);
    if (listener === null) return this.owners.best(host);
    const claimed = Math.max(specificityOf(listener.host), this.merged.specificity(host));
    return claimed > this.owners.specificity(host) ? listener.owner : this.owners.best(host);
  }

  /** Whether a route names the host at least as precisely as its owner does. */
  hasRoute(servername: string): boolean {
    if (this.merged.isEmpty) return false;
    const host = hostOf(servername) ?? '';
    return this.merged.specificity(host) >= Math.max(0, this.owners.specificity(host));
  }

  /** The namespaces whose Gateways may supply the certificate for a host that has routes. Null if all may. */
  certificateNamespaces(servername: string): ReadonlyMap<string, unknown> | null {
    return this.hasRoute(servername) ? this.merged.certificateNamespaces(hostOf(servername) ?? '') : null;
  }

  /** The pipelines with error pages for requests that have no route, the most specific first. */
  errorPagesOf(authority: string): string[] {
    return this.errorPages
      .all(hostOf(authority) ?? '')
      .flatMap(({ owner }) => owner.content.errorPages?.pipelines ?? []);
  }

  /** Whether unmatched gRPC calls get NOT_FOUND. For a host without an owner, all owners must enable it. */
  statesNotFound(owner: RouteMatch['owner']): boolean {
    if (owner !== null) return owner.content.grpcNotFound === true;
    return this.withNotFound > 0 && this.withNotFound === this.entries.size;
  }

  /** The owner that answers this challenge, regardless of who owns the host. A host may have several. Overwrites `out`. */
  chooseSolver(head: RequestHead, realIp: string, out: RouteMatch<T>): OwnerRouter<T> | null {
    const host = hostOf(head.authority);
    const best = host === null ? null : this.solvers.best(host);
    if (host === null || best === null) return null;
    const all: OwnerRouter<T>[] = [];
    this.solvers.collect(host, all);
    // Solvers with wider patterns may belong to other tenants.
    const exact = all.filter((solver) => solver.hosts().some(({ kind, value }) => kind === 'exact' && value === host));
    return [best, ...exact].find((solver) => solver.route(head, realIp, out) !== 'NoRoute') ?? null;
  }

  private indexOf(owner: OwnerRouter<T>): HostIndex<OwnerRouter<T>> {
    return owner.content.challenges === true ? this.solvers : this.owners;
  }
}

function byPrecedence(a: Pick<OwnerContent, 'precedence'>, b: Pick<OwnerContent, 'precedence'>): number {
  return comparePrecedence(a.precedence, b.precedence);
}

interface ServerName<T> {
  readonly host: CompiledHost;
  readonly owner: OwnerRouter<T>;
}

/** An index of owners by the hostnames of Gateway listeners: `a.io`, `*.a.io`, or `` for any host. */
class Hostnames<T> {
  private readonly index = new HostIndex<ServerName<T>>((a, b) =>
    comparePrecedence(a.owner.precedence, b.owner.precedence),
  );
  private readonly byOwner = new Map<string, readonly ServerName<T>[]>();

  /** An earlier owner with the same name must have been removed. */
  add(owner: OwnerRouter<T>, hostnames: readonly string[]): void {
    const names = hostnames.map((hostname) => ({ host: hostnamePattern(hostname), owner }));
    for (const name of names) this.index.add(name.host, name);
    this.byOwner.set(owner.name, names);
  }

  remove(owner: string): void {
    for (const name of this.byOwner.get(owner) ?? []) this.index.remove(name.host, name);
    this.byOwner.delete(owner);
  }

  /** All entries whose hostname covers the host, the most specific first. */
  all(host: string): ServerName<T>[] {
    const found: ServerName<T>[] = [];
    if (this.byOwner.size > 0) this.index.collect(host, found);
    return found;
  }

  /** The most specific listener for the host. */
  of(host: string): ServerName<T> | null {
    return this.byOwner.size === 0 ? null : this.index.best(host);
  }
}
