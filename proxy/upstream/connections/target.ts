// One target of an upstream: the unit that the balancer chooses. A server from a spec is one target, however many
// addresses its name has. Each address of an endpoints unit is also one target. A target uses its addresses in turn,
// and temporarily avoids an address that refused a connection if there is an alternative. Of a name with IPv4 and IPv6
// addresses, it uses the family that has last connected, and a call alternates the families after a failure (RFC 8305 4).

import { isIP } from 'node:net';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { bracketed } from '#proxy/common/primitives/net/address.ts';
import type { IpVersion } from '#proxy/common/primitives/net/ip.ts';
import { usesHttpProxy } from './http-proxy.ts';
import type { Pool } from './pool.ts';
import type { SilentEndpoints } from '../health/silent.ts';

type Server = UpstreamContent['servers'][number];

/** How long an address is tried last after a failed connection. */
const avoidMs = 5_000;

/** What is known about a name with addresses of both families. It outlasts changes of those addresses. */
export interface DualStack {
  /** The family of the last successful connection. */
  working: IpVersion | null;
}

/** Upstreams share targets, so a target holds nothing that belongs to one route. */
export class Target {
  readonly weight: number;
  readonly pathPrefix: string;
  private readonly keepsHost: boolean;
  /** The server is given by a name, not by an address. */
  private readonly isNamed: boolean;
  /** The server is behind the company's HTTP proxy. */
  readonly isProxied: boolean;
  /** A tenant chose the server, so its addresses must not be inside the cluster. */
  readonly outside: boolean;
  /** The Host header to send if the client sent none. */
  readonly ownHost: string;
  readonly pools: readonly Pool[];
  /** Whether it can serve upgrade requests. */
  readonly upgrades: boolean;
  /** True if it represents a single address of a name. */
  private isAddress = false;
  /** Null if all addresses have the same family. */
  readonly dualStack: DualStack | null;
  private turn = 0;
  /** By pool index; null = no address has refused a connection yet. */
  private refusedAt: number[] | null = null;

  constructor(server: Server, pools: readonly Pool[], dualStack: DualStack | null = null) {
    this.dualStack = dualStack;
    this.weight = server.weight;
    this.pathPrefix = server.path;
    const own = hostOf(server);
    const [pool] = pools;
    // The two strings are usually equal, so keep one copy.
    this.ownHost = own === pool?.endpoint ? pool.endpoint : own;
    this.keepsHost = server.keepHost;
    this.isNamed = isIP(server.host) === 0;
    this.isProxied = usesHttpProxy(server);
    this.outside = server.outside === true;
    this.pools = pools;
    this.upgrades = pool?.upgrades === true;
  }

  /** Identifies the server in hashes and cookies. */
  get id(): string {
    return (this.isAddress ? (this.pools[0]?.endpoint ?? '') : this.ownHost) + this.pathPrefix;
  }

  /**
   * The Host header to send; null = the client's. As in Easegress: keepHost, then setUpstreamHost, then whether the
   * server is given by address or by name.
   */
  hostFor(setUpstreamHost: boolean): string | null {
    return !this.keepsHost && (setUpstreamHost || this.isNamed) ? this.ownHost : null;
  }

  /** One target for each address, in an order that does not depend on DNS. */
  split(): Target[] {
    return this.pools
      .toSorted((a, b) => (a.endpoint < b.endpoint ? -1 : 1))
      .map((pool) => {
        const target = this.with(pool);
        target.isAddress = true;
        return target;
      });
  }

  /** Returns the same server with different pools. */
  with(...pools: Pool[]): Target {
    const copy = Object.create(Target.prototype) as Target;
    return Object.assign(copy, this, { pools, upgrades: pools[0]?.upgrades === true, refusedAt: null });
  }

  /**
   * The pool index for an attempt, or -1. `tried` is a bit set of the pools that have failed in this call, and `failed`
   * is the index of the last of them.
   */
  next(tried: number, now: number, silent: SilentEndpoints, failed = -1): number {
    const { pools, dualStack } = this;
    if (pools.length === 1) return tried === 0 ? 0 : -1;
    const start = this.turn++;
    let fallback = -1;
    let ofOtherFamily = -1;
    for (let i = 0; i < pools.length; i++) {
      const index = (start + i) % pools.length;
      if (index < 31 && (tried & (1 << index)) !== 0) continue;
      const isSilent = silent.some && silent.isAvoided(pools[index]?.endpoint ?? '', now);
      if (isSilent || this.hasRefused(index, now)) {
        if (fallback === -1) fallback = index;
      } else if (dualStack === null) return index;
      else if (this.isPreferred(this.familyAt(index), failed)) {
        // Otherwise this address would also get the turns of the skipped family.
        this.turn = index + 1;
        return index;
      } else if (ofOtherFamily === -1) ofOtherFamily = index;
    }
    return ofOtherFamily === -1 ? fallback : ofOtherFamily;
  }

  /** Until a family has worked, the system's order decides. */
  private isPreferred(family: IpVersion, failed: number): boolean {
    return failed === -1 ? family === (this.dualStack?.working ?? this.familyAt(0)) : family !== this.familyAt(failed);
  }

  familyAt(index: number): IpVersion {
    return this.pools[index]?.endpoint.startsWith('[') === true ? 6 : 4;
  }

  /** Whether the name has both families, and the family of this address is not known to work. */
  isUnproven(index: number): boolean {
    return this.dualStack !== null && this.dualStack.working !== this.familyAt(index);
  }

  connected(index: number): void {
    if (this.dualStack !== null) this.dualStack.working = this.familyAt(index);
  }

  forgetRefusal(index: number): void {
    if (this.refusedAt !== null) this.refusedAt[index] = -Infinity;
  }

  /** Whether the latest connection to this address has failed, a short time ago. */
  hasRefused(index: number, now: number, withinMs = avoidMs): boolean {
    return this.refusedAt !== null && now - (this.refusedAt[index] ?? -Infinity) < withinMs;
  }

  refused(index: number, now: number): void {
    this.refusedAt ??= this.pools.map(() => -Infinity);
    this.refusedAt[index] = now;
  }
}

export function hostOf(server: Server): string {
  const host = bracketed(server.host);
  return server.port === (server.scheme === 'https' ? 443 : 80) ? host : `${host}:${server.port}`;
}
