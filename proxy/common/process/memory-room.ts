// The memory that data threads may use for clients. In a container the default follows the memory limit, because a
// larger budget would protect nothing and an OOM kill loses every request. A flag overrides the default.

import type { Log } from './log.ts';

const mebibyte = 1024 * 1024;
export const maxBytes = 256 * mebibyte;
const fewestBytes = 4 * mebibyte;
/** The rest is for code, units, and what the collector has not freed yet. */
const ofLimit = 1 / 8;

/** Bytes per data thread. If `configured` is 0 it is derived from `limit` (bytes; Infinity = none). */
export function memoryFor(configured: number, limit: number, threads: number, log?: Log): number {
  if (configured > 0) return configured;
  const share = (limit * ofLimit) / Math.max(1, threads);
  const bytes = Math.min(maxBytes, Math.max(fewestBytes, Math.floor(share)));
  if (bytes < maxBytes) {
    const mebibytes = { limit: Math.round(limit / mebibyte), memoryBudget: Math.round(bytes / mebibyte) };
    log?.info(mebibytes, 'the memory limit of the process reduces the budget of each data thread (MiB)');
  }
  return bytes;
}
