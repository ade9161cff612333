// One target of an upstream: the unit that the balancer chooses. A server from a spec is one target, however many
// addresses its name has. Each address of an endpoints unit is also one target. A target uses its addresses in turn,
// and temporarily avoids an address that refused a connection if there is an alternative.

import { isIP } from 'node:net';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { bracketed } from '#proxy/common/primitives/net/address.ts';
import type { BalancerTarget } from './balancer.ts';
import type { Pool } from '../connections/pool.ts';
import type { SilentEndpoints } from '../health/silent.ts';

type Server = UpstreamContent['servers'][number];

/** How long an address is tried last after a failed connection. */
const avoidMs = 5_000;

/** Upstreams share targets, so a target holds nothing that belongs to one route. */
export class Target implements BalancerTarget {
  readonly weight: number;
  readonly pathPrefix: string;
  private readonly keepsHost: boolean;
  /** The server is given by a name, not by an address. */
  private readonly isNamed: boolean;
  /** The Host header to send if the client sent none. */
  readonly ownHost: string;
  readonly pools: readonly Pool[];
  /** Whether it can serve upgrade requests. */
  readonly upgrades: boolean;
  /** True if it represents a single address of a name. */
  private isAddress = false;
  private turn = 0;
  /** By pool index; null = no address has refused a connection yet. */
  private avoidUntil: number[] | null = null;

  constructor(server: Server, pools: readonly Pool[]) {
    this.weight = server.weight;
    this.pathPrefix = server.path;
    const own = hostOf(server);
    const [pool] = pools;
    // The two strings are usually equal, so keep one copy.
    this.ownHost = own === pool?.endpoint ? pool.endpoint : own;
    this.keepsHost = server.keepHost;
    this.isNamed = isIP(server.host) === 0;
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
    return Object.assign(copy, this, { pools, upgrades: pools[0]?.upgrades === true, avoidUntil: null });
  }

  /** The pool index for an attempt, or -1. `tried` is a bit set of the pools that have failed in this call. */
  next(tried: number, now: number, silent: SilentEndpoints): number {
    const { pools } = this;
    if (pools.length === 1) return tried === 0 ? 0 : -1;
    const start = this.turn++;
    let fallback = -1;
    for (let i = 0; i < pools.length; i++) {
      const index = (start + i) % pools.length;
      if (index < 31 && (tried & (1 << index)) !== 0) continue;
      const isSilent = silent.some && silent.isAvoided(pools[index]?.endpoint ?? '', now);
      if (!isSilent && (this.avoidUntil?.[index] ?? 0) <= now) return index;
      if (fallback === -1) fallback = index;
    }
    return fallback;
  }

  refused(index: number, now: number): void {
    if (this.pools.length === 1) return;
    this.avoidUntil ??= this.pools.map(() => 0);
    this.avoidUntil[index] = now + avoidMs;
  }
}

function hostOf(server: Server): string {
  const host = bracketed(server.host);
  return server.port === (server.scheme === 'https' ? 443 : 80) ? host : `${host}:${server.port}`;
}
