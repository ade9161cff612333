// Enforces the budgets and plans of an AIGatewayController's consumers. A call reserves its estimated tokens and cost,
// and settles the real amounts when it ends. The counters are in the proxy's shared memory, so they survive edits of
// the filter.

import { unitsPerDollar } from '#proxy/common/contract/reports/budgets.ts';
import type { Consumer } from '#proxy/pipeline/consumer-directory.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import { openBudgetTable, PlanLimits, usageSlot } from '#proxy/toolkit/consumers/plan-limits.ts';
import { refusals } from '#proxy/toolkit/consumers/refusals.ts';
import type { BudgetTable, Settle } from '#proxy/limits/usage/budget-table.ts';
import { toApiError } from './consumers.ts';
import { ApiError } from './formats/apis.ts';
import type { Tokens } from './formats/tokens.ts';
import type { Target } from './providers/models.ts';
import type { AiGatewaySpec } from './schema.ts';
import { type Charge, sumCharges } from './usage/finished-call.ts';
import type { CostOf } from './usage/prices.ts';

interface PlannedCall {
  readonly targets: readonly Target[];
  readonly requestedModel: string;
  /** The estimated input, and the most output that the request allows. */
  readonly estimate: Tokens;
}

interface Payer {
  readonly consumer: Consumer;
  /** Null for a consumer without a Plan, and for one whose Plan an earlier filter has applied. */
  readonly plans: PlanLimits | null;
  readonly table: BudgetTable;
}

export interface BudgetReservation {
  /** Why the consumer's budget in dollars does not allow a call of `model` at this target. Null if it does. */
  refusalOf(target: Target, model: string): ApiError | null;
  /** Replaces the reservation by the real usage. */
  settle(charges: readonly Charge[]): void;
}

export const unknownBudget = new ApiError(
  503,
  'budget_unknown',
  'the gateway does not know yet what is left of your budget; try again',
  { retryAfterMs: 5000 },
);
const tooManyBudgets = new ApiError(
  503,
  'too_many_budgets',
  'the gateway cannot count the budgets of more consumers; tell its administrator',
);
const modelNotPriced = new ApiError(
  403,
  'model_not_priced',
  'your budget is in dollars, but the price of this model is unknown; use another model, or ask the administrator to set its `price`',
  { param: 'model' },
);

export class Budgets {
  private readonly controller: string;
  private readonly scope: FilterScope;
  private readonly costOf: CostOf;
  /** The counters for the controller's own `consumers`; null if there are none. */
  private readonly listed: BudgetTable | null;
  /** The counters and plans for objects of the kind Consumer; null without `consumerSelector`. */
  private readonly plans: PlanLimits | null;

  constructor({ controller, consumers = [], consumerSelector }: AiGatewaySpec, scope: FilterScope, costOf: CostOf) {
    this.controller = controller;
    this.scope = scope;
    this.costOf = costOf;
    const needsTotals = consumers.some(({ budget }) => budget !== undefined);
    this.listed = consumers.length > 0 ? openBudgetTable('tokens', scope, needsTotals) : null;
    this.plans = consumerSelector === undefined ? null : new PlanLimits(scope, true);
  }

  /** Reserves the call's estimate for each consumer, or returns the error for the client. */
  reserve(ctx: RequestContext, consumers: readonly Consumer[], call: PlannedCall): BudgetReservation | ApiError {
    const made: BudgetReservation[] = [];
    for (const [index, consumer] of consumers.entries()) {
      const isListed = consumer.directory.owner === this.controller;
      // An earlier filter has applied the plan of any Consumer that the controller has not selected itself.
      const plans = isListed || index > 0 ? null : this.plans;
      const table = isListed ? this.listed : (plans?.budgets ?? ctx.get(usageSlot));
      if (table === null) throw new Error(`there are no counters for the consumer ${consumer.content.name}`);
      const outcome = this.reserveFor(ctx, { consumer, plans, table }, call);
      if (outcome instanceof ApiError) {
        for (const one of made) one.settle([]);
        return outcome;
      }
      made.push(outcome);
    }
    return {
      refusalOf: (target, model) => made.map((one) => one.refusalOf(target, model)).find(Boolean) ?? null,
      settle: (charges) => made.forEach((one) => one.settle(charges)),
    };
  }

  /** Consumers without a budget are counted too. */
  private reserveFor(ctx: RequestContext, payer: Payer, call: PlannedCall): BudgetReservation | ApiError {
    const { consumer, plans, table } = payer;
    const { requestedModel, estimate } = call;
    const { usd } = consumer.content;
    const costs = usd === undefined ? [] : call.targets.map((target) => this.costOf(target, requestedModel, estimate));
    const priced = call.targets.filter((_, index) => costs[index] !== null);
    if (priced.length === 0) {
      for (const _target of call.targets) this.scope.count('skipped');
      return modelNotPriced;
    }
    const refusal = plans?.admit(ctx, consumer) ?? null;
    if (refusal !== null) return refusal === refusals.unknownQuota ? unknownBudget : toApiError(refusal);
    const settleTokens = reserveIn(table, consumer, 'tokens', estimate.input + estimate.output);
    if (settleTokens instanceof ApiError) return settleTokens;
    // Any of the targets may end up answering, so the highest price is reserved.
    const highestCost = Math.max(0, ...costs.map((cost) => cost ?? 0));
    const money = usd === undefined ? null : reserveIn(table, consumer, 'usd', moneyUnits(highestCost));
    if (money instanceof ApiError && !continuesForFree(money, priced)) {
      settleTokens?.(0);
      return money;
    }
    return {
      refusalOf: (target, model) => {
        if (money instanceof ApiError) return isFree(target) ? null : money;
        return usd !== undefined && this.costOf(target, model, estimate) === null ? modelNotPriced : null;
      },
      settle: (charges) => {
        const { tokens, cost, unpriced } = sumCharges(charges);
        settleTokens?.(tokens.input + tokens.output);
        if (typeof money === 'function') money(moneyUnits(cost ?? 0));
        else table.count(consumer.budgetKey('usd'), moneyUnits(cost ?? 0));
        table.count(consumer.budgetKey('unpriced'), unpriced);
      },
    };
  }

  dispose(): void {
    this.plans?.dispose();
  }
}

/** Whether a call that the budget in dollars has refused goes on with the free ones among its `targets`. */
function continuesForFree({ code }: ApiError, targets: readonly Target[]): boolean {
  // A reservation ends soon, so the client should retry for its first target rather than get a fallback.
  if (code === 'budget_reserved') return targets.slice(0, 1).some(isFree);
  return code === 'budget_exceeded' && targets.some(isFree);
}

/** A list price of zero does not count, because the provider may have begun to charge since the list was made. */
function isFree({ price }: Target): boolean {
  return price !== undefined && Object.values(price).every((dollars) => dollars === 0);
}

/** Returns the function that settles the reservation, or the refusal. Null if the usage cannot be counted but has no limit. */
function reserveIn(
  table: BudgetTable,
  consumer: Consumer,
  measure: 'tokens' | 'usd',
  amount: number,
): Settle | ApiError | null {
  const { name, [measure]: limits } = consumer.content;
  const outcome = table.reserve(consumer.budgetKey(measure), limits ?? {}, amount);
  if (typeof outcome === 'function') return outcome;
  if (limits === undefined) return null;
  if (typeof outcome === 'string') return outcome === 'full' ? tooManyBudgets : unknownBudget;
  const { period, resetMs } = outcome;
  const limit = limits[period.name] ?? 0;
  const which = `the budget of ${name}, ${measure === 'usd' ? `$${limit / unitsPerDollar}` : `${limit} tokens`} per ${period.name},`;
  return resetMs === null
    ? new ApiError(429, 'budget_reserved', `the rest of ${which} is reserved for other requests; try again`, {
        retryAfterMs: 1000,
      })
    : new ApiError(429, 'budget_exceeded', `${which} is used up; wait for the next ${period.name} (UTC)`, {
        retryAfterMs: resetMs,
      });
}

/** Converts dollars to the counters' integer unit. A cost above zero is never rounded down to nothing. */
function moneyUnits(dollars: number): number {
  return dollars > 0 ? Math.max(1, Math.round(dollars * unitsPerDollar)) : 0;
}
