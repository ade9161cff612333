// The budgets of a controller's consumers. Their counts are in the proxy's token table, which outlives this filter.

import { accountOf } from '#proxy/common/contract/reports/token-use.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { type Settle, TokenTable, tokenTableKey, tokenTableWords } from '#proxy/upstream/limits/token-table.ts';
import type { ConsumerSpec } from './fields.ts';
import { ApiError } from './formats/apis.ts';
import type { AiGatewaySpec } from './schema.ts';

export type Reserve = (consumer: ConsumerSpec, tokens: number) => Settle | ApiError;

export const unknownBudget = new ApiError(
  503,
  'budget_unknown',
  'the gateway does not know yet what is left of your budget; try again',
  { retryAfterMs: 5000 },
);
const noRoom = new ApiError(
  503,
  'too_many_budgets',
  'the gateway cannot count the budgets of more consumers; tell its administrator',
);

/** Null if no consumer has a budget. */
export function openBudgets({ controller, consumers = [] }: AiGatewaySpec, scope: FilterScope): Reserve | null {
  if (consumers.every(({ budget }) => budget === undefined)) return null;
  const table = new TokenTable(scope.sharedByAll(tokenTableKey, tokenTableWords), () => scope.now());
  table.want();
  const accounts = new Map<string, string>();
  return ({ name, budget = {} }, tokens) => {
    const account = getOrInsert(accounts, name, () => accountOf(controller, name));
    const outcome = table.reserve(account, budget, tokens);
    if (typeof outcome === 'function') return outcome;
    if (typeof outcome === 'string') return outcome === 'full' ? noRoom : unknownBudget;
    const { period, resetMs } = outcome;
    const which = `the budget of ${name}, ${budget[period.field]} tokens per ${period.name},`;
    return resetMs === null
      ? new ApiError(429, 'budget_reserved', `the rest of ${which} is reserved for other requests; try again`, {
          retryAfterMs: 1000,
        })
      : new ApiError(429, 'budget_exceeded', `${which} is used up; wait for the next ${period.name} (UTC)`, {
          retryAfterMs: resetMs,
        });
  };
}
