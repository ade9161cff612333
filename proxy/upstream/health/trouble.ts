// Tells a server's own trouble from trouble that is common to its pool, such as the failover of a database. Ejections and
// retries move load to the other servers, which only helps if those servers do better. Each data thread judges by its
// own calls.

import type { CallOutcome } from '#proxy/protocols/exchange/outcome.ts';

/** A server that has been failing counts as working again after at most this many successes in a row. */
const maxExcess = 5;
/** How long a failure describes a server that gets no further calls. */
const recentMs = 10_000;

interface FailingServer {
  /** Failures minus successes, so that a few requests that need no database do not hide the trouble. */
  excess: number;
  /** The number of the first call that failed. */
  readonly firstCall: number;
  failedAt: number;
  previouslyFailedAt: number;
}

export class PoolTrouble {
  private calls = 0;
  /** By endpoint. Null until a call fails. */
  private failing: Map<string, FailingServer> | null = null;
  /** The number of the newest call that has succeeded at a working server, or 0, and that server's endpoint. */
  private goodCall = 0;
  private goodEndpoint = '';

  /** Numbers the calls in the order in which they begin. */
  nextCall(): number {
    return ++this.calls;
  }

  ended(call: number, endpoint: string, outcome: CallOutcome, clock: { now(): number }): void {
    if (outcome === 'failed') this.failed(call, endpoint, clock.now());
    else if (outcome !== 'abandoned') this.succeeded(call, endpoint);
  }

  /**
   * Whether at least half of the other `usable` endpoints are failing too, and no working server has answered a call
   * that began after `endpoint` started to fail.
   */
  isCommon(endpoint: string, usable: ReadonlySet<string>): boolean {
    const own = this.failing?.get(endpoint);
    if (own === undefined || this.goodCall >= own.firstCall) return false;
    // In a quiet pool, one round of calls can take longer than `recentMs`.
    const since = Math.min(own.failedAt - recentMs, own.previouslyFailedAt);
    let failingOthers = 0;
    for (const [other, { failedAt }] of this.failing ?? []) {
      if (other !== endpoint && failedAt >= since && usable.has(other)) failingOthers++;
    }
    return 2 * failingOthers >= usable.size - (usable.has(endpoint) ? 1 : 0);
  }

  get some(): boolean {
    return this.failing !== null && this.failing.size > 0;
  }

  /** Forgets the failures of servers that are not among `endpoints`. */
  retain(endpoints: ReadonlySet<string>): void {
    for (const endpoint of this.failing?.keys() ?? []) if (!endpoints.has(endpoint)) this.failing?.delete(endpoint);
  }

  private failed(call: number, endpoint: string, now: number): void {
    // Common trouble reaches some servers later than others, so a server's success proves nothing once that server fails too.
    if (endpoint === this.goodEndpoint && call > this.goodCall) this.goodCall = 0;
    const server = this.failing?.get(endpoint) ?? {
      excess: 0,
      firstCall: call,
      failedAt: now,
      previouslyFailedAt: now,
    };
    server.excess = Math.min(server.excess + 1, maxExcess);
    server.previouslyFailedAt = server.failedAt;
    server.failedAt = now;
    (this.failing ??= new Map()).set(endpoint, server);
  }

  private succeeded(call: number, endpoint: string): void {
    const server = this.failing?.get(endpoint);
    if (server !== undefined) {
      if (--server.excess === 0) this.failing?.delete(endpoint);
    } else if (call > this.goodCall) {
      this.goodCall = call;
      this.goodEndpoint = endpoint;
    }
  }
}
