// Counts exported and dropped spans. Data threads increment the counters, and the main thread reports the sums.

import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { type SeriesHandle, threadCell } from '#proxy/common/process/metrics/series.ts';

export function countSpans({ cells, base }: SeriesHandle): (sent: number, dropped: number) => void {
  return (sent, dropped) => {
    cells[base + threadCell.spans] = (cells[base + threadCell.spans] as number) + sent;
    cells[base + threadCell.spansDropped] = (cells[base + threadCell.spansDropped] as number) + dropped;
  };
}

export function registerSpanMetrics(metrics: Metrics, series: SeriesTable): void {
  metrics.counter({ name: 'easegress_spans_exported_total', help: 'Spans that a collector has accepted.' }, () =>
    series.threadTotal(threadCell.spans),
  );
  metrics.counter(
    { name: 'easegress_spans_dropped_total', help: 'Spans dropped because the queue was full or the export failed.' },
    () => series.threadTotal(threadCell.spansDropped),
  );
}
