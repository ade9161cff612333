// Defines which causes of failure are counted, and in which cells. All causes are counted for requests, by code and
// layer. Causes in the upstream layer are also counted per upstream. Both sets are fixed, so neither can grow with
// traffic.

import { proxyErrors, type ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import { addToCell, cell, type SeriesHandle } from '#proxy/common/process/metrics/series.ts';

export const errorCodes = Object.keys(proxyErrors) as readonly ProxyErrorCode[];

export const upstreamReasons: readonly ProxyErrorCode[] = errorCodes.filter(
  (code) => proxyErrors[code].layer === 'upstream',
);

const errorCells = new Map(errorCodes.map((code, index) => [code, index]));
const reasonCells = new Map(upstreamReasons.map((code, index) => [code, cell.failure + index]));

export function countError(errors: SeriesHandle, code: ProxyErrorCode): void {
  const index = errorCells.get(code);
  if (index !== undefined) addToCell(errors, index);
}

/** Counts a failed upstream call. A client disconnect is not an upstream failure. */
export function countFailure(upstream: SeriesHandle, code: ProxyErrorCode): void {
  const index = reasonCells.get(code);
  if (index !== undefined) addToCell(upstream, index);
}
