// Connects the counters of fleet-wide rate limits to the fleet topic `limits`. A proxy without such limits reports nothing.

import { FleetCounterExchange, type RateUses } from '#proxy/limits/rate/fleet-counter-exchange.ts';
import type { FleetCounterTable } from '#proxy/limits/rate/fleet-counter-table.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { Fleet } from './fleet.ts';

export interface SharingDeps {
  /** The monotonic clock of the data threads. */
  readonly now: () => number;
  /** Unique in the fleet. */
  readonly name: string;
}

export function shareLimits(fleet: Fleet, table: FleetCounterTable, { now, name }: SharingDeps): void {
  const exchange = new FleetCounterExchange(table, name);
  let reporting = false;
  fleet.reports('limits', () => {
    // An empty report withdraws the previous one.
    const withdrawal = reporting ? {} : null;
    reporting = table.hasLimits;
    return reporting ? exchange.report(now()) : withdrawal;
  });
  // Fleet has checked the values against the schema of the topic.
  fleet.listens('limits', ({ values }) => exchange.receive(values as RateUses, now()));
  // Until the first result, a new limit is divided equally.
  fleet.listens('requests', ({ proxies }) => {
    if (fleet.state('limits') === null) table.proxies = proxies;
  });
}

export function registerLimitMetrics(metrics: Metrics, table: FleetCounterTable): void {
  const gauge = (name: string, help: string, read: () => number | boolean): void =>
    metrics.gauge({ name, help }, () => (table.hasLimits ? [[{}, Number(read())]] : []));
  gauge(
    'easegress_proxy_limit_shares',
    'Proxies among which fleet-wide rate limits are divided, this one included.',
    () => table.proxies,
  );
  gauge(
    'easegress_proxy_limit_shares_stale',
    '1 while fleet-wide rate limits keep their last share because no operator reports.',
    () => table.isStale(processNow()),
  );
  gauge(
    'easegress_proxy_limit_shares_truncated',
    '1 while fleet-wide rate limits have more active clients than one round can share.',
    () => table.truncated,
  );
}
