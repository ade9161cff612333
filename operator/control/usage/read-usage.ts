import { type BudgetLimits, budgetIdOf, unitsPerDollar } from '#proxy/common/contract/reports/budgets.ts';
import type { Ledger } from './ledger.ts';
import type { UsageRow } from './usage-rows.ts';

type Who = Pick<UsageRow, 'namespace' | 'consumer' | 'controller' | 'plan'>;

/**
 * Returns the row for one budget, or undefined if the budget has no `limits` and was used neither this month nor last
 * month.
 */
export function readUsage(
  ledger: Ledger,
  who: Who,
  measure: UsageRow['measure'],
  limits: BudgetLimits | undefined,
): UsageRow | undefined {
  const owner = who.controller === '' ? who.namespace : `${who.namespace}/${who.controller}`;
  const { use, lastMonth } = ledger.useOf(budgetIdOf(owner, who.consumer, measure));
  const [time, month, day] = use;
  const unpriced = measure === 'usd' ? ledger.useOf(budgetIdOf(owner, who.consumer, 'unpriced')) : null;
  if (limits === undefined && ![month, lastMonth, unpriced?.use[1], unpriced?.lastMonth].some(Boolean))
    return undefined;
  const date = new Date(time).toISOString();
  const unit = measure === 'usd' ? unitsPerDollar : 1;
  const left = (limit: number | undefined, used: number) =>
    limit === undefined ? null : Math.max(0, limit - used) / unit;
  return {
    ...who,
    measure,
    today: day / unit,
    thisMonth: month / unit,
    lastMonth: lastMonth / unit,
    leftToday: left(limits?.day, day),
    leftThisMonth: left(limits?.month, month),
    date: date.slice(0, 10),
    month: date.slice(0, 7),
    // Day 0 is the last day of the month before.
    previousMonth: new Date(new Date(time).setUTCDate(0)).toISOString().slice(0, 7),
    ...(unpriced && {
      unpricedTokensToday: unpriced.use[2],
      unpricedTokensThisMonth: unpriced.use[1],
      unpricedTokensLastMonth: unpriced.lastMonth,
    }),
  };
}
