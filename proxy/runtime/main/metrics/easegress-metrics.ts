// Easegress's metrics, under their original names and labels (--easegress-metrics), so that its dashboards and alerts
// keep working. Counters and histograms come from the slots that proxy/telemetry/metrics/easegress-counts.ts updates, and gauges
// from the stats. Summaries are not offered, because the histograms have the same data in a form that can be
// aggregated.

import { latencyOf } from '#proxy/common/contract/reports/latency.ts';
import { rateOf } from '#proxy/common/contract/reports/traffic-merge.ts';
import { column, maxRows, type TrafficRow } from '#proxy/common/contract/reports/traffic.ts';
import {
  familyHead,
  labelText,
  numberText,
  type Format,
  type MetricHelp,
} from '#proxy/common/process/metrics/exposition.ts';
import { type CellMetric, formatCells } from '#proxy/common/process/metrics/cell-histogram.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { CustomFamily } from '#proxy/common/process/metrics/series-table.ts';
import type { Row } from '#proxy/common/process/metrics/series-text.ts';
import { easegressCell, easegressHistograms, easegressSeries } from '#proxy/telemetry/metrics/easegress-counts.ts';
import { backendFamily, poolFamily, serverFamily, serverOf } from './easegress-slots.ts';
import type { Serving } from '../serving.ts';
import { trafficOf } from '../fleet/traffic.ts';

const { requests, errors } = easegressCell;
const { milliseconds, requestBytes, responseBytes } = easegressHistograms;

const ofBackends: readonly CellMetric[] = [
  { name: 'httpserver_total_requests', help: 'Requests that matched a route.', cell: requests },
  { name: 'httpserver_total_responses', help: 'Responses to requests that matched a route.', cell: requests },
  {
    name: 'httpserver_total_error_requests',
    help: 'Requests with a status of 400 or above, or no response.',
    cell: errors,
  },
  { name: 'httpserver_requests_duration', help: 'Duration of requests in milliseconds.', ...milliseconds },
  { name: 'httpserver_requests_size_bytes', help: 'Size of requests.', ...requestBytes },
  { name: 'httpserver_responses_size_bytes', help: 'Size of responses.', ...responseBytes },
];

const ofPools: readonly CellMetric[] = [
  { name: 'proxy_total_connections', help: 'Requests sent to the pool.', cell: requests },
  {
    name: 'proxy_total_error_connections',
    help: 'Requests to the pool with a status of 400 or above, or no response.',
    cell: errors,
  },
  { name: 'proxy_request_body_size', help: 'Size of the requests that the pool answered.', ...requestBytes },
  { name: 'proxy_response_body_size', help: 'Size of the responses of the pool.', ...responseBytes },
];

export function registerEasegressMetrics(metrics: Metrics, { runtime, series }: Serving, instanceName: string): void {
  const common = labelText({ clusterName: 'easegress', clusterRole: 'primary', instanceName });
  function* counted(family: CustomFamily, all: readonly CellMetric[], format: Format): Generator<string> {
    // Several rules can share a backend, and several pipelines can have pools with the same name.
    const groups = new Map<string, Row[]>();
    for (const row of series.rows(family)) {
      yield '';
      if (row.value(requests) === 0) continue;
      const group = groups.get(row.labelValue);
      if (group === undefined) groups.set(row.labelValue, [row]);
      else group.push(row);
    }
    for (const metric of all) {
      yield familyHead(metric, 'cell' in metric ? 'counter' : 'histogram', format);
      for (const [labels, rows] of groups)
        yield formatCells(metric, `${common},${labels}`, (cell) => rows.reduce((sum, row) => sum + row.value(cell), 0));
    }
  }
  function* health(format: Format): Generator<string> {
    const { accepted } = runtime.units;
    yield familyHead(
      { name: 'httpserver_health', help: '1 if the HTTPServer is served on its port.' },
      'gauge',
      format,
    );
    for (const row of series.rows(serverFamily)) {
      const { labels, owner, listener } = serverOf(row);
      yield `httpserver_health{${common},${labels}} ${accepted.has(owner) && accepted.has(listener) ? 1 : 0}\n`;
    }
  }
  metrics.collect((format) => counted(backendFamily, ofBackends, format));
  metrics.collect((format) => counted(poolFamily, ofPools, format));
  metrics.collect(health);
  metrics.collect(async (format) => {
    const { rows } = await trafficOf(runtime.threads, { kinds: ['owner'], limit: maxRows });
    const servers = rows.flatMap((stats) => {
      const row = series.row(easegressSeries(stats.unit));
      return row === undefined ? [] : [{ labels: `${common},${serverOf(row).labels}`, gauges: gaugesOf(stats) }];
    });
    return gaugesText(servers, format);
  });
}

type Gauge = MetricHelp & { readonly value: number };

function gaugesOf({ rates, totals, latency: histogram }: TrafficRow): Gauge[] {
  const latency = latencyOf(histogram);
  const gauges = [
    { name: 'req_size', help: 'Bytes of all requests.', value: totals.bytesIn },
    { name: 'resp_size', help: 'Bytes of all responses.', value: totals.bytesOut },
  ];
  for (const window of ['m1', 'm5', 'm15'] as const) {
    const [all, failed] = [rateOf(rates, window, column.requests), rateOf(rates, window, column.errors)];
    const within = `within ${window.slice(1)} min`;
    gauges.push(
      { name: window, help: `Requests per second ${within}.`, value: all },
      { name: `${window}_err`, help: `Errors per second ${within}.`, value: failed },
      { name: `${window}_err_percent`, help: `Share of errors ${within}, from 0 to 1.`, value: failed / (all || 1) },
    );
  }
  for (const name of ['min', 'max', 'mean', 'p25', 'p50', 'p75', 'p95', 'p98', 'p99', 'p999'] as const)
    gauges.push({ name, help: `Duration of recent requests in milliseconds: ${name}.`, value: latency?.[name] ?? 0 });
  return gauges.map((gauge) => ({ ...gauge, name: `httpserver_${gauge.name}` }));
}

/** All servers have the same gauges in the same order. */
function* gaugesText(
  servers: readonly { readonly labels: string; readonly gauges: readonly Gauge[] }[],
  format: Format,
): Generator<string> {
  for (const [index, gauge] of (servers[0]?.gauges ?? []).entries()) {
    yield familyHead(gauge, 'gauge', format);
    for (const { labels, gauges } of servers)
      yield `${gauge.name}{${labels}} ${numberText(gauges[index]?.value ?? 0)}\n`;
  }
}
