// Sends the metrics of /metrics by OTLP, under the same names, so that dashboards work with either. They bypass the SDK's
// instruments, which would repeat a series forever, such as the failures of a certificate that has since been issued.

import { type HrTime, ValueType } from '@opentelemetry/api';
import { OTLPMetricExporter as GrpcExporter } from '@opentelemetry/exporter-metrics-otlp-grpc';
import { OTLPMetricExporter as JsonExporter } from '@opentelemetry/exporter-metrics-otlp-http';
import { OTLPMetricExporter as ProtobufExporter } from '@opentelemetry/exporter-metrics-otlp-proto';
import { emptyResource } from '@opentelemetry/resources';
import {
  AggregationTemporality,
  DataPointType,
  type MetricData,
  type MetricProducer,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';

/** The exporter reads the other variables itself. */
export function otlpReader(producer: MetricProducer, env: NodeJS.ProcessEnv): PeriodicExportingMetricReader {
  const protocol = (env['OTEL_EXPORTER_OTLP_METRICS_PROTOCOL'] || env['OTEL_EXPORTER_OTLP_PROTOCOL'])?.trim();
  const Exporter = protocol === 'grpc' ? GrpcExporter : protocol === 'http/json' ? JsonExporter : ProtobufExporter;
  const exportIntervalMillis = Number(env['OTEL_METRIC_EXPORT_INTERVAL']) || 60_000;
  const exportTimeoutMillis = Math.min(exportIntervalMillis, Number(env['OTEL_METRIC_EXPORT_TIMEOUT']) || 30_000);
  return new PeriodicExportingMetricReader({
    exporter: new Exporter(),
    metricProducers: [producer],
    exportIntervalMillis,
    exportTimeoutMillis,
  });
}

/** Wraps `served`, so that each metric that is registered also reaches the OTLP producer. */
export function withProducer(served: Metrics): { readonly metrics: Metrics; readonly producer: MetricProducer } {
  const readers: (() => MetricData)[] = [];
  const startTime = now();
  const register =
    (type: 'gauge' | 'counter'): Metrics['gauge'] =>
    (metric, read) => {
      served[type](metric, read);
      readers.push(() => {
        const [found, endTime] = [read(), now()];
        const samples: Iterable<Sample> = typeof found === 'number' ? [[{}, found]] : found;
        return {
          descriptor: { name: metric.name, description: metric.help, unit: '', valueType: ValueType.DOUBLE },
          aggregationTemporality: AggregationTemporality.CUMULATIVE,
          dataPoints: Array.from(samples, ([attributes, value]) => ({ startTime, endTime, attributes, value })),
          ...(type === 'gauge'
            ? { dataPointType: DataPointType.GAUGE }
            : { dataPointType: DataPointType.SUM, isMonotonic: true }),
        };
      });
    };
  const collect: MetricProducer['collect'] = async () => {
    const results = await Promise.allSettled(readers.map((read) => Promise.resolve().then(read)));
    const metrics = results.flatMap((each) =>
      each.status === 'fulfilled' && each.value.dataPoints.length > 0 ? each.value : [],
    );
    return {
      // The reader puts the SDK's resource in its place.
      resourceMetrics: { resource: emptyResource(), scopeMetrics: [{ scope: { name: 'easegress' }, metrics }] },
      errors: results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : [])),
    };
  };
  return { metrics: { ...served, gauge: register('gauge'), counter: register('counter') }, producer: { collect } };
}

function now(): HrTime {
  const ms = Date.now();
  return [Math.floor(ms / 1000), (ms % 1000) * 1e6];
}
