// Rate-limits log lines about unauthenticated peers on the push port to one per address and minute. The next line
// reports how many attempts were suppressed. When the address table is full, a new address appears only in the metrics
// until another entry expires.

import type { Log } from '#proxy/common/process/log.ts';
import { KeyedThrottle } from '#proxy/common/primitives/throttle.ts';

export class ThrottledLog {
  private readonly log: Log;
  private readonly now: () => number;
  private readonly byAddress: KeyedThrottle;

  /** `now`: monotonic milliseconds. */
  constructor(log: Log, now: () => number, maxEntries = 1024) {
    this.log = log;
    this.now = now;
    this.byAddress = new KeyedThrottle(maxEntries);
  }

  warn(address: string, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const untold = this.byAddress.refusals(address);
    if (!this.byAddress.allows(address, this.now())) return;
    const suppressedField = untold === undefined ? {} : { untold };
    // The address of a connection reset by its peer is unavailable, so all such connections share a line.
    this.log.warn({ ...(address === '' ? {} : { address }), ...fields, ...suppressedField }, message);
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
