// Counts the responses that clients get by route and exact status, in series like those of backends (backend-series.ts).
// For /metrics, only the gateway's own responses need that. The export by OTLP needs all, with their method and scheme.

import { routeOfRule } from '#proxy/common/contract/units/names.ts';
import { observe } from '#proxy/common/process/metrics/cell-histogram.ts';
import { type ClaimedHandle, isReleased, type SeriesPages } from '#proxy/common/process/metrics/series.ts';
import { methodLabel, statusLabel } from './backend-labels.ts';
import { backendHistograms, noRoute, type ResponseLabels, seriesName } from './backend-series.ts';
import type { RequestObserver, RequestRecord } from './record.ts';

interface ResponseCountOptions {
  readonly countsAll: boolean;
  /** Asks the main thread for the slot of a new series. */
  readonly wantSlot: (series: string) => void;
}

interface UsedSeries extends ResponseLabels {
  readonly status: string;
  readonly handle: ClaimedHandle;
}

const noBackend = { name: '', port: '', isCanary: false };
/** The limit keeps the linear search short. When a path reaches it, the path's list of series is cleared. */
const maxUsed = 64;

export class ResponseCounter implements RequestObserver {
  private readonly series: SeriesPages;
  private readonly options: ResponseCountOptions;
  /** By the compiled path, or by `noRoute`. */
  private readonly used = new WeakMap<object, UsedSeries[]>();

  constructor(series: SeriesPages, options: ResponseCountOptions) {
    this.series = series;
    this.options = options;
  }

  done(record: RequestRecord): void {
    let isOwn = true;
    for (const call of record.upstreams) if (call.status === record.status) isOwn = false;
    if (!isOwn && !this.options.countsAll) return;
    // A client that has left got no response, and the connections of TCP and UDP routes have no compiled path.
    if (record.status === 0 || record.status === 499 || (!record.path && record.method === 'CONNECT')) return;
    const handle = this.handleOf(record, isOwn);
    if (handle !== null) observe(handle, backendHistograms.requestSeconds, record.durationMs / 1000);
  }

  private handleOf(record: RequestRecord, isOwn: boolean): ClaimedHandle | null {
    const { countsAll, wantSlot } = this.options;
    const status = statusLabel(record.status);
    const method = countsAll ? methodLabel(record.method) : '';
    const scheme = countsAll ? record.scheme : '';
    const used = this.used.get(record.path ?? noRoute) ?? [];
    for (const each of used) {
      const isSame = each.status === status && each.isOwn === isOwn && each.method === method && each.scheme === scheme;
      if (isSame && !isReleased(each.handle)) return each.handle;
    }
    const route = record.path ? routeOfRule(record.rule) : noRoute;
    if (route === null) return null;
    const response = { isOwn, method, scheme };
    const handle = this.series.claim(seriesName({ route, backend: noBackend, status, response }), wantSlot);
    this.used.set(record.path ?? noRoute, [...(used.length < maxUsed ? used : []), { ...response, status, handle }]);
    return handle;
  }
}
