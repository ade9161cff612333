// Connects the budgets of the AI gateway to the fleet topic `tokens`. A proxy that never had any reports nothing.

import { setTimeout as sleep } from 'node:timers/promises';
import { tokenResult, tokenSilenceMs } from '#proxy/common/contract/reports/token-use.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { TokenExchange } from '#proxy/upstream/limits/token-exchange.ts';
import type { TokenTable } from '#proxy/upstream/limits/token-table.ts';
import type { Fleet } from './fleet.ts';

/** Returns a function for the shutdown, which waits briefly until the leader has counted the last requests. */
export function shareTokens(fleet: Fleet, table: TokenTable, metrics: Metrics): () => Promise<void> {
  const exchange = new TokenExchange(table);
  fleet.reports('tokens', () => (table.isWanted ? exchange.report() : null));
  fleet.listens('tokens', ({ values }) => {
    const result = tokenResult.safeParse(values).data;
    if (result !== undefined) exchange.hear(result);
  });
  metrics.gauge(
    { name: 'easegress_ai_budget_stale', help: '1 while this proxy gets no totals of tokens from the leader.' },
    () => (table.isWanted ? [[{}, Number(table.silentMs > tokenSilenceMs)]] : []),
  );
  return async () => {
    for (let ms = 0; ms < tokenSilenceMs && table.isWanted && exchange.report().batches.length > 0; ms += 50)
      await sleep(50);
  };
}
