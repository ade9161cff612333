// Starts OpenTelemetry's SDK, which reads the OTEL_* variables itself. It instruments nothing: spans come from
// change-traces.ts, and metrics from metric-export.ts.

import { setTimeout as delay } from 'node:timers/promises';
import { diag, DiagLogLevel, trace } from '@opentelemetry/api';
import {
  defaultResource,
  envDetector,
  hostDetector,
  resourceFromAttributes,
  serviceInstanceIdDetector,
} from '@opentelemetry/resources';
import { NodeSDK } from '@opentelemetry/sdk-node';
import type { ChangeObserver } from '#operator/control/loop/change-observer.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';
import { build } from '#proxy/common/process/build.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { trustSystemCas } from '#proxy/common/process/egress/system-cas.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';
import { ChangeTraces } from './change-traces.ts';
import { otlpReader, withProducer } from './metric-export.ts';

export interface TelemetryDeps {
  readonly metrics: Metrics;
  readonly env: NodeJS.ProcessEnv;
  readonly log: Log;
  readonly run: AsyncDisposableStack;
}

export interface Telemetry {
  readonly metrics: Metrics;
  readonly observer?: ChangeObserver;
}

const serviceName = 'easegress-operator';
/** How long a silent collector may delay the shutdown. */
const flushMs = 2_000;
const warningIntervalMs = 60_000;

export function startSdk(signals: Readonly<Record<'traces' | 'metrics', boolean>>, deps: TelemetryDeps): Telemetry {
  const { env, log, run } = deps;
  const { metrics, producer } = withProducer(deps.metrics);
  trustSystemCas();
  const errors = logErrors(log);
  try {
    const sdk = new NodeSDK({
      resource: defaultResource().merge(
        resourceFromAttributes({ 'service.name': serviceName, 'service.version': build }),
      ),
      // The default detectors would also export the command line, which can hold the environment of sidecars.
      resourceDetectors: [serviceInstanceIdDetector, hostDetector, envDetector],
      logRecordProcessors: [],
      ...(!signals.traces && { spanProcessors: [] }),
      metricReaders: signals.metrics ? [otlpReader(producer, env)] : [],
    });
    sdk.start();
    run.defer(() =>
      Promise.race([
        sdk.shutdown().catch((error: unknown) => diag.error(String(error))),
        delay(flushMs, undefined, { ref: false }),
      ]),
    );
  } catch (err) {
    log.warn({ err }, 'cannot start OpenTelemetry, so nothing is exported; check the OTEL_* variables');
    return deps;
  }
  const help = "Errors and warnings of OpenTelemetry's SDK, such as failed exports and dropped spans.";
  metrics.counter({ name: 'easegress_operator_telemetry_errors_total', help }, errors);
  if (!signals.traces) return { metrics };
  return { metrics, observer: run.use(new ChangeTraces(trace.getTracer(serviceName, build), systemClock)) };
}

/** Logs the SDK's errors at a limited rate. Returns a function that reads how many there were. */
function logErrors(log: Log): () => number {
  let count = 0;
  const logThrottle = new Throttle(warningIntervalMs);
  const ignore = (): void => undefined;
  const warn = (reason: string): void => {
    count++;
    if (!logThrottle.allows(systemClock.now())) return;
    log.warn({ reason: truncated(reason, 300) }, 'OpenTelemetry reports a problem');
  };
  diag.setLogger({ error: warn, warn, info: ignore, debug: ignore, verbose: ignore }, DiagLogLevel.WARN);
  return () => count;
}
