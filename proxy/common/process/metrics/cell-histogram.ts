// Counters and histograms that are kept in numbered cells.

import { type MetricHelp, numberText } from './exposition.ts';

/** A histogram in a slot: a cell for each bound, one for larger values, and the sum. */
export interface CellHistogram {
  readonly first: number;
  readonly bounds: readonly number[];
}

export type CellMetric = MetricHelp & ({ readonly cell: number } | CellHistogram);

type Slot = { readonly cells: Record<number, number>; readonly base: number };

export function observe({ cells, base }: Slot, { first, bounds }: CellHistogram, value: number): void {
  let bucket = 0;
  while (bucket < bounds.length && value > (bounds[bucket] as number)) bucket++;
  const at = base + first + bucket;
  const sum = base + first + bounds.length + 1;
  cells[at] = (cells[at] as number) + 1;
  cells[sum] = (cells[sum] as number) + value;
}

/** The number of observed values. */
export function countOf({ first, bounds }: CellHistogram, value: (cell: number) => number): number {
  let total = 0;
  for (let bucket = 0; bucket <= bounds.length; bucket++) total += value(first + bucket);
  return total;
}

/** The lines of one counter or histogram in Prometheus's text format. `value` reads a cell by its index. */
export function formatCells(metric: CellMetric, labels: string, value: (cell: number) => number): string {
  if ('cell' in metric) return `${metric.name}{${labels}} ${value(metric.cell)}\n`;
  const { name, first, bounds } = metric;
  let total = 0;
  let lines = '';
  for (let bucket = 0; bucket <= bounds.length; bucket++) {
    total += value(first + bucket);
    lines += `${name}_bucket{${labels},le="${bounds[bucket] ?? '+Inf'}"} ${total}\n`;
  }
  const sum = numberText(value(first + bounds.length + 1));
  return `${lines}${name}_sum{${labels}} ${sum}\n${name}_count{${labels}} ${total}\n`;
}
