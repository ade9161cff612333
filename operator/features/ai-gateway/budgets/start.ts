// Connects the keeper of budgets to the proxies, the controllers and the metrics.

import type { Running, StartContext } from '#operator/extension.ts';
import type { Relay } from '#operator/fleet/publish/fleet-parts.ts';
import { accountOf, noUse, type Period, periods, useAt } from '#proxy/common/contract/reports/token-use.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { BudgetFacts } from '../compile/controllers.ts';
import { Keeper } from './keeper.ts';
import { storageOf } from './storage.ts';

type Budget = NonNullable<BudgetFacts['budgets']>[number] & { readonly controller: string; readonly id: string };

const prefix = 'AIGatewayController/';

export function startBudgets(context: StartContext): Running {
  const { sessions, cluster, run } = context;
  const controllers = new Map<string, Budget[]>();
  const all = (): Budget[] => [...controllers.values()].flat();
  const configured = () => new Set(all().map(({ id }) => id));
  const now = (): number => Math.floor(cluster?.client.serverClock.now() ?? Date.now());
  let answer: Relay = (place, values) => sessions.share(place, { values, proxies: 1 });
  const keeper = run.use(
    new Keeper({ ...context, storage: storageOf(context), now, configured, answer: (...sent) => answer(...sent) }),
  );
  sessions.reported.onRelayed = keeper.take;
  run.defer(() => void (sessions.reported.onRelayed = null));
  return {
    compiled(delta) {
      for (const [key, facts] of delta.facts ?? []) {
        if (!key.startsWith(prefix)) continue;
        const controller = key.slice(prefix.length);
        // Type-safe because the cell of the controller makes the facts with this key.
        const budgets = (facts as BudgetFacts | null)?.budgets?.map((one) => ({
          ...one,
          controller,
          id: accountOf(controller, one.consumer),
        }));
        if (facts === null) controllers.delete(key);
        else if (budgets !== undefined) controllers.set(key, budgets);
      }
    },
    open({ fleet, metrics }) {
      if (fleet !== null) answer = fleet.sharing.relayTo(keeper.take);
      registerMetrics(metrics, keeper, { all, now });
    },
  };
}

function registerMetrics(
  metrics: Metrics,
  keeper: Keeper,
  { all, now }: { all: () => Budget[]; now: () => number },
): void {
  const gauge = (name: string, help: string, read: (budget: Budget, period: Period) => number | undefined): void =>
    metrics.gauge({ name, help }, () =>
      (keeper.ledger === null ? [] : all()).flatMap((budget) =>
        periods.flatMap((period): Sample[] => {
          const [{ controller, consumer }, value] = [budget, read(budget, period)];
          return value === undefined ? [] : [[{ controller, consumer, period: period.name }, value]];
        }),
      ),
    );
  const useOf = (id: string) => useAt(now(), keeper.ledger?.accounts.get(id)?.use ?? noUse);
  gauge('easegress_ai_budget_used_tokens', 'Tokens used in this period.', ({ id }, { index }) => useOf(id)[index]);
  gauge('easegress_ai_budget_limit_tokens', 'Tokens allowed in a period.', ({ limits }, { field }) => limits[field]);
  metrics.gauge({ name: 'easegress_ai_budget_consumers', help: 'Consumers whose totals the leader keeps.' }, () =>
    keeper.ledger === null ? [] : [[{}, keeper.ledger.accounts.size]],
  );
  metrics.counter(
    { name: 'easegress_ai_budget_storage_errors_total', help: 'Failures to read or save totals.' },
    () => [[{}, keeper.failures]],
  );
}
