// Wires up the traffic stats of one data thread: the observer's callback and the replies to the main thread.

import type { FullQuery, TrafficAnswer } from '#proxy/common/contract/reports/traffic.ts';
import { threadCell, type SeriesPages } from '#proxy/common/process/metrics/series.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import { answerTraffic } from './answer-traffic.ts';
import { TrafficCounter } from './count-traffic.ts';
import { MeterTable, type MeterTableDeps } from './meter-table.ts';

export interface ThreadStats {
  readonly counter: RequestObserver;
  readonly answer: (query: FullQuery) => Promise<TrafficAnswer>;
}

export interface StatsDeps extends Pick<MeterTableDeps, 'now' | 'timer'> {
  readonly series: SeriesPages;
  /** The thread's memory budget for clients, in bytes. Stats may use an additional quarter of that. */
  readonly memoryBudget?: number | undefined;
}

export const maxStatsBytes = 64 * 1024 * 1024;

export function openStats({ series, memoryBudget = Number.POSITIVE_INFINITY, now, timer }: StatsDeps): ThreadStats {
  const { cells, base } = series.thread;
  const table = new MeterTable({
    now,
    timer,
    budgetBytes: Math.min(maxStatsBytes, memoryBudget / 4),
    counted(bytes, dropped) {
      cells[base + threadCell.statsBytes] = bytes;
      cells[base + threadCell.statsDropped] = (cells[base + threadCell.statsDropped] as number) + dropped;
    },
  });
  return { counter: new TrafficCounter(table), answer: (query) => answerTraffic({ table, series }, query) };
}
