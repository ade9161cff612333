// Rate-limits log lines about unauthenticated peers on the push port to one per address and minute. The next line
// reports how many attempts were suppressed. When the address table is full, a new address appears only in the metrics
// until another entry expires.

import type { Log } from '#proxy/common/process/log.ts';

const minuteMs = 60_000;

interface ThrottleEntry {
  at: number;
  /** Attempts suppressed since the last line. */
  untold: number;
}

export class ThrottledLog {
  private readonly log: Log;
  private readonly now: () => number;
  private readonly maxEntries: number;
  /** Key: the address. Least recently logged first. */
  private readonly byAddress = new Map<string, ThrottleEntry>();

  /** `now`: monotonic milliseconds. */
  constructor(log: Log, now: () => number, maxEntries = 1024) {
    this.log = log;
    this.now = now;
    this.maxEntries = maxEntries;
  }

  warn(address: string, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const now = this.now();
    const known = this.byAddress.get(address);
    if (known !== undefined && now - known.at < minuteMs) {
      known.untold++;
      return;
    }
    this.forget(now);
    if (known === undefined && this.byAddress.size >= this.maxEntries) return;
    this.byAddress.delete(address);
    this.byAddress.set(address, { at: now, untold: 0 });
    const suppressedField = known === undefined ? {} : { untold: known.untold };
    // The address of a connection reset by its peer is unavailable, so all such connections share a line.
    this.log.warn({ ...(address === '' ? {} : { address }), ...fields, ...suppressedField }, message);
  }

  /** Evicts entries older than a minute, which no longer suppress anything. */
  private forget(now: number): void {
    if (this.byAddress.size < this.maxEntries) return;
    for (const [address, { at }] of this.byAddress) {
      if (now - at < minuteMs) return;
      this.byAddress.delete(address);
    }
  }
}

/** A short reason for a failed TLS handshake, without a stack trace. */
export function handshakeReason(error: Error): string {
  const { code = '', reason } = error as { code?: string; reason?: unknown };
  if (code === 'ECONNRESET' || code === 'EPIPE') return 'the peer closed the connection during the handshake';
  if (code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return 'the handshake timed out';
  if (code === 'ERR_SSL_HTTP_REQUEST') return 'the peer sends plain HTTP to a TLS port';
  const text = typeof reason === 'string' && reason !== '' ? reason : error.message;
  return text.replace(/\s+/g, ' ').slice(0, 120);
}
