// The targets of an upstream and their connection pools, one for each address. Several upstreams may use one set
// (shared-pools.ts). A pool outlives changes of the endpoints and of the upstream, as long as new connections would be
// opened in the same way.

import { isIP } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { EndpointsContent, UpstreamContent, UpstreamProtocol } from '#proxy/common/contract/units/units.ts';
import { fitted } from '#proxy/common/primitives/collections.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { createPool } from './create-pool.ts';
import { type ConnectDeps, TlsTarget, tlsContext } from './connect.ts';
import { endpointServers, configuredServers } from './endpoint-servers.ts';
import { IdleBudget } from './idle.ts';
import { queueOf, type UpstreamDeps, type UpstreamQueues } from '../deps.ts';
import type { Pool } from './pool.ts';
import { type ClientTargets, withProxyHeader } from './relayed-pool.ts';
import type { Logins } from './logins.ts';
import { type DualStack, Target } from './target.ts';
import { adviceFor, needsLookup, usesHttpProxy } from './http-proxy.ts';

type Server = UpstreamContent['servers'][number] & { readonly meshId?: string };

interface KeyedPool {
  /** Everything that distinguishes this pool's connections from another's. */
  readonly key: string;
  readonly pool: Pool;
}

export class PoolSet {
  /** The version of the mesh's credentials that the pools were made for. */
  private meshGeneration = 0;
  /** The number of upstreams that use the set. */
  users = 1;
  /** The set's key in shared-pools.ts. Empty if the set belongs to one upstream. */
  sharedAs = '';
  /** Some endpoint has had a `meshId`. */
  hasSidecars = false;
  readonly settings: ConnectionSettings;
  private readonly deps: UpstreamDeps;
  private readonly queues: UpstreamQueues;
  private readonly budget: IdleBudget;
  /** Null if clients share the connections. */
  private readonly clientTargets: ClientTargets | null;
  /** An array, because most upstreams have few pools. Ten thousand Maps would be larger than their contents. */
  private pools: readonly KeyedPool[] = [];
  private endpoints: EndpointsContent | null = null;
  private resolved: ReadonlyMap<string, readonly string[]> | null = null;
  /** Null if the targets have to be built again. */
  private built: readonly Target[] | null = null;
  /** By host name. */
  private dualStacks: Map<string, DualStack> | null = null;
  private secureContext: SecureContext | null = null;

  /** Throws if the TLS settings cannot be used. */
  constructor(
    settings: ConnectionSettings,
    deps: UpstreamDeps,
    queues: UpstreamQueues,
    clientTargets: ClientTargets | null,
  ) {
    this.clientTargets = settings.proxyProtocol === undefined ? clientTargets : withProxyHeader(settings.proxyProtocol);
    this.settings = settings;
    this.deps = deps;
    this.queues = queues;
    this.budget = new IdleBudget(settings.maxIdleConns, settings.maxIdleConnsPerHost, this.queues.idle, deps.idle);
    const { ca, certificate, key, mesh } = settings.tls;
    if (mesh === true) deps.mesh?.need();
    if (ca !== '' || certificate !== '' || key !== '') this.secureContext = tlsContext(settings.tls);
  }

  get all(): Pool[] {
    return this.pools.map(({ pool }) => pool);
  }

  private get connectDeps(): ConnectDeps {
    const { queues } = this;
    const ms = this.settings.connectTimeout;
    return ms === undefined ? queues.connect : { ...queues.connect, deadlines: queueOf(queues, ms, this.deps) };
  }

  setEndpoints(endpoints: EndpointsContent | null): void {
    if (endpoints !== this.endpoints) this.built = null;
    this.endpoints = endpoints;
  }

  /** Sets the addresses of the servers' names. */
  setResolved(resolved: ReadonlyMap<string, readonly string[]>): void {
    this.resolved = resolved;
    this.built = null;
  }

  /** A target for each server that has an address. The same array until the targets change. */
  get targets(): readonly Target[] {
    if (this.meshGeneration !== (this.deps.mesh?.generation ?? 0)) this.built = null;
    return (this.built ??= fitted(this.build()));
  }

  /** Drains the pools of addresses that are gone. */
  private build(): Target[] {
    const { endpoints, resolved } = this;
    this.meshGeneration = this.deps.mesh?.generation ?? 0;
    const former = byKey(this.pools);
    const used = new Map<string, KeyedPool>();
    const poolOf = (server: Server, address: string): Pool => this.poolOf(server, address, { former, used });
    const targets: Target[] = [];
    for (const server of configuredServers(this.settings, endpoints)) {
      const addresses = needsLookup(server) ? (resolved?.get(server.host) ?? []) : [server.host];
      const pools = addresses.map((address) => poolOf(server, address));
      if (pools.length > 0) targets.push(new Target(server, pools, this.dualStackOf(server.host, addresses)));
    }
    for (const server of endpointServers(endpoints, targets.length > 0, this.settings.endpointScheme)) {
      targets.push(new Target(server, [poolOf(server, server.ip)]));
    }
    for (const [key, { pool }] of former) if (!used.has(key)) pool.drain();
    // A copied array has no spare capacity.
    this.pools = Array.from(used.values());
    return targets;
  }

  private dualStackOf(host: string, addresses: readonly string[]): DualStack | null {
    if (new Set(addresses.map(isIP)).size < 2) return null;
    return (this.dualStacks ??= new Map<string, DualStack>()).getOrInsertComputed(host, () => ({ working: null }));
  }

  /**
   * Takes over the pools that both versions need, and those of `logins`. Returns false, and takes nothing, if the TLS
   * settings or the PROXY protocol have changed.
   */
  inherit(previous: PoolSet, logins: Logins | null): boolean {
    if (!sameValue(this.settings.tls, previous.settings.tls)) return false;
    if (this.settings.proxyProtocol !== previous.settings.proxyProtocol) return false;
    this.built = previous.built = null;
    for (const [host, own] of this.dualStacks ?? []) own.working ??= previous.dualStacks?.get(host)?.working ?? null;
    const former = byKey(previous.pools);
    this.pools = this.pools.map((own) => {
      const taken = former.get(own.key);
      if (taken === undefined) return own;
      former.delete(own.key);
      taken.pool.move(this.connectDeps, this.budget);
      return taken;
    });
    previous.pools = Array.from(former.values());
    for (const pool of logins?.pools ?? []) pool.move(this.connectDeps, this.budget);
    return true;
  }

  private poolOf(
    server: Server,
    address: string,
    { former, used }: { readonly former: ReadonlyMap<string, KeyedPool>; readonly used: Map<string, KeyedPool> },
  ): Pool {
    const servername = this.settings.tls.serverName ?? (isIP(server.host) === 0 ? server.host : '');
    const protocol =
      this.settings.keepsVersion === true
        ? 'auto'
        : effectiveProtocol(this.settings.protocol ?? server.protocol ?? 'http1', server.scheme);
    // Use join(), because V8 keeps the result of a template literal as a rope until it is read.
    const parts = [server.scheme, protocol, address, server.port, server.scheme === 'https' ? servername : ''];
    const { outside = false, meshId } = server;
    if (outside) parts.push('outside');
    if (server.verify === true) parts.push('verified');
    const isProxied = usesHttpProxy(server);
    if (isProxied) parts.push('proxied');
    if (this.settings.tls.mesh === true || meshId !== undefined) parts.push(this.meshGeneration, meshId ?? '');
    this.hasSidecars ||= meshId !== undefined;
    const key = parts.join(' ');
    let keyed = used.get(key) ?? former.get(key);
    if (keyed === undefined) {
      const isMeshOnly = meshId !== undefined && this.settings.tls.mesh === true;
      const tls = server.scheme === 'https' && !isMeshOnly ? this.tlsTarget(server, servername) : null;
      const advice = adviceFor(server);
      const to = {
        address,
        port: server.port,
        tls,
        protocol,
        ...(isProxied && { isProxied }),
        ...(advice && { advice }),
        ...(outside && { outside }),
        ...(meshId && { meshId }),
      };
      const settings = { clientTargets: this.clientTargets, clock: this.deps };
      keyed = { key, pool: createPool(to, this.connectDeps, this.budget, settings) };
    }
    used.set(key, keyed);
    return keyed.pool;
  }

  private tlsTarget(server: Server, servername: string): TlsTarget {
    const { tls } = this.settings;
    // Without credentials, the upstream lets no request reach the pools of the mesh.
    const ofMesh = tls.mesh === true ? this.deps.mesh?.context : null;
    const context = ofMesh ?? (this.secureContext ??= tlsContext(tls));
    return new TlsTarget(context, servername, server.verify ?? tls.verify, tls.subjectAltNames);
  }
}

/** Cleartext has no protocol negotiation before the first request. */
function effectiveProtocol(protocol: UpstreamProtocol, scheme: Server['scheme']): UpstreamProtocol {
  return protocol === 'auto' && scheme === 'http' ? 'http1' : protocol;
}

function byKey(pools: readonly KeyedPool[]): Map<string, KeyedPool> {
  return new Map(pools.map((keyed) => [keyed.key, keyed]));
}
