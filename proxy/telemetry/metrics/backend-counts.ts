// Counts a finished request for the backends of its route (backend-series.ts). Each path of a rule remembers the series
// that it has used, so a request costs one lookup and a few comparisons, and builds no text. A changed rule has new
// paths, which find the same series again by their labels.

import { observe } from '#proxy/common/process/metrics/cell-histogram.ts';
import { type ClaimedHandle, isReleased, type SeriesPages } from '#proxy/common/process/metrics/series.ts';
import type { UpstreamNote } from '#proxy/pipeline/filter.ts';
import { proxyErrors } from '#proxy/protocols/exchange/error.ts';
import { routeOfRule, backendPoolTitles, standbyOf } from '#proxy/common/contract/units/names.ts';
import { backendOfCall, backendOfPipeline, methodLabel, nginxLabelsOf, statusLabel } from './backend-labels.ts';
import { backendHistograms, type RouteLabels, seriesName } from './backend-series.ts';
import type { RecordedPath, RequestObserver, RequestRecord } from './record.ts';

interface BackendCountOptions {
  /** Also counts what ingress-nginx counts for Ingresses. */
  readonly withNginx: boolean;
  /** Asks the main thread for the slot of a new series. */
  readonly wantSlot: (series: string) => void;
}

interface PathSeries {
  readonly route: RouteLabels | null;
  readonly withNginx: boolean;
  readonly used: UsedSeries[];
}

interface UsedSeries {
  /**
   * The unit names of the pool and its endpoints. Both are compared, because an edit can give a pool another Service
   * without changing the paths that lead to the pool.
   */
  readonly upstream: string | undefined;
  readonly endpoints: string | null | undefined;
  readonly status: string;
  readonly method: string;
  readonly handle: ClaimedHandle;
}

/** The limit keeps the linear search short. When a path reaches it, the path's list of series is cleared. */
const maxUsed = 64;

export class BackendCounter implements RequestObserver {
  private readonly series: SeriesPages;
  private readonly options: BackendCountOptions;
  private readonly paths = new WeakMap<RecordedPath, PathSeries>();

  constructor(series: SeriesPages, options: BackendCountOptions) {
    this.series = series;
    this.options = options;
  }

  done(record: RequestRecord): void {
    const { path, upstreams } = record;
    if (path === undefined || path === null || (upstreams.length === 0 && !this.options.withNginx)) return;
    const known = this.paths.get(path) ?? this.addPath(path, record.rule);
    let milliseconds = 0;
    for (let index = 0; index < upstreams.length; index++) {
      const call = upstreams[index] as UpstreamNote;
      const next = upstreams[index + 1];
      milliseconds += call.durationMs;
      // A call counts once, with the outcome of its last attempt.
      if (next?.upstream === call.upstream) continue;
      const handle = this.handleOf(known, record, call, statusOfCall(call, next === undefined ? record.status : 0));
      if (handle !== null) observe(handle, backendHistograms.callSeconds, milliseconds / 1000);
      milliseconds = 0;
    }
    if (known.withNginx) this.countRequest(known, record);
  }

  /**
   * ingress-nginx counts each request once, with the status that the client got, even if no backend was called. A request
   * that went to a standby counts as failed, or else a canary analysis would promote a dead backend.
   */
  private countRequest(known: PathSeries, record: RequestRecord): void {
    const call = record.upstreams.findLast(isBackendOfIngress);
    const hasMoved =
      call?.status === 0 && record.upstreams.some(({ upstream }) => upstream === standbyOf(call.upstream));
    const handle = this.handleOf(known, record, call, hasMoved ? statusOfCall(call, 0) : record.status || 499);
    if (handle === null) return;
    observe(handle, backendHistograms.requestSeconds, record.durationMs / 1000);
    observe(handle, backendHistograms.requestBytes, record.bytesIn);
    observe(handle, backendHistograms.responseBytes, record.bytesOut);
  }

  private addPath(path: RecordedPath, rule: string): PathSeries {
    const route = routeOfRule(rule);
    const known = { route, withNginx: this.options.withNginx && route?.kind === 'Ingress', used: [] };
    this.paths.set(path, known);
    return known;
  }

  private handleOf(
    { route, withNginx, used }: PathSeries,
    record: RequestRecord,
    call: UpstreamNote | undefined,
    code: number,
  ): ClaimedHandle | null {
    if (route === null) return null;
    const upstream = call?.upstream;
    const endpoints = call?.endpoints;
    const status = statusLabel(code);
    const method = withNginx ? methodLabel(record.method) : '';
    for (const each of used) {
      const isSame =
        each.status === status && each.upstream === upstream && each.endpoints === endpoints && each.method === method;
      if (isSame && !isReleased(each.handle)) return each.handle;
    }
    const backend = call === undefined ? backendOfPipeline(record, route) : backendOfCall(call, record, route);
    const nginx = withNginx ? nginxLabelsOf(record, route) : undefined;
    const handle = this.series.claim(seriesName({ route, backend, status, nginx }), this.options.wantSlot);
    if (used.length >= maxUsed) used.length = 0;
    used.push({ upstream, endpoints, status, method, handle });
    return handle;
  }
}

/**
 * A call without a response counts with the status that the client got. If another backend or a fallback has hidden the
 * failure from the client, or gRPC has wrapped it in a 200, the call counts with the status of its error.
 */
function statusOfCall({ status, error }: UpstreamNote, clientStatus: number): number {
  if (status !== 0 || error === null) return status;
  return clientStatus >= 400 ? clientStatus : proxyErrors[error].status;
}

/**
 * Whether a call went to the Ingress's own backend or its canary. A request counts for that backend even if the Service
 * for error pages has sent the response.
 */
function isBackendOfIngress({ title }: UpstreamNote): boolean {
  return title === backendPoolTitles.main || title === backendPoolTitles.canary;
}
