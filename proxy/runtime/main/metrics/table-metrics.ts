// How full a proxy's fixed tables are.

import { maxCachedNames } from '#proxy/common/process/dns/name-cache.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { threadCell } from '#proxy/common/process/metrics/series.ts';
import { instanceTableFill } from '#proxy/filters/function/slots.ts';
import { clientTableFill } from '#proxy/limits/rate/client-table.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import type { SharedMemory } from '#proxy/runtime/threads/shared-memory.ts';

export function registerTableMetrics(metrics: Metrics, memory: SharedMemory): void {
  metrics.gauge(
    { name: 'easegress_proxy_table_fill_ratio', help: 'Share of a fixed table that is in use, by table.' },
    () => [
      [{ table: 'counters' }, memory.main.fill],
      [{ table: 'clients' }, clientTableFill(memory.clientLimiters, processNow())],
      [{ table: 'fleet' }, memory.fleetCounters.fill(processNow())],
      [{ table: 'logins' }, memory.refreshes.fill(processNow())],
      [{ table: 'instances' }, instanceTableFill({ shared: memory.main.counters, count: memory.threads })],
      [{ table: 'dns' }, nameCacheFill(memory)],
      ...Array.from(memory.budgets, ([table, { fill }]): Sample => [{ table }, fill]),
    ],
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_unshared_limits',
      help: 'Filters, pool policies and routes that count per thread, because the table of shared counters was full.',
    },
    () => memory.main.unsharedLeases,
  );
}

/** Each data thread has its own cache, and the fullest one counts. */
function nameCacheFill({ series, threads }: SharedMemory): number {
  const sizes = Array.from({ length: threads }, (_, thread) => series.threadValue(thread, threadCell.cachedNames));
  return Math.max(...sizes) / maxCachedNames;
}
