// The usage of fleet-wide rate limits that proxies exchange in the fleet topic `limits`. Keys are digests, so client
// addresses and API keys never leave a proxy in cleartext.

import { z } from 'zod';

const amount = z.number().nonnegative();

export const rateUse = z.tuple([amount, amount, amount, amount]).readonly();

/**
 * Requests per second; end of the period in milliseconds since 1970; requests admitted in it; requests about to be admitted.
 * A receipt has the demand 1, and the number of the report in place of the end.
 */
export type RateUse = readonly [demand: number, end: number, used: number, reserved: number];

export const keyPrefix = { receipt: '@', route: 'r', client: 'c' } as const;

/** The number of counters that fit into one report, including receipts. */
export const maxReportedCounters = 1_000;

/** Usage in a period that has already ended on another proxy no longer counts. */
export function joinUses(a: RateUse, b: RateUse): RateUse {
  const demand = Math.round((a[0] + b[0]) * 100) / 100;
  if (a[1] === b[1]) return [demand, a[1], a[2] + b[2], a[3] + b[3]];
  const [, end, used, reserved] = a[1] > b[1] ? a : b;
  return [demand, end, used, reserved];
}

/** Receipts first, then routes, then the busiest clients. */
export function rankOfUse([demand]: RateUse, key: string): number {
  if (key.startsWith(keyPrefix.receipt)) return 2e12;
  return key.startsWith(keyPrefix.route) ? 1e12 + demand : demand;
}
