// What happens when a request is over: it is counted for its listener, owner, route, pipeline, upstreams and error, and its
// line goes to the access log. Called once per request by the request path; costs a few look-ups and additions.

import { count, threadCell, type SeriesPages } from '#proxy/process/series.ts';
import { formatJson } from './access-log-json.ts';
import { formatText } from './access-log-text.ts';
import { keepExemplars } from './exemplars.ts';
import { countError, countFailure } from './failures.ts';
import type { LogWriter } from './log-writer.ts';
import { answeringCall, type RequestObserver, type RequestRecord } from './record.ts';

/** `logged` = JSON, because JSON logs share the stream, but text for servers that state a format of their own. */
export type AccessLogFormat = 'text' | 'json' | 'logged';

export function createObserver(
  series: SeriesPages,
  log: LogWriter | null,
  format: AccessLogFormat,
  others: readonly RequestObserver[] = [],
): RequestObserver {
  return {
    done(record) {
      countAll(record, series);
      for (const other of others) other.done(record);
      if (log === null || record.isLogged === false) return;
      const asJson = format === 'json' || (format === 'logged' && record.accessLogFormat === '');
      log.line(asJson ? formatJson(record) : formatText(record, record.accessLogFormat));
    },
  };
}

/** For LogWriter: lines written and dropped, among the thread's own counters. */
export function countLines(series: SeriesPages): (written: number, dropped: number) => void {
  const { cells, base } = series.thread;
  return (written, dropped) => {
    cells[base + threadCell.logLines] = (cells[base + threadCell.logLines] as number) + written;
    cells[base + threadCell.logLinesDropped] = (cells[base + threadCell.logLinesDropped] as number) + dropped;
  };
}

function countAll(record: RequestRecord, series: SeriesPages): void {
  count(series.handle(record.listener), record);
  if (record.owner !== '') count(series.handle(record.owner), record);
  if (record.rule !== '') count(series.handle(record.rule), record);
  if (record.pipeline !== '') count(series.handle(record.pipeline), record);
  if (record.isSampled) keepExemplars(record, series);
  if (record.error !== null) countError(series.errors, record.error);
  for (const note of record.upstreams) {
    const upstream = series.handle(note.upstream);
    if (note.error !== null) countFailure(upstream, note.error);
    const hasAnswered = note === answeringCall(record);
    count(upstream, {
      status: note.status,
      durationMs: note.durationMs,
      bytesIn: hasAnswered ? record.bytesIn : 0,
      bytesOut: hasAnswered ? record.bytesOut : 0,
    });
  }
}
