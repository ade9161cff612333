// The metrics of ingress-nginx, under its names and labels (--nginx-metrics), so that its dashboards, its alerts and
// the built-in checks of Flagger keep working. The request metrics are rendered from the same series as
// `easegress_backend_*`.

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { formatCells, countOf } from '#proxy/common/process/metrics/cell-histogram.ts';
import { familyHead, type Format, labelText } from '#proxy/common/process/metrics/exposition.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { backendHistograms } from '#proxy/telemetry/metrics/backend-series.ts';
import { parseCertificate } from '#proxy/common/contract/units/names.ts';
import type { Runtime } from '../runtime.ts';
import type { Serving } from '../serving.ts';
import { type BackendSlots, type Series, summed } from './backend-slots.ts';
import { nextToExpire } from './runtime-metrics.ts';

const prefix = 'nginx_ingress_controller';
/** The class of a default installation of ingress-nginx, so that queries which select that class still match. */
const controllerClass = 'k8s.io/ingress-nginx';

const { callSeconds, requestSeconds, requestBytes, responseBytes } = backendHistograms;
const requests = { name: `${prefix}_requests`, help: 'Requests of clients to an Ingress.' };
const histograms = [
  { name: `${prefix}_request_duration_seconds`, help: 'Duration of requests.', ...requestSeconds },
  { name: `${prefix}_header_duration_seconds`, help: "Time until the head of the backend's response.", ...callSeconds },
  { name: `${prefix}_response_duration_seconds`, help: 'The same as header_duration_seconds.', ...callSeconds },
  { name: `${prefix}_request_size`, help: 'Size of requests in bytes.', ...requestBytes },
  { name: `${prefix}_response_size`, help: 'Size of responses in bytes.', ...responseBytes },
];

export function registerNginxMetrics(
  metrics: Metrics,
  { runtime, backends }: Serving,
  settings: { readonly name: string; readonly nginxMetricsNamespace: string },
): void {
  const controller = {
    controller_class: controllerClass,
    controller_namespace: settings.nginxMetricsNamespace,
    controller_pod: settings.name,
  };
  const gauge = (name: string, help: string, read: () => number, more = {}): void =>
    metrics.gauge({ name: `${prefix}_${name}`, help }, () => [[{ ...controller, ...more }, read()]]);
  metrics.collect((format) => requestsText(backends, labelText(controller), format));
  metrics.gauge({ name: `${prefix}_ssl_expire_time_seconds`, help: 'When the certificate expires.' }, () =>
    expiries(runtime),
  );
  // The published dashboard of ingress-nginx fills its lists of namespaces, classes and Pods from this gauge.
  gauge('config_hash', 'Hash of the configuration.', () => sha256(runtime.units.version).readUInt32BE());
  gauge('config_last_reload_successful', '1 if the proxy has applied the whole configuration.', () =>
    runtime.units.rejected.size === 0 ? 1 : 0,
  );
  gauge('nginx_process_resident_memory_bytes', 'Resident memory of the proxy.', () => process.memoryUsage.rss());
  gauge(
    'nginx_process_connections',
    'Open client connections.',
    () => [...runtime.memory.openConnections()].reduce((sum, [, count]) => sum + count, 0),
    { state: 'active' },
  );
  metrics.counter({ name: `${prefix}_nginx_process_cpu_seconds_total`, help: 'CPU time of the proxy.' }, () => {
    const { user, system } = process.cpuUsage();
    return [[controller, (user + system) / 1e6]];
  });
}

function* requestsText(backends: BackendSlots, controller: string, format: Format): Generator<string> {
  // Series that differ only in the port of their backend have the same labels here.
  const byLabels = new Map<string, Series[]>();
  for (const { series } of backends.all()) {
    for (const each of series) {
      const { route, backend, status, nginx } = each.labels;
      if (nginx === undefined || countOf(requestSeconds, summed([each])) === 0) continue;
      const canary = backend.isCanary ? `${route.namespace}-${backend.name}-${backend.port}` : '';
      const labels = labelText({ namespace: route.namespace, ingress: route.name, ...nginx, canary, status });
      byLabels.getOrInsertComputed(`${controller},${labels}`, () => []).push(each);
    }
    yield '';
  }
  yield familyHead(requests, 'counter', format);
  for (const [labels, same] of byLabels) yield `${requests.name}{${labels}} ${countOf(requestSeconds, summed(same))}\n`;
  for (const histogram of histograms) {
    yield familyHead(histogram, 'histogram', format);
    for (const [labels, same] of byLabels) {
      const value = summed(same);
      yield countOf(histogram, value) === 0 ? '' : formatCells(histogram, labels, value);
    }
  }
}

/** A series for each name in a certificate. Certificate units are named `certificate/NAMESPACE/SECRET/…`. */
function expiries(runtime: Runtime): Iterable<Sample> {
  const samples = new Map<string, Sample>();
  for (const [unit, notAfter] of nextToExpire(runtime)) {
    const { namespace, name: secret } = parseCertificate(unit);
    for (const host of runtime.units.certificateNames.get(unit) ?? []) {
      const labels = { namespace, class: controllerClass, host, secret_name: secret };
      samples.getOrInsertComputed(labelText(labels), (): Sample => [labels, Math.floor(notAfter / 1000)]);
    }
  }
  return samples.values();
}
