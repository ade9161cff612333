// Counts the failed requests of a data thread by server, in every pool, and reports them to the main thread once a second.
// Successes are only counted for servers that have failed recently, so healthy pools do no work. Malformed responses
// that were repaired are reported the same way, but are not failures.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { type CallEnd, outcomeOf } from '#proxy/protocols/exchange/outcome.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

/** Failures of servers beyond this number are not counted. */
export const maxFailingServers = 1000;
const reportMs = 1000;
/** A server is forgotten after this many reports without a failure. */
const quietReports = 60;

interface Count {
  failed: number;
  requests: number;
  reason: string;
  isUnreachable: true | undefined;
  /** Reports since the last failure or repair. */
  quiet: number;
  repaired: ServerFailures['repaired'];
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

  /** Counts a call that got a response. */
  ended(upstream: string, endpoint: string, end: CallEnd): void {
    if (outcomeOf(end) === 'failed') return this.add(upstream, endpoint, reasonOf(end));
    if (this.size === 0) return;
    const count = this.counts.get(upstream)?.get(endpoint);
    if (count !== undefined) count.requests++;
  }

  /** `endpoint` is empty if the pool had none. */
  failed(upstream: string, endpoint: string, { source, code, message }: ProxyError): void {
    if (source !== 'upstream') return;
    // The message of a protocol error may quote the response, which may be private.
    const isUnreachable = code === 'ConnectFailed' || code === 'ConnectTimeout' || code === 'NoEndpoint';
    this.add(upstream, endpoint, code === 'UpstreamProtocol' ? code : `${code}: ${message}`, isUnreachable);
  }

  repaired(upstream: string, endpoint: string, flaw: string): void {
    const count = this.countOf(upstream, endpoint);
    if (count !== null) count.repaired = { count: (count.repaired?.count ?? 0) + 1, flaw };
  }

  dispose(): void {
    this.disposed = true;
    this.cancelTimer?.();
  }

  private add(upstream: string, endpoint: string, reason: string, isUnreachable = false): void {
    const count = this.countOf(upstream, endpoint);
    if (count === null) return;
    count.failed++;
    count.requests++;
    count.reason = reason;
    if (isUnreachable) count.isUnreachable = true;
  }

  /** Starts or continues to count for the server. Null if there are too many servers. */
  private countOf(upstream: string, endpoint: string): Count | null {
    let count = this.counts.get(upstream)?.get(endpoint);
    if (count === undefined) {
      if (this.size === maxFailingServers || this.disposed) return null;
      count = { failed: 0, requests: 0, reason: '', isUnreachable: undefined, quiet: 0, repaired: undefined };
      this.counts.set(upstream, (this.counts.get(upstream) ?? new Map<string, Count>()).set(endpoint, count));
      if (this.size++ === 0) this.schedule();
    }
    count.quiet = 0;
    return count;
  }

  private schedule(): void {
    this.cancelTimer = this.clock.timer(reportMs, () => this.flush());
  }

  private flush(): void {
    const failures: ServerFailures[] = [];
    for (const [upstream, servers] of this.counts) {
      for (const [endpoint, count] of servers) {
        const { failed, requests, reason, isUnreachable, repaired } = count;
        if (requests > 0 || repaired !== undefined)
          failures.push({ upstream, endpoint, failed, requests, reason, isUnreachable, repaired });
        count.isUnreachable = undefined;
        count.repaired = undefined;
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

function reasonOf({ status, grpcStatus, error }: CallEnd): string {
  return error ?? (status === 200 ? `gRPC status ${grpcStatus}` : `status ${status}`);
}

/** The requests to one server since the last report. */
export interface ServerFailures {
  readonly upstream: string;
  /** Names the upstream in logs and metrics. Absent = its name. */
  readonly identity?: string;
  /** Empty for requests that found no endpoint. */
  readonly endpoint: string;
  readonly failed: number;
  readonly requests: number;
  /** The reason for the last failure. */
  readonly reason: string;
  /** A request has got no connection, so the server's name may lead elsewhere by now. */
  readonly isUnreachable?: true | undefined;
  /** Malformed responses that were served, and the flaw of the last one. */
  readonly repaired?: { readonly count: number; readonly flaw: string } | undefined;
}
