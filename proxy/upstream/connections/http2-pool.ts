// HTTP/2 connections to one endpoint, in cleartext or over TLS. Each carries as many concurrent streams as the origin
// allows, and another is opened when all are full. The oldest with capacity is used first, so that surplus connections
// go idle and expire. A connection that receives GOAWAY leaves the pool and closes after its last stream.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { Http2ClientConnection, type Http2ClientOwner } from '#proxy/protocols/http2/client.ts';
import { connect, type ConnectDeps, type ConnectTarget } from './connect.ts';
import type { Deadline } from '../resilience/deadlines.ts';
import { unwatchMemory, watchMemory } from './origin-memory.ts';
import type { IdleBudget, IdleEntry } from './idle.ts';
import { type ConnectionWaiter, endpointOf, type OriginConnection, type Pool } from './pool.ts';

/** How many calls may wait for one connection attempt before another attempt starts. */
const waitersPerAttempt = 100;

/** A call that waits for a connection. */
interface Ticket {
  readonly waiter: ConnectionWaiter;
  given: boolean;
}

export class Http2Pool implements Pool {
  readonly upgrades = false;
  readonly target: ConnectTarget;
  readonly endpoint: string;
  open = 0;
  idleCount = 0;
  deps: ConnectDeps;
  budget: IdleBudget;
  private closing = false;
  private readonly usable: PooledHttp2[] = [];
  /** Connecting, or waiting for the origin's SETTINGS. */
  private readonly attempts: PooledHttp2[] = [];

  constructor(target: ConnectTarget, deps: ConnectDeps, budget: IdleBudget) {
    this.target = target;
    this.endpoint = endpointOf(target);
    this.deps = deps;
    this.budget = budget;
  }

  apart(): Http2Pool {
    return new Http2Pool(this.target, this.deps, this.budget);
  }

  take(): OriginConnection | null {
    for (const pooled of this.usable) {
      if (!pooled.connection.usable) continue;
      pooled.leaveIdle();
      return pooled.connection;
    }
    return null;
  }

  connect(waiter: ConnectionWaiter): () => void {
    const ticket = { waiter, given: false };
    this.queue(ticket);
    return () => {
      ticket.given = true;
    };
  }

  move(deps: ConnectDeps, budget: IdleBudget): void {
    this.deps = deps;
    for (const pooled of this.usable) pooled.leaveIdle();
    this.closing = false;
    this.budget = budget;
    for (const pooled of this.usable.slice()) pooled.restWhenUnused();
  }

  drain(): void {
    this.closing = true;
    for (const pooled of this.usable.slice()) pooled.connection.drain();
  }

  /** Whether another idle connection may be kept. */
  get hasRoom(): boolean {
    return !this.closing && this.idleCount < this.budget.maxPerEndpoint && this.budget.maxTotal > 0;
  }

  ready(pooled: PooledHttp2): void {
    remove(this.attempts, pooled);
    this.usable.push(pooled);
    const tickets = pooled.takeTickets();
    let served = 0;
    for (const ticket of tickets) {
      if (ticket.given) continue;
      if (pooled.connection.usable) {
        served++;
        ticket.given = true;
        ticket.waiter.connected(pooled.connection);
      } else if (served > 0) {
        this.queue(ticket);
      } else {
        ticket.given = true;
        ticket.waiter.connectFailed(
          new ProxyError('PoolExhausted', 'the upstream server allows no streams', { retry: 'unsent' }),
        );
      }
    }
    pooled.restWhenUnused();
  }

  leave(pooled: PooledHttp2): void {
    pooled.leaveIdle();
    remove(this.usable, pooled);
  }

  closed(pooled: PooledHttp2, cause: ProxyError): void {
    remove(this.attempts, pooled);
    this.leave(pooled);
    for (const ticket of pooled.takeTickets()) {
      if (ticket.given) continue;
      ticket.given = true;
      ticket.waiter.connectFailed(cause);
    }
  }

  private queue(ticket: Ticket): void {
    const last = this.attempts.at(-1);
    if (last !== undefined && last.tickets.length < waitersPerAttempt) {
      last.tickets.push(ticket);
      return;
    }
    const pooled = new PooledHttp2(this);
    pooled.tickets.push(ticket);
    this.attempts.push(pooled);
    connect(this.target, null, this.deps, {
      connected: (socket) => {
        this.open++;
        pooled.counted = true;
        pooled.awaitSettings();
        pooled.connection.attach(socket, this.deps.http2);
        watchMemory(pooled.connection);
      },
      failed: (error) => this.closed(pooled, error),
    });
  }
}

class PooledHttp2 implements Http2ClientOwner, IdleEntry {
  due = 0;
  previous: Deadline | null = null;
  next: Deadline | null = null;
  older: IdleEntry | null = null;
  newer: IdleEntry | null = null;
  readonly connection: Http2ClientConnection;
  tickets: Ticket[] = [];
  /** True while it counts as an open connection of its pool. */
  counted = false;
  private idle = false;
  private cancelSettingsTimeout: (() => void) | null = null;
  private readonly pool: Http2Pool;

  constructor(pool: Http2Pool) {
    this.pool = pool;
    this.connection = new Http2ClientConnection(this, pool.target.tls === null ? 'http' : 'https');
  }

  takeTickets(): Ticket[] {
    const { tickets } = this;
    this.tickets = [];
    return tickets;
  }

  /** The kernel accepts connections for a frozen server too, so the server's SETTINGS must arrive within the connect timeout. */
  awaitSettings(): void {
    const { deadlines } = this.pool.deps;
    const expire = (): void => this.connection.settingsTimedOut(deadlines.ms);
    const deadline: Deadline = { due: 0, previous: null, next: null, expire };
    deadlines.add(deadline);
    this.cancelSettingsTimeout = () => deadlines.remove(deadline);
  }

  ready(): void {
    const { pool } = this;
    this.cancelSettingsTimeout?.();
    if (pool.target.tls === null) pool.deps.plainTextServers?.add(pool.endpoint);
    pool.ready(this);
  }

  hasRespondedInPlainText(): boolean {
    return this.pool.deps.plainTextServers?.has(this.pool.endpoint) === true;
  }

  free(): void {
    this.restWhenUnused();
  }

  retired(): void {
    this.pool.leave(this);
  }

  closed(cause: ProxyError): void {
    this.cancelSettingsTimeout?.();
    if (this.counted) this.pool.open--;
    this.counted = false;
    unwatchMemory(this.connection);
    this.pool.closed(this, cause);
  }

  /** Called when it has been idle too long, or is the oldest of too many. */
  expire(): void {
    this.connection.drain();
  }

  restWhenUnused(): void {
    const { pool, connection } = this;
    if (this.idle || connection.inUse > 0) return;
    if (!pool.hasRoom) {
      connection.drain();
      return;
    }
    const { budget } = pool;
    this.idle = true;
    pool.idleCount++;
    budget.add(this);
  }

  leaveIdle(): void {
    if (!this.idle) return;
    this.idle = false;
    this.pool.idleCount--;
    this.pool.budget.remove(this);
  }
}

function remove<T>(list: T[], item: T): void {
  const at = list.indexOf(item);
  if (at !== -1) list.splice(at, 1);
}
