// The main thread's part in overload: it samples the load once a second for shortages.ts, keeps the metrics, returns
// freed memory to the system, and fits the garbage collector to the load. The data threads decide by themselves what to refuse.

import { contain } from '#proxy/common/process/contain.ts';
import { type MemoryUsage, openContainerMemory } from '#proxy/common/process/container-memory.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { threadCell } from '#proxy/common/process/metrics/series.ts';
import { FreedMemory } from '#proxy/common/process/v8/freed-memory.ts';
import { ShortPauses } from '#proxy/common/process/v8/short-pauses.ts';
import { statIndex, turnedAway } from '#proxy/listeners/stats.ts';
import { overloadNotice, type OverloadReport } from '#proxy/runtime/worker/pressure-watch.ts';
import { ofListeners } from '../metrics/runtime-metrics.ts';
import type { Runtime } from '../runtime.ts';
import type { Serving } from '../serving.ts';
import { readAcceptQueues } from './accept-queues.ts';
import { type PortLoad, Shortages } from './shortages.ts';

const sampleMs = 1000;
/** Further hosts are counted together as `other`. */
const maxHosts = 1000;

export function watchOverload(serving: Serving, { log, metrics }: { log: Log; metrics: Metrics }): Disposable {
  const { runtime } = serving;
  const shortages = new Shortages(log);
  const readMemory = openContainerMemory();
  const freed = new FreedMemory(readMemory);
  const pauses = new ShortPauses();
  const count = registerRefusalMetrics(metrics);
  registerLoadMetrics(metrics, runtime, readMemory);
  runtime.threads.listeners.set(overloadNotice, (report: OverloadReport) => {
    shortages.add(report);
    count(report);
  });
  runtime.states.add(() => shortages.states(performance.now()));
  let before = totalsOf(serving);
  const sample = (): void => {
    const totals = totalsOf(serving);
    const seconds = (totals.at - before.at) / 1000;
    const busy = Math.max(...totals.busy.map((total, thread) => (total - (before.busy[thread] ?? 0)) / seconds));
    const lost = { descriptors: totals.descriptors - before.descriptors, budget: totals.budget - before.budget };
    before = totals;
    const requests = totalOf(runtime, statIndex.inFlight) / totals.busy.length;
    pauses.adapt({ isReady: runtime.notReady() === null, requests, busy });
    const ports = portsOf(runtime);
    const unaccepted = (): number => {
      const queues = readAcceptQueues();
      return ports.reduce((sum, { port }) => sum + (queues.get(port) ?? 0), 0);
    };
    shortages.sample({ busy, ports, memory: freed.release(totals.at), lost, unaccepted }, totals.at);
  };
  const timer = setInterval(() => contain({ work: 'feature', feature: 'overload' }, sample), sampleMs).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

function totalsOf({ runtime, series }: Serving) {
  const budgetCells = [threadCell.shedRequests, threadCell.shedOfAddress, threadCell.shedGreedy];
  return {
    at: performance.now(),
    busy: runtime.threads.busySeconds(),
    descriptors: totalOf(runtime, statIndex.turnedAway + turnedAway.indexOf('descriptors')),
    budget: budgetCells.reduce<number>((sum, cell) => sum + series.threadTotal(cell), 0),
  };
}

/** The sum of one of the listeners' statistics, over all listeners and threads. */
function totalOf({ memory }: Runtime, index: number): number {
  return [...memory.stats(index)].reduce((sum, [, value]) => sum + value, 0);
}

function portsOf({ memory }: Runtime): PortLoad[] {
  const [ports, limits, waiting] = [statIndex.port, statIndex.limit, statIndex.waiting].map(
    (index) => new Map(memory.stats(index)),
  );
  return Array.from(memory.openConnections(), ([name, open]) => ({
    port: ports?.get(name) ?? 0,
    open,
    limit: limits?.get(name) ?? 0,
    waiting: waiting?.get(name) ?? 0,
  })).filter(({ limit }) => limit > 0);
}

/** Returns the function that counts a report. */
function registerRefusalMetrics(metrics: Metrics): (report: OverloadReport) => void {
  const byResource = { cpu: 0, connections: 0, descriptors: 0, memory: 0, budget: 0 };
  const byHost = new Map<string, number>();
  metrics.counter(
    { name: 'easegress_overload_refused_total', help: 'Requests refused because the proxy was short of a resource.' },
    () => Object.entries(byResource).map(([resource, count]): Sample => [{ resource }, count]),
  );
  metrics.counter(
    {
      name: 'easegress_overload_refused_by_host_total',
      help: 'Requests refused for lack of CPU, by host pattern of the configuration; empty for hosts without a route.',
    },
    () => Array.from(byHost, ([host, count]): Sample => [{ host }, count]),
  );
  return ({ hosts, pools }) => {
    for (const { resource, count } of pools) byResource[resource] += count;
    for (const { host: name, refused: count } of hosts) {
      if (count === 0) continue;
      const host = byHost.has(name) || byHost.size < maxHosts ? name : 'other';
      byHost.set(host, (byHost.get(host) ?? 0) + count);
      byResource.cpu += count;
    }
  };
}

function registerLoadMetrics(metrics: Metrics, runtime: Runtime, readMemory: () => MemoryUsage): void {
  metrics.gauge({ name: 'easegress_http_connections_limit', help: 'The maxConnections of the port.' }, () =>
    ofListeners(runtime, statIndex.limit),
  );
  metrics.gauge(
    {
      name: 'easegress_http_connections_unaccepted',
      help: "Client connections in the kernel's queue, which no data thread has accepted yet.",
    },
    () => {
      const queues = readAcceptQueues();
      return ofListeners(runtime, statIndex.port).map(([labels, port]) => [labels, queues.get(port) ?? 0]);
    },
  );
  metrics.counter(
    {
      name: 'easegress_http_connections_closed_idle_total',
      help: 'Idle client connections closed early, because connections, file descriptors or memory were short.',
    },
    () => ofListeners(runtime, statIndex.closedIdle),
  );
  metrics.gauge(
    {
      name: 'easegress_proxy_memory_bytes',
      help: 'Memory of the container that the kernel cannot reclaim; without a memory limit, the resident size.',
    },
    () => readMemory().used,
  );
  metrics.gauge(
    { name: 'easegress_proxy_memory_limit_bytes', help: 'The memory limit of the container. Absent if it has none.' },
    () => {
      const { limit } = readMemory();
      return Number.isFinite(limit) ? limit : [];
    },
  );
}
