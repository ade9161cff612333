import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { SeriesPages, cell, firstSlot, pageBytes } from '#proxy/common/process/metrics/series.ts';
import { errorCodes, upstreamReasons } from '#proxy/telemetry/metrics/failures.ts';
import { createObserver } from './observer.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

const record: RequestRecord = {
  listener: 'listener/a',
  owner: 'owner/a',
  rule: 'rule/a/0',
  pathIndex: 0,
  pipeline: 'pipeline/a',
  pipelineTitle: 'a',
  accessLogFormat: '',
  traceId: '',
  spanId: '',
  isSampled: false,
  method: 'GET',
  target: '/x',
  authority: 'a',
  scheme: 'http',
  version: '1.1',
  peer: { address: '192.0.2.1', port: 1, localAddress: '192.0.2.2', localPort: 2 },
  realIp: '192.0.2.1',
  requestId: '',
  requestHeaders: new HeaderList(),
  responseHeaders: null,
  status: 503,
  error: 'ConnectFailed',
  errorLayer: 'upstream',
  errorDetail: 'ECONNREFUSED',
  time: 0,
  durationMs: 1,
  bytesIn: 10,
  bytesOut: 20,
  traces: [],
  tags: [],
  upstreams: [
    { upstream: 'upstream/a', title: 'a#main', endpoint: 'x:1', status: 0, durationMs: 1, error: 'ConnectFailed' },
    { upstream: 'upstream/a', title: 'a#main', endpoint: 'x:2', status: 503, durationMs: 1, error: null },
  ],
};

const names = ['listener/a', 'owner/a', 'rule/a/0', 'pipeline/a', 'upstream/a'];

function createSeries(): SeriesPages {
  const series = new SeriesPages(new SharedArrayBuffer(pageBytes));
  names.forEach((name, index) => series.assign(name, index + firstSlot));
  return series;
}

/** Counts by status class: none, 1xx … 5xx. */
function codes(series: SeriesPages, name: string): number[] {
  const { cells, base } = series.handle(name);
  return [...cells.subarray(base + cell.code, base + cell.code + 6)];
}

describe('the observer of requests', () => {
  it('counts for everything that took part, and each upstream call separately', () => {
    const series = createSeries();
    createObserver(series).done(record);
    for (const name of names.slice(0, 4)) expect(codes(series, name)).toEqual([0, 0, 0, 0, 0, 1]);
    expect(codes(series, 'upstream/a')).toEqual([1, 0, 0, 0, 0, 1]);
  });

  it('counts the error of a request, and the error of a call only if the upstream caused it', () => {
    const series = createSeries();
    const observer = createObserver(series);
    observer.done(record);
    const given = { upstream: 'upstream/a', title: '', endpoint: '', status: 0, durationMs: 1 };
    observer.done({ ...record, error: 'ClientAbort', upstreams: [{ ...given, error: 'ClientAbort' }] });
    observer.done({ ...record, error: null, upstreams: [] });
    const { cells, base } = series.errors;
    const errors = errorCodes.filter((_, index) => cells[base + index] === 1);
    expect(errors).toEqual(['ClientAbort', 'ConnectFailed']);
    const upstream = series.handle('upstream/a');
    const failures = upstream.cells.subarray(upstream.base + cell.failure, upstream.base + cell.perSlot);
    expect(upstreamReasons.filter((_, index) => failures[index] === 1)).toEqual(['ConnectFailed']);
    expect(failures.reduce((sum, value) => sum + value, 0)).toBe(1);
  });

  it.each([
    ['a WebSocket', 'text/plain', { status: 101, durationMs: 2501 }, 1],
    ['an event stream', 'text/event-stream; charset=utf-8', { status: 200, durationMs: 2501 }, 1],
    ['an event stream that the histogram counts as fast', 'text/event-stream', { status: 200, durationMs: 2500 }, 0],
    ['a slow page', 'text/html', { status: 200, durationMs: 9000 }, 0],
  ])('counts the long streams of a route: %s', (_, type, facts, streams) => {
    const series = createSeries();
    const responseHeaders = HeaderList.of(['Content-Type', type]);
    createObserver(series).done({ ...record, ...facts, responseHeaders });
    const { cells, base } = series.handle('rule/a/0');
    expect(cells[base + cell.failure]).toBe(streams);
  });

  it('has a cell for every error and every reason', () => {
    expect(errorCodes.length).toBeLessThanOrEqual(cell.perSlot);
    expect(upstreamReasons.length).toBeLessThanOrEqual(cell.perSlot - cell.failure);
  });

  it('counts nothing for what did not take part', () => {
    const series = createSeries();
    createObserver(series).done({ ...record, owner: '', rule: '', pipeline: '', upstreams: [] });
    for (const name of names.slice(1)) expect(codes(series, name)).toEqual([0, 0, 0, 0, 0, 0]);
  });
});
