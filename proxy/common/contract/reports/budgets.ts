// The fleet topics for quotas and budgets. A budget counts what one consumer has used of one measure: tokens, dollars or
// requests. Users know a budget of requests as a quota. The leader has the totals of each topic in a ledger.
//
//   proxy ── numbered batches ──▶ leader ── totals, and the last batch that it has counted and saved ──▶ all proxies
//
// A proxy repeats a batch until it is counted, and keeps it until it is saved. The numbers are saved with the totals, so
// a new leader counts exactly those batches again that the previous one had not saved.

import { z } from 'zod';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';

/** A page of budgets fits into one message, and into a ConfigMap. `rows` is the size of a proxy's table. */
export const ledgers = {
  /** The consumers that AIGatewayControllers list themselves. Stored ledgers of this name have one page. */
  tokens: { pages: 1, pageSize: 5_000, rows: 16_384 },
  /** Objects of the kind Consumer. */
  usage: { pages: 20, pageSize: 4_000, rows: 131_072 },
} as const;
export type LedgerTopic = keyof typeof ledgers;

export const measures = ['requests', 'tokens', 'usd'] as const;
/** `unpriced` counts the tokens that `usd` leaves out because their price is unknown. It never has a limit. */
export type Measure = (typeof measures)[number] | 'unpriced';
/** Money is counted in whole millionths of a dollar, so that sums are exact. */
export const unitsPerDollar = 1e6;

/** How long the reservations of a silent proxy count. */
export const reservationGraceMs = 60_000;
/** A proxy or leader counts as silent after this long without a message. */
export const ledgerSilenceMs = 3_000;

const count = z.number().nonnegative();
export const budgetIdShape = z.string().regex(/^[\da-f]{24}$/);
/** A time in Unix milliseconds, and the use in its month, day and minute. */
export const budgetUse = z.tuple([count, count, count, count]);
export type BudgetUse = z.infer<typeof budgetUse>;
export const noUse: BudgetUse = [0, 0, 0, 0];

/** For each budget ID: the amount used, and the amount that running requests have reserved. */
const entries = z.record(budgetIdShape, z.tuple([budgetUse, count]));
export type BudgetEntries = z.infer<typeof entries>;

export const ledgerReport = z.object({
  /** Random for each proxy. It only survives a restart if the proxy has a state folder. */
  sender: z.string().max(32),
  /** The term and the round of the last result that the proxy has applied. */
  term: z.string(),
  round: count,
  /** The page of totals that the proxy needs next. Absent if it has all pages. */
  page: count.optional(),
  batches: z.array(z.object({ number: count, entries })),
});
export type LedgerReport = z.infer<typeof ledgerReport>;

export const ledgerResult = z.object({
  term: z.string(),
  round: count,
  /** `totals` has the budgets that changed after this round; 0 = all. */
  since: count,
  totals: entries,
  /** Set if the ledger is too large for one message: the number of its pages, and the one that `totals` also has. */
  pages: count.optional(),
  page: count.optional(),
  /** The leader's clock decides when periods end. */
  time: count,
  isFull: z.boolean(),
  senders: z.record(z.string(), z.object({ counted: count, saved: count })),
});
export type LedgerResult = z.infer<typeof ledgerResult>;

/** `owner` is the namespace of a Consumer, or `namespace/name` of a controller. Stored totals depend on this formula. */
export function budgetIdOf(owner: string, consumer: string, measure: Measure = 'tokens'): string {
  return sha256(`${owner} ${consumer}${measure === 'tokens' ? '' : ` ${measure}`}`).toString('hex', 0, 12);
}

const endOfEvery = (ms: number) => (time: number) => time - (time % ms) + ms;

export function endOfMonth(time: number): number {
  const date = new Date(time);
  return Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1);
}

/** The longest period comes first. `index` is the period's position in a BudgetUse. */
export const periods = [
  { name: 'month', index: 1, endOf: endOfMonth },
  { name: 'day', index: 2, endOf: endOfEvery(86_400_000) },
  { name: 'minute', index: 3, endOf: endOfEvery(60_000) },
] as const;
export type Period = (typeof periods)[number];
export type BudgetLimits = { readonly [name in Period['name']]?: number | undefined };

/** The sum, without the periods that have ended by `time`. */
export function useAt(time: number, ...uses: readonly BudgetUse[]): BudgetUse {
  const sum: BudgetUse = [time, 0, 0, 0];
  for (const use of uses) {
    // Every period ends with a minute, and the end of a month is slow to compute.
    const isCurrent = Math.floor(time / 60_000) <= use[0] / 60_000;
    for (const { index, endOf } of periods) if (isCurrent || time < endOf(use[0])) sum[index] += use[index];
  }
  return sum;
}
