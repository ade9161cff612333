// Records a finished request: counts it for its listener, owner, route, pipeline, upstreams and error, and passes it to
// the other observers. The request path calls it once per request. It costs a few lookups and additions.

import { slowSeconds } from '#proxy/common/process/metrics/duration-buckets.ts';
import { addToCell, cell, count, type SeriesPages } from '#proxy/common/process/metrics/series.ts';
import { isEventStream } from '#proxy/protocols/exchange/stream-types.ts';
import { keepExemplars } from '#proxy/telemetry/metrics/exemplars.ts';
import { countError, countFailure } from '#proxy/telemetry/metrics/failures.ts';
import { answeringCall, type RequestObserver, type RequestRecord } from '#proxy/telemetry/metrics/record.ts';

/** The alert EasegressRouteSlow counts longer requests as slow, unless they are streams. */
const slowMs = slowSeconds * 1000;

export function createObserver(series: SeriesPages, others: readonly RequestObserver[] = []): RequestObserver {
  return {
    openRequests: others.find(({ openRequests }) => openRequests !== undefined)?.openRequests,
    done(record) {
      countAll(record, series);
      for (const other of others) other.done(record);
    },
    packetDone(run) {
      for (const other of others) other.packetDone?.(run);
    },
  };
}

function countAll(record: RequestRecord, series: SeriesPages): void {
  count(series.handle(record.listener), record);
  if (record.owner !== '') count(series.handle(record.owner), record);
  if (record.rule !== '') count(series.handle(record.ruleIdentity ?? record.rule), record);
  if (record.durationMs > slowMs) countLongStream(record, series);
  if (record.pipeline !== '') count(series.handle(record.pipelineIdentity ?? record.pipeline), record);
  if (record.isSampled) keepExemplars(record, series);
  if (record.error !== null) countError(series.errors, record.error);
  const answering = answeringCall(record);
  for (const note of record.upstreams) {
    const upstream = series.handle(note.identity ?? note.upstream);
    if (note.error !== null) countFailure(upstream, note.error);
    const hasAnswered = note === answering;
    count(upstream, {
      status: note.status,
      durationMs: note.durationMs,
      bytesIn: hasAnswered ? record.bytesIn : 0,
      bytesOut: hasAnswered ? record.bytesOut : 0,
    });
  }
}

function countLongStream(
  { rule, ruleIdentity = rule, status, responseHeaders }: RequestRecord,
  series: SeriesPages,
): void {
  const isStream = status === 101 || (responseHeaders !== null && isEventStream(responseHeaders));
  // Routes count no failures, so their first counter has that cell.
  if (isStream && rule !== '') addToCell(series.handle(ruleIdentity), cell.failure);
}
