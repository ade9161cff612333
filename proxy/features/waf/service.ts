// Connects the pool of the firewall's threads and the table of hits to the data threads and to /metrics.

import { BroadcastChannel, Worker } from 'node:worker_threads';
import { LRUCache } from 'lru-cache';
import type { z } from 'zod';
import { type hitsAnswer, hitsQuestion, type Inspections, wafLimits } from '#proxy/common/contract/reports/firewall.ts';
import type { JobMessage } from '#proxy/filters/waf/engine/messages.ts';
import type { FirewallThreadRole } from '#proxy/filters/waf/engine/thread.ts';
import type { ServiceContext } from '#proxy/runtime/feature.ts';
import { HitTable } from './hit-table.ts';
import { EnginePool } from './pool.ts';

export class FirewallService {
  readonly hits: HitTable;
  private readonly pool: EnginePool;
  /** The channels for results: one for each data thread, including threads that were replaced. */
  private readonly channels = new LRUCache<string, BroadcastChannel>({
    max: 256,
    memoMethod: (name) => new BroadcastChannel(name).unref(),
    dispose: (channel) => channel.close(),
  });
  /**
   * The number of inspected and skipped requests of each filter. Without these counts, a report that no rule has
   * matched would say nothing.
   */
  private readonly inspections = new LRUCache<string, Inspections & { readonly tenant: string }>({
    max: wafLimits.filtersWithHits,
  });

  constructor({ settings, metrics, log }: ServiceContext) {
    const pool = new EnginePool({ threads: settings.wafThreads, timeoutMs: settings.wafTimeout, log, startThread });
    this.pool = pool;
    this.hits = new HitTable(log, () => performance.now());
    metrics.gauge(
      { name: 'easegress_waf_queued_requests', help: 'Requests that wait for the firewall.' },
      () => pool.queue.size,
    );
    metrics.gauge(
      { name: 'easegress_waf_memory_bytes', help: "Memory of the firewall's rules and patterns." },
      () => pool.memoryBytes,
    );
    metrics.counter(
      { name: 'easegress_waf_loads_total', help: 'Rule sets that the firewall has loaded.' },
      () => pool.loads,
    );
    metrics.counter(
      { name: 'easegress_waf_restarts_total', help: 'Threads of the firewall that were replaced.' },
      () => pool.restarts,
    );
    if (settings.easegressMetrics)
      metrics.counter({ name: 'waf_total_refused_requests', help: 'Requests that the firewall has refused.' }, () =>
        this.hits.refusals.values(),
      );
  }

  async run({ job, channel, id }: JobMessage): Promise<void> {
    const result = await this.pool.run(job);
    this.channels.memo(channel).postMessage([id, result]);
    if (job.request === undefined) return;
    const { filter, tenant } = job;
    const counts = this.inspections.get(filter) ?? { filter, tenant, inspected: 0, skipped: 0 };
    counts[result.verdict === undefined ? 'skipped' : 'inspected']++;
    this.inspections.set(filter, counts);
  }

  answer(question: unknown): z.infer<typeof hitsAnswer> {
    const namespaces = new Set(hitsQuestion.parse(question));
    const { groups, isCut } = this.hits.answer(question);
    const inspections = [...this.inspections.values()].filter(({ tenant }) => namespaces.has(tenant));
    return { groups, isCut: isCut || this.inspections.size === this.inspections.max, inspections };
  }

  async close(): Promise<void> {
    await this.pool[Symbol.asyncDispose]();
    this.channels.clear();
  }
}

/** A bundle has no separate file for the thread. Its entry point loads the thread's code when it sees `workerData.role`. */
function startThread(): Worker {
  const own = import.meta.url;
  const entry = own.endsWith('.ts')
    ? new URL('../../filters/waf/engine/thread.ts', own)
    : (process.argv[1] ?? new URL(own));
  return new Worker(entry, {
    workerData: { role: 'easegress-firewall-thread' satisfies FirewallThreadRole },
    resourceLimits: { maxOldGenerationSizeMb: wafLimits.heapBytes / 2 ** 20, maxYoungGenerationSizeMb: 8 },
  });
}
