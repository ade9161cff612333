import { trafficQuestion } from '#proxy/common/contract/reports/traffic.ts';
import { listenerFamily, labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import type { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { LastMinute } from '../metrics/last-minute.ts';
import type { Runtime } from '../runtime.ts';
import { trafficOf } from './traffic.ts';

export function shareStats({ fleet, memory, states, threads }: Runtime, series: SeriesTable, now: () => number): void {
  const requests = new LastMinute(() => series.requests(listenerFamily), now);
  fleet.reports('requests', () => requests.growth());
  fleet.reports('states', () => states.part());
  fleet.answersTo('states', () => states.part());
  fleet.answersTo(trafficQuestion, (input) => trafficOf(threads, input));
  fleet.answersTo('figures', () => ({
    requests: requests.growth(),
    connections: Object.fromEntries(
      [...memory.openConnections()].map(([name, count]) => [labelOf({ kind: 'listener', name }), count]),
    ),
  }));
}
