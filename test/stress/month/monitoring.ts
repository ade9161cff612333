// What an administrator would have seen during the month: alerts, metrics and logs.

import { createReadStream, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { type Prometheus, startPrometheus } from '#test/interop/observability/prometheus-server.ts';
import { outputReader, takeUnexpectedErrors } from '#test/support/logged-errors.ts';
import { eventually } from './activities.ts';
import type { MonthSettings } from './launch.ts';
import { type Gateway, proxyLimits } from './processes.ts';
import { atLeast, exactly, type Figure, none } from './verdict.ts';

const scrapeSeconds = 15;
/** Longer than any run. */
const ever = '[2h]';
/** The metrics whose history is kept. */
const recorded =
  'ALERTS|scrape_(duration_seconds|samples_scraped)|process_(cpu_seconds_total|open_fds)|easegress_(proxy_(units|table_fill_ratio|memory_bytes|retired_pipelines)|metrics_(names|backend_series)|figures_memory_bytes|upstream_idle_connections|operator_status_queue)';

export async function startMonitoring({ all }: Gateway): Promise<Prometheus> {
  const targets = Object.fromEntries(all.map(({ name, member }) => [name, [member.adminPort]]));
  const prometheus = await startPrometheus(targets, {
    scrape_interval: `${scrapeSeconds}s`,
    evaluation_interval: `${scrapeSeconds}s`,
  });
  await eventually('Prometheus responds', () =>
    prometheus.query('up').then(
      () => true,
      () => false,
    ),
  );
  return prometheus;
}

/**
 * The rules are the shipped ones. A second of the run stands for over half an hour, which is longer than any rule's `for`.
 * So an alert counts as soon as it is pending.
 */
export async function alertFigures(
  prometheus: Prometheus,
  { all }: Gateway,
  settings: MonthSettings,
): Promise<Figure[]> {
  const { minutes, threads, dir } = settings;
  const history = async (selector: string): Promise<string[]> => {
    type Range = { metric: object; values: [seconds: number, value: string][] };
    const { result } = await prometheus.api<{ result: Range[] }>('query', { query: selector + ever });
    return result.map(({ metric, values }) => {
      const from = new Date((values[0]?.[0] ?? 0) * 1000).toISOString();
      return `${JSON.stringify(metric)} from ${from}: ${values.map(([, value]) => Number(Number(value).toPrecision(4))).join(' ')}`;
    });
  };
  const value = async (query: string): Promise<number | undefined> =>
    (await prometheus.query(query)).map((series) => Number(series.value[1]))[0];
  writeFileSync(path.join(dir, 'history.log'), `${(await history(`{__name__=~"${recorded}"}`)).join('\n')}\n`);
  const { groups } = await prometheus.api<{ groups: { rules: { health: string }[] }[] }>('rules');
  const rules = groups.flatMap((group) => group.rules);
  const scrapes = (minutes * 60) / scrapeSeconds;
  return [
    none('alerts that were pending or firing', await history('ALERTS')),
    atLeast(
      'alert rules that Prometheus evaluates',
      rules.filter(({ health }) => health === 'ok').length,
      rules.length || 1,
    ),
    atLeast('scrapes of each process', await value(`min(sum_over_time(up${ever}))`), scrapes - 1),
    exactly('processes without a failed scrape', await value(`sum(min_over_time(up${ever}))`), all.length),
    exactly('data threads of each proxy', await value(`min(min_over_time(easegress_proxy_threads${ever}))`), threads),
    exactly(
      'memory limit that the proxies see, in MiB',
      await value('avg(easegress_proxy_memory_limit_bytes) / 2^20'),
      proxyLimits.mebibytes,
    ),
    atLeast(
      'clock steps that each proxy noticed, in each direction',
      await value('min(easegress_clock_jumps_total)'),
      Math.ceil(minutes / 2),
    ),
    exactly('statistics dropped for lack of room', await value('sum(easegress_figures_dropped_total)'), 0),
    atLeast('refreshed sessions', await value('sum(easegress_filter_events_total{event="refreshed"})'), minutes * 3),
  ];
}

export async function logFigures({ cluster, all, proxies }: Gateway): Promise<Figure[]> {
  for (const { name } of all) outputReader()(await cluster.log(name));
  const failures: string[] = [];
  let requests = 0;
  for (const { name, files } of proxies) {
    for await (const line of createInterface(createReadStream(`${files}.access.log`))) {
      requests++;
      if (line.includes('"http.response.status_code":5')) failures.push(`${name} ${line}`);
    }
  }
  return [
    none('errors in the logs', takeUnexpectedErrors()),
    none(`statuses of 500 or more, among ${requests} logged requests`, failures),
    none(
      'processes that have ended',
      all.flatMap(({ name, isRunning }) => (isRunning ? [] : name)),
    ),
  ];
}
