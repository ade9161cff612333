// Connections to one endpoint that identify their client, by a PROXY header or by their source address. The identity
// applies to the whole connection, so clients cannot share a connection. Each client has its own pool for as long as it
// has connections.

import type { ConnectDeps, ConnectTarget } from './connect.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { IdleBudget } from './idle.ts';
import { type ConnectionWaiter, endpointOf, type OriginConnection, type Pool } from './pool.ts';
import { relayHeader, type RelayVersion } from './relay-header.ts';
import type { RelayedClient } from '../upstream.ts';

/** How connections name their client. `client` is null for the gateway's own requests. */
export interface ClientTargets {
  /** Clients with the same key share connections. */
  keyOf(client: RelayedClient | null): string;
  targetOf(endpoint: ConnectTarget, client: RelayedClient | null): ConnectTarget;
}

export function withProxyHeader(version: RelayVersion): ClientTargets {
  return {
    keyOf: (client) =>
      client === null ? '' : `${client.address} ${client.port} ${client.localAddress} ${client.localPort}`,
    targetOf: (endpoint, client) => ({ ...endpoint, relay: relayHeader(version, client) }),
  };
}

/** Clients without connections are swept at this count, and afterwards at twice the number that remained. */
const firstSweep = 64;

export class RelayedPool implements Pool {
  readonly endpoint: string;
  readonly upgrades: boolean;
  private readonly target: ConnectTarget;
  private readonly clientTargets: ClientTargets;
  private readonly create: (target: ConnectTarget, deps: ConnectDeps, budget: IdleBudget) => Pool;
  private readonly clients = new Map<string, ClientPool>();
  private deps: ConnectDeps;
  private budget: IdleBudget;
  private sweepAt = firstSweep;
  private closing = false;

  constructor(
    { target, clientTargets }: { readonly target: ConnectTarget; readonly clientTargets: ClientTargets },
    create: (target: ConnectTarget, deps: ConnectDeps, budget: IdleBudget) => Pool,
    deps: ConnectDeps,
    budget: IdleBudget,
  ) {
    this.target = target;
    this.clientTargets = clientTargets;
    this.create = create;
    this.deps = deps;
    this.budget = budget;
    this.endpoint = endpointOf(target);
    this.upgrades = target.protocol !== 'http2';
  }

  /** The connections of one client; null = the gateway's own requests. */
  of(client: RelayedClient | null): Pool {
    const key = this.clientTargets.keyOf(client);
    let pool = this.clients.get(key);
    if (pool === undefined) {
      if (this.clients.size >= this.sweepAt) this.forgetUnused();
      pool = new ClientPool(this.create(this.clientTargets.targetOf(this.target, client), this.deps, this.budget));
      if (this.closing) pool.drain();
      this.clients.set(key, pool);
    }
    return pool;
  }

  get open(): number {
    let open = 0;
    for (const pool of this.clients.values()) open += pool.open;
    return open;
  }

  get idleCount(): number {
    let idle = 0;
    for (const pool of this.clients.values()) idle += pool.idleCount;
    return idle;
  }

  get size(): number {
    return this.clients.size;
  }

  apart(): RelayedPool {
    const { target, clientTargets } = this;
    const create: typeof this.create = (to, deps, budget) => this.create(to, deps, budget).apart();
    return new RelayedPool({ target, clientTargets }, create, this.deps, this.budget);
  }

  take(upgrade: boolean): OriginConnection | null {
    return this.of(null).take(upgrade);
  }

  connect(waiter: ConnectionWaiter, upgrade: boolean): () => void {
    return this.of(null).connect(waiter, upgrade);
  }

  move(deps: ConnectDeps, budget: IdleBudget): void {
    this.deps = deps;
    this.budget = budget;
    this.closing = false;
    for (const pool of this.clients.values()) pool.move(deps, budget);
  }

  drain(): void {
    this.closing = true;
    for (const pool of this.clients.values()) pool.drain();
  }

  private forgetUnused(): void {
    for (const [key, pool] of this.clients) if (pool.unused) this.clients.delete(key);
    this.sweepAt = Math.max(firstSweep, 2 * this.clients.size);
  }
}

/** A pool that tracks whether it is still in use. */
class ClientPool implements Pool {
  readonly endpoint: string;
  private readonly pool: Pool;
  /** Number of calls waiting for a connection. */
  private waiting = 0;

  constructor(pool: Pool) {
    this.pool = pool;
    this.endpoint = pool.endpoint;
  }

  get upgrades(): boolean {
    return this.pool.upgrades;
  }

  get unused(): boolean {
    return this.waiting === 0 && this.pool.open === 0;
  }

  get open(): number {
    return this.pool.open;
  }

  get idleCount(): number {
    return this.pool.idleCount;
  }

  apart(): Pool {
    return this.pool.apart();
  }

  take(upgrade: boolean): OriginConnection | null {
    return this.pool.take(upgrade);
  }

  connect(waiter: ConnectionWaiter, upgrade: boolean): () => void {
    this.waiting++;
    let over = false;
    const settle = (): void => {
      if (!over) this.waiting--;
      over = true;
    };
    const settled: ConnectionWaiter = {
      connected(connection: OriginConnection) {
        settle();
        waiter.connected(connection);
      },
      connectFailed(error: ProxyError) {
        settle();
        waiter.connectFailed(error);
      },
    };
    const giveUp = this.pool.connect(settled, upgrade);
    return () => {
      settle();
      giveUp();
    };
  }

  move(deps: ConnectDeps, budget: IdleBudget): void {
    this.pool.move(deps, budget);
  }

  drain(): void {
    this.pool.drain();
  }
}
