// Renders the metrics `easegress_backend_*`, which count the responses of each backend of each route under the names
// that users wrote, and the count of the responses that the gateway has made itself.
//
// No label is called `namespace` or `service`, because Prometheus uses those labels for the namespace and Service of
// the scraped proxy.

import { countOf } from '#proxy/common/process/metrics/cell-histogram.ts';
import { familyHead, type Format, labelText } from '#proxy/common/process/metrics/exposition.ts';
import { histogramText } from '#proxy/common/process/metrics/series-text.ts';
import { cell } from '#proxy/common/process/metrics/series.ts';
import { backendHistograms } from '#proxy/telemetry/metrics/backend-series.ts';
import { type BackendSlots, summed } from './backend-slots.ts';

const requests = {
  name: 'easegress_backend_requests_total',
  help: 'Calls of a backend of a route, by status. A call without a response has the status that the client got.',
};

const durations = {
  name: 'easegress_backend_request_duration_seconds',
  help: 'Duration of the calls of a backend of a route, until the response head.',
};

const ownResponses = {
  name: 'easegress_gateway_responses_total',
  help: 'Responses whose status no backend has sent, such as refusals, redirects and cache hits, by route and status.',
};

const { callSeconds, requestSeconds } = backendHistograms;

/**
 * Prometheus misses the counts with which a series first appears, so the series of these statuses are written as zero
 * before the first failure. Such a zero takes no slot in the table of series.
 */
const usualFailures = ['500', '502', '503', '504'];

export function* backendText(slots: BackendSlots, format: Format, isCompact: boolean): Generator<string> {
  yield familyHead(requests, 'counter', format);
  for (const { labels, series } of slots.all()) {
    const counts = new Map<string, number>();
    for (const [status, same] of Map.groupBy(series, (each) => each.labels.status)) {
      const count = countOf(callSeconds, summed(same));
      if (count > 0) counts.set(status, count);
    }
    if (counts.size > 0 && !isCompact) for (const status of usualFailures) counts.set(status, counts.get(status) ?? 0);
    yield Array.from(counts, ([status, count]) => `${requests.name}{${labels},status="${status}"} ${count}\n`).join('');
  }
  yield familyHead(durations, 'histogram', format);
  for (const { labels, series } of slots.all()) {
    const sum = summed(series);
    // histogramText() expects the cell layout of a unit's slot, so `value` translates those indexes to the layout of a
    // backend's slot.
    const value = (index: number): number =>
      sum(callSeconds.first + (index === cell.durationSum ? callSeconds.bounds.length + 1 : index - cell.bucket));
    const row = { labelValue: labels, value, exemplar: () => null };
    const shown = { name: durations.name, label: labels, isBrief: isCompact };
    yield countOf(callSeconds, sum) === 0 ? '' : histogramText(row, shown, format);
  }
  yield familyHead(ownResponses, 'counter', format);
  for (const { series } of slots.all()) {
    const own = series.filter(({ labels }) => labels.response?.isOwn === true);
    const byLabels = Map.groupBy(own, ({ labels: { route, status } }) =>
      labelText({ route_namespace: route.namespace, route_kind: route.kind, route_name: route.name, status }),
    );
    yield Array.from(
      byLabels,
      ([labels, same]) => `${ownResponses.name}{${labels}} ${countOf(requestSeconds, summed(same))}\n`,
    ).join('');
  }
}
