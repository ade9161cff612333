import { type BudgetLimits, budgetIdOf, type Measure, unitsPerDollar } from '#proxy/common/contract/reports/budgets.ts';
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
  measure: Measure,
  limits: BudgetLimits | undefined,
): UsageRow | undefined {
  const owner = who.controller === '' ? who.namespace : `${who.namespace}/${who.controller}`;
  const { use, lastMonth } = ledger.useOf(budgetIdOf(owner, who.consumer, measure));
  const [, month, day] = use;
  if (limits === undefined && month + lastMonth === 0) return undefined;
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
  };
}
