// The metrics that show whether a proxy's configuration is outdated or incomplete because of the control plane.

import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { StreamStatus } from '#proxy/runtime/sources/source.ts';
import type { Runtime } from '../runtime.ts';

/** `source` is null if the units do not come from a push stream. */
export function registerStaleMetrics(
  metrics: Metrics,
  runtime: Runtime,
  source: { status(): StreamStatus } | null,
): void {
  metrics.gauge(
    {
      name: 'easegress_proxy_stale',
      help: '1 while the proxy serves the configuration on disk because no operator has responded, or that of a stale operator.',
    },
    () => Number(runtime.stale || (source?.status().staleSeconds ?? 0) > 0),
  );
  metrics.gauge(
    { name: 'easegress_proxy_token_refused', help: '1 while operators have been refusing the token for over 30 s.' },
    () => Number(source?.status().isTokenRefused === true),
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_unread_units',
      help: 'Units with inputs that the operator cannot read, by whether the proxy has kept or closed them.',
    },
    () => Object.entries(runtime.unread.counts).map(([state, count]) => [{ state }, count]),
  );
}
