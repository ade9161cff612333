// Connects quotas and budgets to their fleet topics. A proxy that never had any reports nothing.

import { setTimeout as sleep } from 'node:timers/promises';
import { ledgerResult, ledgerSilenceMs } from '#proxy/common/contract/reports/budgets.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { waitBeforeReady } from '../bounded-wait.ts';
import type { Runtime } from '../runtime.ts';

const maxHandOverMs = 10_000;
/** Long enough for another replica to take over the Lease and read the totals. */
const maxWaitMs = 30_000;
const staleMetrics = {
  tokens: { name: 'easegress_ai_budget_stale', help: '1 while this proxy gets no totals of tokens from the leader.' },
  usage: { name: 'easegress_usage_stale', help: '1 while this proxy gets no totals of Consumers from the leader.' },
};

/** Returns a function for the shutdown, which waits at most `withinMs` until the leader has counted the last requests. */
export function shareBudgets(
  runtime: Runtime,
  { metrics, log }: { readonly metrics: Metrics; readonly log: Log },
): (withinMs: number) => Promise<void> {
  const { fleet, totals } = runtime;
  waitBeforeReady(runtime, log, {
    reason: 'waiting for the totals of quotas and budgets',
    maxMs: maxWaitMs,
    isLacking: () => totals.some(({ table }) => table.needsTotals && !table.hasTotals),
  });
  const checks = totals.map(({ topic, table, exchange }) => {
    fleet.reports(topic, () => (table.isWanted ? exchange.report() : null));
    fleet.listens(topic, ({ values }) => {
      const result = ledgerResult.safeParse(values).data;
      if (result !== undefined) exchange.onResult(result);
    });
    metrics.gauge(staleMetrics[topic], () =>
      table.isWanted ? [[{}, Number(table.silentMs() > ledgerSilenceMs)]] : [],
    );
    // Many active budgets take several reports, so the wait goes on while the leader answers.
    return (waitedMs: number) =>
      table.isWanted && Math.min(waitedMs, table.silentMs()) < ledgerSilenceMs && exchange.report().batches.length > 0;
  });
  return async (withinMs) => {
    const limitMs = Math.min(withinMs, maxHandOverMs);
    for (let ms = 0; ms < limitMs && checks.some((isPending) => isPending(ms)); ms += 50) await sleep(50);
  };
}
