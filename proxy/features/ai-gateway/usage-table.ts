// A proxy's totals of AI usage, with one row per combination of labels. When the table is full, new rows get `(other)`
// as their model and provider. The consumer is kept up to twice the limit, because it determines who pays.

import type { z } from 'zod';
import { maxAnswerBytes } from '#proxy/common/contract/messages.ts';
import * as usage from '#proxy/common/contract/reports/ai-usage.ts';

const { usageLimits: limits, usageCell } = usage;
const other = { model: '(other)', provider: '(other)' };

export class UsageTable {
  private readonly now: () => number;
  private readonly byController = new Map<string, Map<string, usage.UsageRow & { usedAt: number }>>();
  private size = 0;

  constructor(now: () => number) {
    this.now = now;
  }

  add(additions: readonly usage.UsageRow[]): void {
    for (const { labels: given, cells } of additions) {
      const { controller = '', consumer = '', error = '' } = given;
      const rows = this.byController.getOrInsertComputed(controller, () => new Map());
      const fits = (labels: object, times: number): boolean =>
        (this.size < times * limits.rows && rows.size < times * limits.rowsOfController) ||
        rows.has(JSON.stringify(labels));
      const coarse = { controller, consumer, ...other, error: error === '' ? '' : '(other)' };
      const labels = fits(given, 1) ? given : fits(coarse, 2) ? coarse : { ...coarse, consumer: '(other)', error };
      const row = rows.getOrInsertComputed(JSON.stringify(labels), () => ({ labels, cells: [], usedAt: 0 }));
      if (row.cells.length === 0) this.size++;
      row.usedAt = this.now();
      usage.addCells(row.cells, cells);
    }
  }

  /**
   * Returns all rows, after dropping idle controllers. Single rows are never dropped: a smaller sum would look like a
   * counter reset.
   */
  rows(): usage.UsageRow[] {
    const since = this.now() - limits.idleDays * 86_400_000;
    for (const [controller, rows] of this.byController) {
      if ([...rows.values()].some(({ usedAt }) => usedAt > since)) continue;
      this.size -= rows.size;
      this.byController.delete(controller);
    }
    return [...this.byController.values()].flatMap((rows) => [...rows.values()]);
  }

  answer({ by, controllers }: z.infer<typeof usage.usageQuestion>): z.infer<typeof usage.usageAnswer> {
    const wanted = this.rows().filter(({ labels }) => controllers?.includes(labels.controller ?? '') ?? true);
    const all = usage
      .sumUsage(wanted, by)
      .toSorted((a, b) => (b.cells[usageCell.input] ?? 0) - (a.cells[usageCell.input] ?? 0));
    let bytes = 4096;
    const rows = all.filter((row) => (bytes += Buffer.byteLength(JSON.stringify(row)) + 1) <= maxAnswerBytes);
    return { rows, isCut: rows.length < all.length };
  }
}
