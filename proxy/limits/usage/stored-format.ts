// The format of a proxy's `totals-<topic>.json`. Every later release must read it.

import { z } from 'zod';
import { budgetIdShape, budgetUse, ledgerReport } from '#proxy/common/contract/reports/budgets.ts';

const storedTable = z.object({
  /** The number of proxies that share the budgets; 0 = the totals were never complete. */
  proxies: z.number().nonnegative(),
  isFull: z.boolean(),
  /** Whole seconds by which the leader's clock is ahead of this machine's. */
  clockSkew: z.number(),
  /** For each budget: its ID, its total, the part of the total that is in no batch yet, and whether the leader has it. */
  rows: z.array(z.tuple([budgetIdShape, budgetUse, budgetUse, z.boolean()])),
});
export type StoredTable = z.infer<typeof storedTable>;

export const storedExchange = z.object({
  version: z.literal(1),
  sender: ledgerReport.shape.sender,
  batches: ledgerReport.shape.batches,
  table: storedTable,
});
export type StoredExchange = z.infer<typeof storedExchange>;
