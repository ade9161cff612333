// Keeps and reports the usage totals of Consumers. The metrics name no consumer, because there can be tens of thousands.

import { LedgerService } from '#operator/control/usage/ledger-service.ts';
import { readUsage } from '#operator/control/usage/read-usage.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import { budgetIdOf, type Measure, measures } from '#proxy/common/contract/reports/budgets.ts';
import type { ConsumerFacts } from './compile/directory.ts';

const prefix = 'Consumer/';

/** `names` are those of the ConfigMaps or files that store the totals. */
export function startUsage(context: StartContext, names: readonly string[]): Running {
  /** By `namespace/name`. */
  const consumers = new Map<string, ConsumerFacts>();
  /** `namespace/name` of the Consumer, by the ID of each of its budgets. */
  const owners = new Map<string, string>();
  /** `namespace/name` of the Consumer, by the ID of its count of unpriced tokens. That count enforces no limit. */
  const unpriced = new Map<string, string>();
  const service = context.run.use(
    new LedgerService({
      ...context,
      topic: 'usage',
      title: 'Consumers',
      names,
      consumerOf: (id) => owners.get(id) ?? unpriced.get(id),
      isExpendable: (id) => unpriced.has(id),
    }),
  );
  return {
    compiled(delta) {
      for (const [objectKey, facts] of delta.facts ?? []) {
        if (!objectKey.startsWith(prefix)) continue;
        const key = objectKey.slice(prefix.length);
        if (facts === null) {
          for (const measure of measures) owners.delete(idOf(key, measure));
          unpriced.delete(idOf(key, 'unpriced'));
          consumers.delete(key);
          continue;
        }
        if (!consumers.has(key)) {
          for (const measure of measures) owners.set(idOf(key, measure), key);
          unpriced.set(idOf(key, 'unpriced'), key);
        }
        // Type-safe because the cell of the Consumer makes the facts with this key.
        consumers.set(key, facts as ConsumerFacts);
      }
    },
    async usage() {
      const ledger = await service.read();
      // The ledger also knows the Consumers that were deleted.
      const all = new Set([...consumers.keys(), ...Array.from(ledger.budgets.values(), ({ consumer }) => consumer)]);
      return [...all].flatMap((key) => {
        const [namespace = '', consumer = ''] = key.split('/');
        const facts = consumers.get(key);
        const who = { namespace, consumer, controller: '', plan: facts?.plan ?? '' };
        return measures.flatMap((measure) => readUsage(ledger, who, measure, facts?.[measure]) ?? []);
      });
    },
    open({ fleet, metrics }) {
      if (fleet !== null) service.shareBy(fleet.sharing);
      metrics.gauge({ name: 'easegress_usage_accounts', help: 'Totals of Consumers that the leader keeps.' }, () =>
        service.ledger === null ? [] : [[{}, service.ledger.budgets.size]],
      );
      metrics.counter(
        { name: 'easegress_usage_storage_errors_total', help: 'Failures to read or save totals of Consumers.' },
        () => [[{}, service.failures]],
      );
    },
  };
}

function idOf(key: string, measure: Measure): string {
  const [namespace = '', name = ''] = key.split('/');
  return budgetIdOf(namespace, name, measure);
}
