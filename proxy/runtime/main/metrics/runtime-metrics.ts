// Proxy metrics that are not about requests: loaded configuration, failures and staleness.

import { proxyErrors } from '#proxy/protocols/exchange/error.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { statIndex, turnedAway } from '#proxy/listeners/stats.ts';
import { threadCell, tunnelCells } from '#proxy/common/process/metrics/series.ts';
import { errorCodes } from '#proxy/telemetry/metrics/failures.ts';
import { registerPoolMetrics } from './pool-reports.ts';
import type { Runtime } from '../runtime.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import type { StreamStatus } from '#proxy/runtime/sources/source.ts';
import { registerBodyBufferMetrics } from '#proxy/runtime/threads/body-buffer.ts';
import type { Period } from '#proxy/common/primitives/crypto/validity.ts';
import type { Serving } from '../serving.ts';

export function registerMetrics(metrics: Metrics, { runtime, series, repaired, bodyBuffer }: Serving): void {
  metrics.collect(series.collect);
  registerPoolMetrics(metrics, runtime.pools);
  registerBodyBufferMetrics(metrics, bodyBuffer);
  metrics.gauge({ name: 'easegress_http_connections', help: 'Open client connections.' }, () =>
    [...runtime.memory.openConnections()].map(([name, count]) => [
      { listener: labelOf({ kind: 'listener', name }) },
      count,
    ]),
  );
  metrics.counter(
    {
      name: 'easegress_http_connections_turned_away_total',
      help: 'Client connections closed before their first request was read, by reason.',
    },
    () =>
      turnedAway.flatMap((reason, index) =>
        ofListeners(runtime, statIndex.turnedAway + index).map(([labels, value]) => [{ ...labels, reason }, value]),
      ),
  );
  metrics.gauge(
    {
      name: 'easegress_http_connections_waiting',
      help: 'Client connections that wait because their port has reached maxConnections.',
    },
    () => ofListeners(runtime, statIndex.waiting),
  );
  metrics.gauge(
    {
      name: 'easegress_http_requests_in_flight',
      help: 'Requests in progress.',
    },
    () => ofListeners(runtime, statIndex.inFlight),
  );
  metrics.gauge(
    { name: 'easegress_upstream_breaker_state', help: 'State of the circuit breaker: 0 closed, 1 open, 2 half-open.' },
    () => runtime.breakers.samples(),
  );
  metrics.gauge(
    { name: 'easegress_figures_memory_bytes', help: 'Estimated memory for the statistics of `top` and the console.' },
    () => series.threadTotal(threadCell.statsBytes),
  );
  metrics.counter(
    {
      name: 'easegress_figures_dropped_total',
      help: 'Times that the statistics of a route, filter or server were dropped or not kept for lack of memory.',
    },
    () => series.threadTotal(threadCell.statsDropped),
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_retired_pipelines',
      help: 'Former versions of pipelines that data threads keep, with their pools, for requests that are still running.',
    },
    () => series.threadTotal(threadCell.retiredPipelines),
  );
  metrics.gauge({ name: 'easegress_upstream_idle_connections', help: 'Idle connections to upstream servers.' }, () =>
    series.threadTotal(threadCell.idleConnections),
  );
  metrics.counter(
    {
      name: 'easegress_upstream_stalled_answers_total',
      help: 'Upstream responses aborted because their body stalled (--upstream-idle).',
    },
    () => series.threadTotal(threadCell.stalledAnswers),
  );
  metrics.counter(
    {
      name: 'easegress_upstream_repaired_responses_total',
      help: 'Malformed responses that were repaired and served, by server.',
    },
    () => repaired.samples(performance.now()),
  );
  metrics.counter(
    {
      name: 'easegress_shed_total',
      help: 'Requests and connections refused or closed because of the memory budget or the limit of concurrent requests.',
    },
    () => [
      [{ what: 'request' }, series.threadTotal(threadCell.shedRequests)],
      [{ what: 'head' }, series.threadTotal(threadCell.shedHeads)],
      [{ what: 'reader' }, series.threadTotal(threadCell.shedReaders)],
      [{ what: 'in-flight' }, series.threadTotal(threadCell.overRequests)],
      [{ what: 'address' }, series.threadTotal(threadCell.shedOfAddress)],
      [{ what: 'greedy' }, series.threadTotal(threadCell.shedGreedy)],
    ],
  );
  metrics.counter(
    {
      name: 'easegress_tunnels_ended_total',
      help: 'Tunnels closed by the proxy, by reason: idle for too long, route removed, or shutdown.',
    },
    () => Object.entries(tunnelCells).map(([reason, index]) => [{ reason }, series.threadTotal(index)]),
  );
  metrics.counter({ name: 'easegress_http_errors_total', help: 'Failed requests, by error code and source.' }, () =>
    errorCodes.map((code, index) => [{ code, layer: proxyErrors[code].layer }, series.errorTotal(index)]),
  );
  metrics.gauge({ name: 'easegress_proxy_units', help: 'Units in use.' }, () => runtime.units.accepted.size);
  metrics.gauge(
    { name: 'easegress_proxy_rejected_units', help: 'Units of the newest version that the proxy could not build.' },
    () => runtime.units.rejected.size,
  );
  metrics.gauge({ name: 'easegress_proxy_ready', help: '1 if the proxy is ready.' }, () =>
    runtime.notReady() === null ? 1 : 0,
  );
  metrics.gauge(
    {
      name: 'easegress_certificate_expiry_seconds',
      help: 'Seconds until the certificate, CA bundle or revocation list expires; negative once it has. With very many certificates, only the next ones to expire are shown.',
    },
    () => [...expiries(runtime), ...ofOtherMaterial(runtime, ({ notAfter }) => notAfter - Date.now())],
  );
  metrics.gauge(
    {
      name: 'easegress_certificate_lifetime_seconds',
      help: 'Seconds from the start of the certificate to its expiry, for the same certificates.',
    },
    () => [...lifetimes(runtime), ...ofOtherMaterial(runtime, ({ notBefore, notAfter }) => notAfter - notBefore)],
  );
  metrics.gauge(
    { name: 'easegress_proxy_threads', help: 'Data threads that serve requests.' },
    () => runtime.threads.serving,
  );
  metrics.counter(
    {
      name: 'easegress_proxy_thread_busy_seconds_total',
      help: 'Time that the data thread was busy. A rate of 1 means that it is fully loaded.',
    },
    () => runtime.threads.busySeconds().map((seconds, thread) => [{ thread: String(thread) }, seconds]),
  );
  metrics.counter(
    {
      name: 'easegress_proxy_thread_restarts_total',
      help: 'Data threads restarted because they crashed or were stuck.',
    },
    () => runtime.threads.restarts,
  );
  metrics.counter({ name: 'easegress_access_log_lines_total', help: 'Lines written to the access log.' }, () =>
    series.threadTotal(threadCell.logLines),
  );
  metrics.counter(
    {
      name: 'easegress_access_log_lines_dropped_total',
      help: 'Access log lines dropped because they could not be written.',
    },
    () => series.threadTotal(threadCell.logLinesDropped),
  );
  for (const [name, help, index] of [
    [
      'easegress_access_log_sampled_out_total',
      'Requests that sampling left out of the access log.',
      threadCell.logLinesSampledOut,
    ],
    [
      'easegress_access_log_rotations_total',
      'Times that the file of the access log was rotated.',
      threadCell.logRotations,
    ],
    [
      'easegress_access_log_exported_total',
      'Access log records that the collector has accepted.',
      threadCell.logRecords,
    ],
    [
      'easegress_access_log_export_dropped_total',
      'Access log records dropped because the collector did not accept them in time.',
      threadCell.logRecordsDropped,
    ],
  ] as const) {
    metrics.counter({ name, help }, () => series.threadTotal(index));
  }
  metrics.counter(
    { name: 'easegress_proxy_state_write_failures_total', help: 'Failed attempts to save the configuration to disk.' },
    () => runtime.disk?.failures ?? 0,
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_state_behind',
      help: '1 while the configuration or the totals on disk are outdated because they cannot be written.',
    },
    () => Number(runtime.disk?.behind === true || runtime.totals.some(({ isBehind }) => isBehind)),
  );
  metrics.gauge(
    { name: 'easegress_proxy_state_bytes', help: 'Size of the saved configuration.' },
    () => runtime.disk?.bytes ?? 0,
  );
  metrics.gauge({ name: 'easegress_metrics_names', help: 'Names with their own request metrics.' }, () => series.size);
  metrics.gauge(
    { name: 'easegress_metrics_backend_series', help: 'Combinations of route, backend and status that are counted.' },
    () => series.backendSize,
  );
  metrics.gauge(
    {
      name: 'easegress_metrics_names_refused',
      help: 'Names, and statuses of backends, without their own request metrics because --max-series is reached.',
    },
    () => series.refused,
  );
  metrics.gauge(
    {
      name: 'easegress_metrics_filters_refused',
      help: 'Filters without counters of their own because 10,000 others have some.',
    },
    () => series.filtersRefused,
  );
}

export function ofListeners({ memory }: Runtime, index: number): [labels: { listener: string }, value: number][] {
  return [...memory.stats(index)].map(([name, value]) => [{ listener: labelOf({ kind: 'listener', name }) }, value]);
}

const maxExpiries = 1000;

export function nextToExpire({ units }: Runtime): [unit: string, notAfter: number][] {
  return [...units.certificateEnds].toSorted(([, a], [, b]) => a - b).slice(0, maxExpiries);
}

function expiries(runtime: Runtime): [labels: { certificate: string }, seconds: number][] {
  const now = Date.now();
  return nextToExpire(runtime).map(([name, notAfter]) => {
    const certificate = labelOf({ kind: 'certificate', name });
    return [{ certificate }, Math.round((notAfter - now) / 1000)];
  });
}

/** CAs, revocation lists and client certificates. An object gets one series for each use, with the earliest end. */
function ofOtherMaterial({ units }: Runtime, msOf: (period: Period) => number): ReturnType<typeof expiries> {
  const earliest = new Map<string, Period>();
  for (const each of [...units.expiring.values()].flat().toSorted((a, b) => a.notAfter - b.notAfter)) {
    if (earliest.size < maxExpiries && !earliest.has(each.label)) earliest.set(each.label, each);
  }
  return [...earliest].map(([certificate, period]) => [{ certificate }, Math.round(msOf(period) / 1000)]);
}

function lifetimes(runtime: Runtime): [labels: { certificate: string }, seconds: number][] {
  return nextToExpire(runtime).flatMap(([name]): ReturnType<typeof lifetimes> => {
    const lifetimeMs = runtime.units.certificateLifetime(name);
    return lifetimeMs === null ? [] : [[{ certificate: labelOf({ kind: 'certificate', name }) }, lifetimeMs / 1000]];
  });
}

export function registerStreamMetrics(
  metrics: Metrics,
  source: { status(): StreamStatus },
  freshness: { readonly age: number | null },
): void {
  metrics.gauge(
    { name: 'easegress_proxy_operator_connected', help: '1 while the proxy is connected to an operator.' },
    () => (source.status().connected ? 1 : 0),
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_snapshot_age_seconds',
      help: 'Seconds since a current operator last confirmed the served configuration, across restarts. Absent if none ever did.',
    },
    () => {
      const { age } = freshness;
      return age === null ? [] : Math.max(age, source.status().staleSeconds);
    },
  );
  metrics.counter(
    { name: 'easegress_proxy_operator_connects_total', help: 'Attempts to connect to an operator.' },
    () => source.status().attempts,
  );
  metrics.counter(
    {
      name: 'easegress_proxy_operator_older_total',
      help: 'Operators with older data than this proxy: refused in favour of another, or accepted because there was no other.',
    },
    () => Object.entries(source.status().older).map(([outcome, value]): Sample => [{ outcome }, value]),
  );
  metrics.counter(
    {
      name: 'easegress_proxy_large_units_received_bytes_total',
      help: 'Content of large units received from operators. Resumed: bytes kept from an interrupted connection.',
    },
    () => {
      const { received, resumed } = source.status().large;
      return [
        [{ event: 'received' }, received],
        [{ event: 'resumed' }, resumed],
      ];
    },
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_large_units_incomplete_bytes',
      help: 'Content of large units that waits for the rest of a change.',
    },
    () => source.status().large.waiting,
  );
}
