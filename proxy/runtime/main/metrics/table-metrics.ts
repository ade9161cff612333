// How full the fixed tables in a proxy's shared memory are.

import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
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
