// Counts the failed requests of a data thread by server, in every pool, and reports them to the main thread once a second.
// Successes are only counted for servers that have failed recently, so healthy pools do no work.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Clock } from '../resilience/deadlines.ts';

/** Failures of servers beyond this number are not counted. */
export const maxFailingServers = 1000;
const reportMs = 1000;
/** A server is forgotten after this many reports without a failure. */
const quietReports = 60;

interface Count {
  failed: number;
  requests: number;
  reason: string;
  quiet: number;
}

export class FailureTally {
  private readonly clock: Clock;
  private readonly report: (failures: readonly ServerFailures[]) => void;
  /** By upstream and endpoint. */
  private readonly counts = new Map<string, Map<string, Count>>();
  private size = 0;
  private disposed = false;
  private cancelTimer: (() => void) | null = null;

  constructor(clock: Clock, report: (failures: readonly ServerFailures[]) => void) {
    this.clock = clock;
    this.report = report;
  }

  responded(upstream: string, endpoint: string, status: number): void {
    if (status >= 500) return this.add(upstream, endpoint, `status ${status}`);
    if (this.size === 0) return;
    const count = this.counts.get(upstream)?.get(endpoint);
    if (count !== undefined) count.requests++;
  }

  /** `endpoint` is empty if the pool had none. */
  failed(upstream: string, endpoint: string, { source, code, message }: ProxyError): void {
    if (source !== 'upstream') return;
    // The message of a protocol error may quote the response, which may be private.
    this.add(upstream, endpoint, code === 'UpstreamProtocol' ? code : `${code}: ${message}`);
  }

  dispose(): void {
    this.disposed = true;
    this.cancelTimer?.();
  }

  private add(upstream: string, endpoint: string, reason: string): void {
    let count = this.counts.get(upstream)?.get(endpoint);
    if (count === undefined) {
      if (this.size === maxFailingServers || this.disposed) return;
      count = { failed: 0, requests: 0, reason, quiet: 0 };
      this.counts.set(upstream, (this.counts.get(upstream) ?? new Map<string, Count>()).set(endpoint, count));
      if (this.size++ === 0) this.schedule();
    }
    count.failed++;
    count.requests++;
    count.reason = reason;
    count.quiet = 0;
  }

  private schedule(): void {
    this.cancelTimer = this.clock.timer(reportMs, () => this.flush());
  }

  private flush(): void {
    const failures: ServerFailures[] = [];
    for (const [upstream, servers] of this.counts) {
      for (const [endpoint, count] of servers) {
        const { failed, requests, reason } = count;
        if (requests > 0) failures.push({ upstream, endpoint, failed, requests, reason });
        count.failed = 0;
        count.requests = 0;
        if (count.quiet++ < quietReports) continue;
        servers.delete(endpoint);
        this.size--;
      }
      if (servers.size === 0) this.counts.delete(upstream);
    }
    if (this.size > 0) this.schedule();
    if (failures.length > 0) this.report(failures);
  }
}

/** The requests to one server since the last report. */
export interface ServerFailures {
  readonly upstream: string;
  /** Empty for requests that found no endpoint. */
  readonly endpoint: string;
  readonly failed: number;
  readonly requests: number;
  /** The reason for the last failure. */
  readonly reason: string;
}
