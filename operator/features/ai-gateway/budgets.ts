// Runs the usage ledger for the `consumers` of AIGatewayControllers, and exports the metrics of their budgets. Objects
// of the kind Consumer have a separate ledger.

import { LedgerService } from '#operator/control/usage/ledger-service.ts';
import { readUsage } from '#operator/control/usage/read-usage.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import {
  type BudgetLimits,
  budgetIdOf,
  type Measure,
  type Period,
  periods,
  unitsPerDollar,
} from '#proxy/common/contract/reports/budgets.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { BudgetFacts } from './compile/controllers.ts';

interface Budget {
  /** `namespace/name`. */
  readonly controller: string;
  readonly consumer: string;
  readonly measure: Measure;
  /** Undefined if the use is only counted. */
  readonly limits: BudgetLimits | undefined;
}

const prefix = 'AIGatewayController/';

export function startBudgets(context: StartContext): Running {
  /** The totals of the configured consumers, by their ID in the ledger. */
  const budgets = new Map<string, Budget>();
  const consumerOf = (id: string) => {
    const budget = budgets.get(id);
    return budget && `${budget.controller}/${budget.consumer}`;
  };
  const isExpendable = (id: string) => budgets.get(id)?.limits === undefined;
  const service = context.run.use(
    new LedgerService({
      ...context,
      topic: 'tokens',
      title: 'AI budgets',
      names: ['ai-budgets'],
      consumerOf,
      isExpendable,
    }),
  );
  return {
    compiled(delta) {
      for (const [key, facts] of delta.facts ?? []) {
        // The cast is safe: only `controllerCell` produces facts under these keys.
        if (key.startsWith(prefix))
          replaceBudgets(budgets, key.slice(prefix.length), (facts ?? { budgets: [] }) as BudgetFacts);
      }
    },
    async usage() {
      const ledger = await service.read();
      // The ledger also knows the consumers that were removed.
      const stored = Array.from(ledger.budgets.values(), ({ consumer }) => consumer);
      return [...new Set([...Array.from(budgets.keys(), consumerOf), ...stored])].flatMap((key = '') => {
        const [namespace = '', controller = '', consumer = ''] = key.split('/');
        return (['tokens', 'usd'] as const).flatMap((measure) => {
          const limits = budgets.get(budgetIdOf(`${namespace}/${controller}`, consumer, measure))?.limits;
          return readUsage(ledger, { namespace, consumer, controller, plan: '' }, measure, limits) ?? [];
        });
      });
    },
    open({ fleet, metrics }) {
      if (fleet !== null) service.shareBy(fleet.sharing);
      registerMetrics(metrics, service, budgets);
    },
  };
}

function replaceBudgets(all: Map<string, Budget>, controller: string, { budgets }: BudgetFacts): void {
  if (budgets === undefined) return;
  for (const [id, budget] of all) if (budget.controller === controller) all.delete(id);
  for (const { name: consumer, ...byMeasure } of budgets) {
    for (const measure of ['tokens', 'usd', 'unpriced'] as const) {
      const limits = measure === 'unpriced' ? undefined : byMeasure[measure];
      all.set(budgetIdOf(controller, consumer, measure), { controller, consumer, measure, limits });
    }
  }
}

function registerMetrics(metrics: Metrics, service: LedgerService, budgets: ReadonlyMap<string, Budget>): void {
  const gauge = (name: string, help: string, read: (id: string, period: Period) => number | undefined): void =>
    metrics.gauge({ name, help }, () =>
      [...(service.ledger === null ? [] : budgets)].flatMap(([id, { controller, consumer, measure, limits }]) =>
        periods.flatMap((period): Sample[] => {
          const value = limits !== undefined && name.endsWith(measure) ? read(id, period) : undefined;
          const unit = measure === 'usd' ? unitsPerDollar : 1;
          return value === undefined ? [] : [[{ controller, consumer, period: period.name }, value / unit]];
        }),
      ),
    );
  const used = (id: string, { index }: Period) => service.ledger?.useOf(id).use[index];
  const limit = (id: string, { name }: Period) => budgets.get(id)?.limits?.[name];
  gauge('easegress_ai_budget_used_tokens', 'Tokens used in this period.', used);
  gauge('easegress_ai_budget_limit_tokens', 'Tokens allowed in a period.', limit);
  gauge('easegress_ai_budget_used_usd', 'US dollars used in this period.', used);
  gauge('easegress_ai_budget_limit_usd', 'US dollars allowed in a period.', limit);
  metrics.gauge({ name: 'easegress_ai_budget_consumers', help: 'Consumers whose totals the leader keeps.' }, () =>
    service.ledger === null ? [] : [[{}, service.ledger.budgets.size]],
  );
  metrics.counter(
    { name: 'easegress_ai_budget_dropped_total', help: 'Counts that the leader has dropped for lack of room.' },
    () => (service.ledger === null ? [] : [[{}, service.ledger.dropped]]),
  );
  metrics.counter(
    { name: 'easegress_ai_budget_storage_errors_total', help: 'Failures to read or save totals.' },
    () => [[{}, service.failures]],
  );
}
