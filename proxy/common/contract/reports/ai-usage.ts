// The usage statistics of the AI gateway. Data threads send increments to the main thread, which keeps the totals for
// /metrics and for the operator's question `aiUsage`. With the question `aiProviders`, a proxy health-checks providers.

import { z } from 'zod';

/** A row is one combination of labels. */
export const usageLimits = { rows: 5_000, rowsOfController: 2_000, idleDays: 7 } as const;

/** Label values come from the configuration or from fixed sets. `target` is the provider's name for the model. */
const label = z.enum([
  'controller',
  'consumer',
  'model',
  'provider',
  'providerType',
  'baseUrl',
  'target',
  'api',
  'error',
]);
export type UsageLabel = z.infer<typeof label>;

/**
 * The index of each counter in a row's `cells`. `cost` is in US dollars, and covers the `priced` calls. A call without
 * tokens is neither `priced` nor `unpriced`.
 */
export const usageCell = {
  calls: 0,
  failed: 1,
  input: 2,
  output: 3,
  cacheRead: 4,
  cacheWrite: 5,
  cost: 6,
  priced: 7,
  unpriced: 8,
  estimated: 9,
} as const;

/**
 * From index `first`, a histogram has one cell per bound, one for larger values, and the sum. `successMs` has
 * Easegress's buckets.
 */
export const usageHistograms = {
  firstToken: { first: 10, bounds: [0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60] },
  duration: { first: 22, bounds: [0.1, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300] },
  successMs: { first: 34, bounds: [10, 50, 100, 200, 400, 800, 1000, 2000, 4000, 8000] },
} as const;
export const usageCells = 46;

const row = z.object({ labels: z.partialRecord(label, z.string()), cells: z.array(z.number()) });
export type UsageRow = z.infer<typeof row>;

export const usageQuestion = z.object({ by: z.array(label), controllers: z.array(z.string()).optional() });
export const usageAnswer = z.object({ rows: z.array(row), isCut: z.boolean() });

export const providerCheckMs = 5_000;
/** The names of the providers' upstream units. */
export const providersQuestion = z.array(z.string());
/** For each provider, its error or `` if it is healthy. Null while its check runs; the operator then asks again. */
export const providersAnswer = z.array(z.string().nullable());

export function addCells(sum: number[], cells: readonly number[]): void {
  for (let at = 0; at < cells.length; at++) sum[at] = (sum[at] ?? 0) + (cells[at] ?? 0);
}

/** Adds up the rows that agree in the labels `by`, and drops their other labels. */
export function sumUsage(rows: readonly UsageRow[], by: readonly UsageLabel[]): UsageRow[] {
  const groups = Map.groupBy(rows, ({ labels }) => JSON.stringify(by.map((name) => labels[name] ?? '')));
  return Array.from(groups.values(), (group) => {
    const cells: number[] = [];
    for (const one of group) addCells(cells, one.cells);
    return { labels: Object.fromEntries(by.map((name) => [name, group[0]?.labels[name] ?? ''])), cells };
  });
}

export function countsOf({ cells }: UsageRow): Record<keyof typeof usageCell, number> {
  // The keys are those of `usageCell`.
  return Object.fromEntries(Object.entries(usageCell).map(([name, at]) => [name, cells[at] ?? 0])) as typeof usageCell;
}

/** The mean of one histogram of the row. Null without observations. */
export function meanOf({ cells }: UsageRow, histogram: keyof typeof usageHistograms): number | null {
  const { first, bounds } = usageHistograms[histogram];
  const end = first + bounds.length + 1;
  const count = cells.slice(first, end).reduce((sum, one) => sum + one, 0);
  return count === 0 ? null : (cells[end] ?? 0) / count;
}
