// The metrics of a runner. Calls as clients see them, with their durations, are counted by the proxies.

import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { Functions } from './functions.ts';
import type { Revision } from './revision.ts';

export function registerRunnerMetrics(metrics: Metrics, { serving }: Functions): void {
  const each = (read: (revision: Revision) => number) => (): Sample[] =>
    [...serving.values()].map((revision) => [labelsOf(revision), read(revision)]);
  const by = (label: string, read: (revision: Revision) => ReadonlyMap<string, number>) => (): Sample[] =>
    [...serving.values()].flatMap((revision) =>
      [...read(revision)].map(([value, count]): Sample => [{ ...labelsOf(revision), [label]: value }, count]),
    );
  metrics.gauge(
    { name: 'easegress_runner_workers', help: 'Workers of a revision.' },
    each(({ workers }) => workers.size),
  );
  metrics.gauge(
    { name: 'easegress_runner_waiting_calls', help: 'Calls that wait for a worker.' },
    each(({ queue }) => queue.size),
  );
  metrics.counter(
    { name: 'easegress_runner_calls_total', help: 'Calls by outcome: Answered, or why the runner answered instead.' },
    by('outcome', ({ outcomes }) => outcomes),
  );
  metrics.counter(
    { name: 'easegress_runner_workers_started_total', help: 'Workers that were started.' },
    each(({ starts }) => starts),
  );
  metrics.counter(
    { name: 'easegress_runner_workers_ended_total', help: 'Workers that have ended, by reason.' },
    by('reason', ({ endings }) => endings),
  );
  metrics.counter(
    { name: 'easegress_runner_log_lines_dropped_total', help: 'Lines of a function that exceeded its rate.' },
    each(({ log }) => log.dropped),
  );
}

function labelsOf({ content: { namespace, name, revision } }: Revision): Readonly<Record<string, string>> {
  return { function: `${namespace}/${name}`, revision };
}
