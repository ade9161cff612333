// Pushes the durations of requests to an OpenTelemetry collector, as `http.server.request.duration` of the semantic
// conventions. The values are cumulative, so a lost batch loses no request. This file is loaded on demand, with
// OpenTelemetry's packages.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { JsonMetricsSerializer, ProtobufMetricsSerializer } from '@opentelemetry/otlp-transformer';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { AggregationTemporality, type DataPoint, DataPointType, type Histogram } from '@opentelemetry/sdk-metrics';
import { ValueType } from '@opentelemetry/api';
import { repeatContained } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Outbound } from '#proxy/common/process/outbound.ts';
import { collectorClient } from '#proxy/telemetry/otlp/collector-client.ts';
import { ExportQueue } from '#proxy/telemetry/otlp/export-queue.ts';
import type { MetricExport } from '#proxy/telemetry/tracing/otel-variables.ts';
import { backendHistograms, type SeriesLabels } from './backend-series.ts';

type Point = DataPoint<Histogram>;

export interface MetricSource {
  readonly resource: Readonly<Record<string, string>>;
  /** Yields the series of one route at a time. */
  readonly series: () => Iterable<readonly CountedSeries[]>;
  readonly outbound: Outbound;
  readonly log: Log;
}

interface CountedSeries {
  readonly labels: SeriesLabels;
  readonly row: { value(cell: number): number };
}

const descriptor = {
  name: 'http.server.request.duration',
  description: 'Duration of HTTP server requests.',
  unit: 's',
  valueType: ValueType.DOUBLE,
};
const limits = { maxQueueSize: 200_000, maxExportBatchSize: 500, batchTimeout: 10, exportTimeout: 30_000 };
const routesPerTurn = 200;

/** The disposal sends the last values. */
export function exportMetrics({ collector, intervalMs }: MetricExport, source: MetricSource): AsyncDisposable {
  const { log } = source;
  const startTime = hrTimeOf(performance.timeOrigin);
  const resource = resourceFromAttributes(source.resource);
  const serializer = collector.protocol === 'http/json' ? JsonMetricsSerializer : ProtobufMetricsSerializer;
  const fields = { collector: new URL(collector.url).host };
  const queue = new ExportQueue<Point>({
    client: collectorClient(collector, 'metrics', source.outbound),
    limits,
    encode(dataPoints) {
      const { CUMULATIVE: aggregationTemporality } = AggregationTemporality;
      const metrics = [
        { descriptor, aggregationTemporality, dataPointType: DataPointType.HISTOGRAM as const, dataPoints },
      ];
      const body = serializer.serializeRequest({ resource, scopeMetrics: [{ scope: { name: 'easegress' }, metrics }] });
      if (body === undefined) throw new Error('the metrics could not be encoded');
      return body;
    },
    counted() {},
    troubled: (err) =>
      err === null
        ? log.info(fields, 'metrics can be exported again')
        : log.warn({ ...fields, err }, 'cannot export metrics'),
  });
  const collect = async (): Promise<void> => {
    let routes = 0;
    for (const series of source.series()) {
      if (++routes % routesPerTurn === 0) await nextTurn();
      const endTime = hrTimeOf(Date.now());
      const counted = series.filter(({ labels }) => labels.response !== undefined);
      // Responses of the gateway and of backends have separate series, with the same attributes.
      for (const same of Map.groupBy(counted, ({ labels }) => JSON.stringify(attributesOf(labels))).values())
        queue.add({ startTime, endTime, attributes: attributesOf(same[0]?.labels), value: histogramOf(same) });
    }
  };
  const timer = repeatContained(intervalMs, () => void (queue.isIdle && collect()));
  return {
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      await collect();
      await queue.close(1000);
    },
  };
}

function attributesOf(labels: SeriesLabels | undefined): Point['attributes'] {
  if (labels?.response === undefined) return {};
  const { route, status, response } = labels;
  return {
    'http.request.method': response.method === 'OTHER' ? '_OTHER' : response.method,
    'url.scheme': response.scheme,
    // A status without a registered meaning is only known by its class.
    ...(/^\d+$/.test(status) && { 'http.response.status_code': Number(status) }),
    ...(status.startsWith('5') && { 'error.type': status }),
    ...(route.kind !== '' && {
      'easegress.route.kind': route.kind,
      'easegress.route.namespace': route.namespace,
      'easegress.route.name': route.name,
    }),
  };
}

function histogramOf(series: readonly CountedSeries[]): Histogram {
  const { first, bounds } = backendHistograms.requestSeconds;
  const sumOf = (cell: number): number => series.reduce((sum, { row }) => sum + row.value(first + cell), 0);
  const counts = Array.from({ length: bounds.length + 1 }, (_, bucket) => sumOf(bucket));
  const count = counts.reduce((sum, one) => sum + one, 0);
  return { buckets: { boundaries: [...bounds], counts }, count, sum: sumOf(counts.length) };
}

function hrTimeOf(ms: number): Point['startTime'] {
  return [Math.floor(ms / 1000), Math.floor(ms % 1000) * 1e6];
}
