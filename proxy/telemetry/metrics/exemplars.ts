// Links the duration histograms to traces: a request whose spans are exported becomes the exemplar of its buckets.

import type { SeriesPages } from '#proxy/common/process/metrics/series.ts';
import type { RequestRecord } from './record.ts';

export function keepExemplars(record: RequestRecord, series: SeriesPages): void {
  const { traceId } = record;
  const time = record.time + record.durationMs;
  const exemplar = { traceId, seconds: record.durationMs / 1000, time };
  series.exemplar(record.listener, exemplar);
  series.exemplar(record.owner, exemplar);
  series.exemplar(record.ruleIdentity ?? record.rule, exemplar);
  series.exemplar(record.pipelineIdentity ?? record.pipeline, exemplar);
  for (const { upstream, identity = upstream, durationMs } of record.upstreams)
    series.exemplar(identity, { traceId, seconds: durationMs / 1000, time });
}
