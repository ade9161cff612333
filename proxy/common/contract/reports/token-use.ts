// The fleet topic `tokens`, for the budgets of the AI gateway. The leader has the totals.
//
//   proxy ── numbered batches ──▶ leader ── totals, and the last batch that it has counted and saved ──▶ all proxies
//
// A proxy repeats a batch until it is counted, and keeps it until it is saved. The numbers are saved with the totals, so
// a new leader counts exactly those batches again that the previous one had not saved.

import { z } from 'zod';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';

/** An account is the use of one consumer. All of them fit into one message, and into a ConfigMap. */
export const maxAccounts = 5_000;
/** How long the reservations of a silent proxy count. */
export const reservationGraceMs = 60_000;
/** A proxy or leader is silent after this long. */
export const tokenSilenceMs = 3_000;

const count = z.number().nonnegative();
export const accountId = z.string().regex(/^[\da-f]{24}$/);
/** A time in Unix milliseconds, and the tokens of its month, day and minute. */
export const tokenUse = z.tuple([count, count, count, count]);
export type TokenUse = z.infer<typeof tokenUse>;
export const noUse: TokenUse = [0, 0, 0, 0];

/** By account: its use, and what running requests have reserved. */
const entries = z.record(accountId, z.tuple([tokenUse, count]));
export type TokenEntries = z.infer<typeof entries>;

export const tokenReport = z.object({
  /** Random for each start of a proxy. */
  sender: z.string().max(32),
  /** Those of the last result that it has taken. */
  term: z.string(),
  round: count,
  batches: z.array(z.object({ number: count, entries })),
});
export type TokenReport = z.infer<typeof tokenReport>;

export const tokenResult = z.object({
  term: z.string(),
  round: count,
  /** `totals` has the accounts that changed after this round; 0 = all. */
  since: count,
  totals: entries,
  /** The leader's clock decides when periods end. */
  time: count,
  isFull: z.boolean(),
  senders: z.record(z.string(), z.object({ counted: count, saved: count })),
});
export type TokenResult = z.infer<typeof tokenResult>;

export function accountOf(controller: string, consumer: string): string {
  return sha256(`${controller} ${consumer}`).toString('hex', 0, 12);
}

const endOfEvery = (ms: number) => (time: number) => time - (time % ms) + ms;

function endOfMonth(time: number): number {
  const date = new Date(time);
  return Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1);
}

/** Longest first. `index` is the position in a TokenUse. */
export const periods = [
  { name: 'month', field: 'tokensPerMonth', index: 1, endOf: endOfMonth },
  { name: 'day', field: 'tokensPerDay', index: 2, endOf: endOfEvery(86_400_000) },
  { name: 'minute', field: 'tokensPerMinute', index: 3, endOf: endOfEvery(60_000) },
] as const;
export type Period = (typeof periods)[number];
export type TokenLimits = { readonly [field in Period['field']]?: number | undefined };

/** The sum, without the periods that have ended by `time`. */
export function useAt(time: number, ...uses: readonly TokenUse[]): TokenUse {
  const sum: TokenUse = [time, 0, 0, 0];
  for (const use of uses) {
    // Every period ends with a minute, and the end of a month is slow to compute.
    const isCurrent = Math.floor(time / 60_000) <= use[0] / 60_000;
    for (const { index, endOf } of periods) if (isCurrent || time < endOf(use[0])) sum[index] += use[index];
  }
  return sum;
}
