// TLS counters of a data thread, in its shared counter slot, and their metrics in the main thread.

import { handshakeFailures } from '#proxy/listeners/tls/handshake-failure.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';

/** Follow the cells defined in series.ts. From `failed` on, there is one cell per reason. */
export const tlsCell = { contexts: 16, failed: 17 } as const;

export function registerTlsMetrics(metrics: Metrics, series: { threadTotal(index: number): number }): void {
  metrics.counter(
    { name: 'easegress_tls_handshake_failures_total', help: 'Failed TLS handshakes of clients, by reason.' },
    () => handshakeFailures.map((reason, index) => [{ reason }, series.threadTotal(tlsCell.failed + index)]),
  );
  metrics.gauge(
    { name: 'easegress_tls_contexts', help: 'Prepared TLS contexts of certificates in use, in all threads.' },
    () => series.threadTotal(tlsCell.contexts),
  );
}
