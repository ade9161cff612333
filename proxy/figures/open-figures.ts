// Wires up the traffic stats of one data thread: the observer's callback and the replies to the main thread.

import type { FullQuery, TrafficAnswer } from '#proxy/contract/traffic.ts';
import { threadCell, type SeriesPages } from '#proxy/process/series.ts';
import type { RequestObserver } from '#proxy/records/record.ts';
import { answerTraffic } from './answer-traffic.ts';
import { TrafficCounter } from './count-traffic.ts';
import { MeterTable, type MeterTableKit } from './meter-table.ts';

export interface ThreadFigures {
  readonly counter: RequestObserver;
  readonly answer: (query: FullQuery) => Promise<TrafficAnswer>;
}

export interface FiguresKit extends Pick<MeterTableKit, 'now' | 'timer'> {
  readonly series: SeriesPages;
  /** The thread's memory budget for clients, in bytes. Stats may use an additional quarter of that. */
  readonly memoryBudget?: number | undefined;
}

export const mostFigureBytes = 64 * 1024 * 1024;

export function openFigures({
  series,
  memoryBudget = Number.POSITIVE_INFINITY,
  now,
  timer,
}: FiguresKit): ThreadFigures {
  const { cells, base } = series.thread;
  const table = new MeterTable({
    now,
    timer,
    budgetBytes: Math.min(mostFigureBytes, memoryBudget / 4),
    counted(bytes, dropped) {
      cells[base + threadCell.figureBytes] = bytes;
      cells[base + threadCell.figuresDropped] = (cells[base + threadCell.figuresDropped] as number) + dropped;
    },
  });
  return { counter: new TrafficCounter(table), answer: (query) => answerTraffic({ table, series }, query) };
}
