// The CPU that the metrics, the stats and the access log cost per finished request in this process, including garbage
// collection and the writes to a file. The result is the minimum of several batches, because the machine is noisy. Also
// measures the memory of the stats.

import { rmSync } from 'node:fs';
import path from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { openAccessLog } from '#proxy/runtime/worker/open-access-log.ts';
import { maxStatsBytes, openStats } from '#proxy/telemetry/traffic/open-stats.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { SeriesPages, threadCell } from '#proxy/common/process/metrics/series.ts';
import { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { trimHeap } from '#proxy/common/node-internals/collect.ts';
import { BackendCounter } from '#proxy/telemetry/metrics/backend-counts.ts';
import { createObserver } from '#proxy/telemetry/observer.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { familyOf, seriesFamilies } from '#proxy/telemetry/metrics/series-names.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import { compileRule } from '#proxy/router/rule.ts';
import { createArena, SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { atMost, type Figure, type PlainCost, shareOf } from '../figures.ts';

interface Setup {
  readonly title: string;
  readonly routes: number;
  readonly stats: boolean;
  readonly log?: 'text' | 'json';
}

const manyRoutes = 10_000;
const batch = 20_000;
const batches = 8;
/** Requests between two turns of the event loop. */
const perTurn = 100;
/** Lines that fit into the queue of the access log, with room for another turn. */
const maxWaiting = 900;
const mebibyte = 1024 * 1024;

const setups: readonly Setup[] = [
  { title: 'metrics, statistics and a JSON log', routes: 10, stats: true, log: 'json' },
  { title: 'metrics and statistics of 10,000 routes in turn', routes: manyRoutes, stats: true },
];

export async function measureObserver(dir: string, plain: PlainCost): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const setup of setups) {
    const micros = await microsOf(setup, path.join(dir, 'observer.log'));
    figures.push(shareOf(setup.title, micros, plain, setup.log === undefined ? undefined : 11));
  }
  return [...figures, await manyBusyRoutes()];
}

async function microsOf({ routes, stats, log }: Setup, file: string): Promise<number> {
  const records = recordsFor(routes);
  const series = seriesFor(records);
  const { counter } = openStats({ series, now: () => performance.now(), timer: () => undefined });
  const accessLog = openAccessLog(
    { accessLog: log === undefined ? 'off' : file, accessLogFormat: log ?? 'text' },
    { cells: series.thread, arena: new SharedArena(createArena(), () => undefined), log: logTo(() => undefined) },
  );
  // No main thread assigns shared slots here. A series without a slot counts in local memory, which costs the same CPU.
  const backends = new BackendCounter(series, { withNginx: false, wantSlot: () => undefined });
  const observer = createObserver(series, [
    ...(stats ? [counter] : []),
    backends,
    ...(accessLog.lines ? [accessLog.lines] : []),
  ]);
  const { cells, base } = series.thread;
  const linesDone = (): number =>
    (cells[base + threadCell.logLines] ?? 0) + (cells[base + threadCell.logLinesDropped] ?? 0);
  let least = Number.POSITIVE_INFINITY;
  for (let round = 0; round < batches; round++) {
    const before = process.cpuUsage();
    for (let n = 0; n < batch; n++) {
      observer.done(varied(records, round * batch + n));
      if (n % perTurn !== 0) continue;
      await nextTurn();
      // A write that the scheduler delays must not make the log drop lines.
      if (log === undefined) continue;
      while (round * batch + n - linesDone() > maxWaiting) await sleep(1);
    }
    const { user, system } = process.cpuUsage(before);
    least = Math.min(least, (user + system) / batch);
    await sleep(20);
  }
  await accessLog.close();
  rmSync(file, { force: true });
  const dropped = series.thread.cells[series.thread.base + threadCell.logLinesDropped];
  if (dropped !== 0) throw new Error(`the access log dropped ${dropped} lines, so its cost would be too low`);
  return least;
}

/** Every route has a request in every step of 15 minutes. */
async function manyBusyRoutes(): Promise<Figure> {
  const records = recordsFor(manyRoutes);
  const series = seriesFor(records);
  const clock = new FakeClock();
  const before = usedBytes();
  const { counter } = openStats({ series, now: clock.now, timer: clock.timer, countsEndpoints: false });
  for (let step = 0; step <= 60; step++) {
    for (let n = 0; n < manyRoutes; n++) counter.done(varied(records, step * manyRoutes + n));
    clock.advance(15_000);
    while (clock.pending === 0) await nextTurn();
  }
  const mib = (usedBytes() - before) / mebibyte;
  // Keeps the statistics alive until they are measured.
  counter.done(varied(records, 0));
  return atMost('statistics of 10,000 busy routes', maxStatsBytes / mebibyte, mib, ' MiB');
}

function recordsFor(routes: number): RequestRecord[] {
  // Names of units come from JSON, so they are flat strings.
  return Array.from({ length: routes }, (_, n) => {
    const record = requestTo(`site-${n}`);
    const { owner, rule, pipeline, traces, upstreams } = record;
    const content = { hosts: [], ipFilter: null, paths: [{ ...openPath, pipeline }] };
    record.path = compileRule<never>(rule, content, (name) => ({ name, current: null })).paths[0] ?? null;
    return Object.assign(record, JSON.parse(JSON.stringify({ owner, rule, pipeline, traces, upstreams })) as object);
  });
}

/** The next route, with a duration between 0.3 and 10 ms. */
function varied(records: readonly RequestRecord[], n: number): RequestRecord {
  const record = records[(n * 7919) % records.length] as RequestRecord;
  record.durationMs = 0.3 + (n % 997) / 103;
  record.time = 1.8e12 + n / 20;
  return record;
}

function seriesFor(records: readonly RequestRecord[]): SeriesPages {
  const table = new SeriesTable(1, { families: seriesFamilies, cap: 5 * manyRoutes, keepMs: 0, now: () => 0 });
  const names = records.flatMap((one) => [
    one.listener,
    one.owner,
    one.rule,
    one.pipeline,
    one.upstreams[0]?.upstream ?? '',
  ]);
  const slots = names.map((name) => {
    const family = familyOf({ kind: name.slice(0, name.indexOf('/')), name });
    return family === null ? null : table.assign(name, family, name);
  });
  const series = new SeriesPages(table.pages(0)[0] as SharedArrayBuffer);
  for (const [index, page] of table.pages(0).entries()) series.addPage(index, page);
  for (const [index, name] of names.entries()) series.assign(name, slots[index] ?? 0);
  return series;
}

function usedBytes(): number {
  trimHeap();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
