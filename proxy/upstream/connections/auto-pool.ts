// TLS connections to one endpoint, with the protocol negotiated by ALPN. The first handshake offers HTTP/2 and
// HTTP/1.1. If the origin does not choose HTTP/2, the pool remembers that and closes the connection, because the two
// protocols read their sockets differently. After a while, the next new connection negotiates again. Upgrade requests
// always use HTTP/1.1.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { type ConnectDeps, type ConnectTarget, NoHttp2Error } from './connect.ts';
import { Http2Pool } from './http2-pool.ts';
import type { IdleBudget } from './idle.ts';
import { type ConnectionWaiter, EndpointPool, type OriginConnection, type Pool } from './pool.ts';

/** How long to remember that an origin does not support HTTP/2. */
const askAgainMs = 5 * 60_000;

export class AutoPool implements Pool {
  readonly upgrades = true;
  readonly endpoint: string;
  private readonly http1: EndpointPool;
  private readonly http2: Http2Pool;
  private readonly now: () => number;
  /** Until this time, HTTP/1.1 is used without negotiation; 0 = the origin is not known to lack HTTP/2. */
  private plainUntil = 0;

  constructor(target: ConnectTarget, deps: ConnectDeps, budget: IdleBudget, now: () => number) {
    this.http1 = new EndpointPool({ ...target, protocol: 'http1' }, deps, budget);
    this.http2 = new Http2Pool({ ...target, protocol: 'auto' }, deps, budget);
    this.endpoint = this.http1.endpoint;
    this.now = now;
  }

  get open(): number {
    return this.http1.open + this.http2.open;
  }

  get idleCount(): number {
    return this.http1.idleCount + this.http2.idleCount;
  }

  apart(): Pool {
    return this.http1.apart();
  }

  take(upgrade: boolean): OriginConnection | null {
    if (upgrade) return this.http1.take();
    // An HTTP/1.1 connection left over from an upgrade is reserved for the next upgrade, because gRPC could not use it.
    return this.http2.take() ?? (this.plainUntil > 0 ? this.http1.take() : null);
  }

  connect(waiter: ConnectionWaiter, upgrade: boolean): () => void {
    if (upgrade || this.now() < this.plainUntil) return this.http1.connect(waiter);
    const attempt = new Attempt(this, waiter);
    attempt.giveUp = this.http2.connect(attempt);
    return () => attempt.giveUp();
  }

  move(deps: ConnectDeps, budget: IdleBudget): void {
    this.http1.move(deps, budget);
    this.http2.move(deps, budget);
  }

  doubt(since: number): void {
    this.http1.doubt(since);
  }

  drain(): void {
    this.http1.drain();
    this.http2.drain();
  }

  /** The origin speaks HTTP/2. */
  agreed(): void {
    this.plainUntil = 0;
  }

  connectPlain(waiter: ConnectionWaiter): () => void {
    this.plainUntil = this.now() + askAgainMs;
    return this.http1.connect(waiter);
  }
}

/** A call that waits for HTTP/2 and falls back to HTTP/1.1. */
class Attempt implements ConnectionWaiter {
  giveUp: () => void = () => {};
  private readonly pool: AutoPool;
  private readonly waiter: ConnectionWaiter;

  constructor(pool: AutoPool, waiter: ConnectionWaiter) {
    this.pool = pool;
    this.waiter = waiter;
  }

  connected(connection: OriginConnection): void {
    this.pool.agreed();
    this.waiter.connected(connection);
  }

  connectFailed(error: ProxyError): void {
    if (error instanceof NoHttp2Error) this.giveUp = this.pool.connectPlain(this.waiter);
    else this.waiter.connectFailed(error);
  }
}
