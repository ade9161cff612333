// Compares the gateway's tables after the month with their sizes before it.

import { setTimeout as sleep } from 'node:timers/promises';
import { ledgers } from '#proxy/common/contract/reports/budgets.ts';
import { debugPage } from '#test/support/gateway/fleet.ts';
import type { Gateway, WatchedProcess } from './processes.ts';
import { exactly, type Figure, resultOf } from './verdict.ts';

const fill = (table: string): string => `easegress_proxy_table_fill_ratio{table="${table}"}`;
const totals = 'totals of Consumers, one for each that has existed';

/** Entries of these tables end with their objects, requests or connections. */
const promptTables = {
  proxy: [
    'easegress_proxy_units',
    'easegress_proxy_retired_pipelines',
    fill('counters'),
    'easegress_certificate_expiry_seconds series',
    'easegress_http_connections',
    'easegress_http_requests_in_flight',
    'easegress_upstream_concurrent_requests',
  ],
  operator: ['objects', 'units', 'status', 'easegress_operator_secrets', 'easegress_operator_status_queue'],
};

/** A proxy keeps entries of these tables for a documented time. */
const expiringTables = [
  ...['clients', 'fleet', 'tokens', 'logins', 'instances'].map(fill),
  'easegress_metrics_names',
  'easegress_metrics_backend_series',
  'easegress_figures_memory_bytes',
  'easegress_upstream_idle_connections',
  'easegress_tls_contexts',
  'process_open_fds',
  'series of previews',
  totals,
];

/** The longest retention is that of the clients of a daily limit. */
const retentionMs = 3 * 86_400_000;
/** A proxy sweeps its series once a minute. One sweep notices a series' last request, and the next one frees it. */
const waitMs = 130_000;

type Sizes = Map<string, number>;

export class Tables {
  private readonly gateway: Gateway;
  private readonly start = new Map<WatchedProcess, Sizes>();

  constructor(gateway: Gateway) {
    this.gateway = gateway;
  }

  async noteStart(): Promise<void> {
    for (const each of this.gateway.all) this.start.set(each, await this.sizesOf(each, 'start'));
  }

  async promptFigures(): Promise<Figure[]> {
    const { proxies, operator } = this.gateway;
    const ofProxies = proxies.map((proxy) => this.compare(proxy, promptTables.proxy, 'rest'));
    return (await Promise.all([...ofProxies, this.compare(operator, promptTables.operator, 'rest')])).flat();
  }

  /**
   * Moves the clocks past every retention, again and again. That is no ordinary event, so everything else must be judged before.
   * Only the totals of the `consumers` stay, because a deleted Consumer can be billed until its place is needed.
   */
  async expiringFigures(consumers: number): Promise<Figure[]> {
    const { all, proxies } = this.gateway;
    for (const proxy of proxies) this.start.get(proxy)?.set(totals, consumers);
    let skipped = 0;
    const skip = (): void => {
      skipped += retentionMs;
      for (const each of all) void each.setClocks({ wall: skipped, monotonic: skipped });
    };
    skip();
    using _skips = setInterval(skip, 30_000);
    return (await Promise.all(proxies.map((proxy) => this.compare(proxy, expiringTables, 'expired')))).flat();
  }

  /** Waits for the periodic sweeps of the tables. */
  private async compare(watched: WatchedProcess, tables: readonly string[], moment: string): Promise<Figure[]> {
    for (const end = performance.now() + waitMs; ;) {
      await sleep(5000);
      const sizes = await this.sizesOf(watched, moment);
      const figures = tables.map((table) => {
        const [before = Number.NaN, now = Number.NaN] = [this.start.get(watched)?.get(table), sizes.get(table)];
        return {
          ...exactly(`${watched.name}: ${table}`, now, before),
          wanted: `at most ${before}`,
          result: resultOf(now <= before),
        };
      });
      if (figures.every(({ result }) => result === 'passed') || performance.now() > end) return figures;
    }
  }

  /** Has every series, the sum and the number of the series of each metric, and the lengths of the operator's lists. */
  private async sizesOf(watched: WatchedProcess, moment: string): Promise<Sizes> {
    const sizes = new Map<string, number>();
    const add = (key: string, value: number): unknown => sizes.set(key, (sizes.get(key) ?? 0) + value);
    for (const [series, value] of await watched.metrics(moment)) {
      const metric = series.replace(/\{.*/, '');
      add(metric, value);
      if (metric !== series) add(series, value);
      add(`${metric} series`, 1);
      add('series of previews', series.includes('preview-') ? 1 : 0);
    }
    add(totals, (sizes.get(fill('usage')) ?? Number.NaN) * ledgers.usage.rows);
    if (watched === this.gateway.operator && watched.isRunning) {
      for (const page of ['objects', 'units', 'status'])
        add(page, (await debugPage<unknown[]>(watched.member, page)).length);
    }
    return sizes;
  }
}
