// Renders /metrics in slices, so that the thread can do other work in between. Each metric's owner registers a reader;
// no values are stored here.
//
// Process metrics come from prom-client, loaded on the first scrape. An unreadable metric is omitted, logged once and
// counted, so that the others are still served. Unreadable traffic metrics fail the whole scrape, because a page
// without them would look healthy.

import { setImmediate } from 'node:timers/promises';
import { familyHead, labelText, numberText, toOpenMetrics, type Format, type MetricHelp } from './exposition.ts';
import { bugCounts } from '../contain.ts';
import type { Log } from '../log.ts';
import { droppedLines } from '../output.ts';

export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Yields whole families, header lines included, in short pieces. Work without output yields empty pieces. */
export type Collector = (format: Format) => Iterable<string> | Promise<Iterable<string>>;

export interface Metrics {
  gauge(metric: MetricHelp, read: () => number | Iterable<Sample>): void;
  counter(metric: MetricHelp, read: () => number | Iterable<Sample>): void;
  /** Registers essential families: if the collector throws, the scrape fails. */
  collect(collector: Collector): void;
  /** The page, piece by piece. */
  slices(format: Format): AsyncGenerator<string>;
  /** The whole page. */
  render(format?: Format): Promise<string>;
}

/** A slice ends at either limit, and takes well under a millisecond to render. */
const slice = { characters: 64 * 1024, pieces: 1024 } as const;

const failedMetric = {
  name: 'easegress_metrics_failed_total',
  help: 'Metrics omitted from /metrics because they could not be read.',
};

const droppedMetric = {
  name: 'easegress_log_lines_dropped_total',
  help: 'Lines of the process log that were dropped, because nobody read them or they could not be written.',
};

const bugsMetric = {
  name: 'easegress_internal_errors_total',
  help: 'Unexpected exceptions, each of which ended only the work that hit it. The log has their stacks.',
};

export function createMetrics(log: Pick<Log, 'error'>): Metrics {
  const collectors: Collector[] = [];
  let failed = 0;
  const optional = (name: string, read: (format: Format) => string | Promise<string>): Collector => {
    let isFailing = false;
    return async (format) => {
      try {
        const text = await read(format);
        isFailing = false;
        return [text];
      } catch (error) {
        failed++;
        if (!isFailing) log.error({ err: error, metric: name }, 'cannot read a metric; omitting it');
        isFailing = true;
        return [];
      }
    };
  };
  const gauges = new Set<string>();
  const register = (type: 'gauge' | 'counter', metric: MetricHelp, read: () => number | Iterable<Sample>): void => {
    if (type === 'gauge') gauges.add(metric.name);
    // In OpenMetrics, the counter `a_total` and the gauge `a` would be one family.
    const typeIn = (format: Format) =>
      format === 'openmetrics' && type === 'counter' && gauges.has(metric.name.replace(/_total$/, ''))
        ? 'unknown'
        : type;
    collectors.push(
      optional(metric.name, (format) => familyHead(metric, typeIn(format), format) + samplesText(metric, read())),
    );
  };
  const last: Collector[] = [
    optional('process', async (format) => {
      const text = await processMetrics();
      return format === 'openmetrics' ? toOpenMetrics(text) : text;
    }),
    (format) => [familyHead(droppedMetric, 'counter', format), samplesText(droppedMetric, droppedLines())],
    (format) => [familyHead(bugsMetric, 'counter', format), samplesText(bugsMetric, bugCounts())],
    (format) => [familyHead(failedMetric, 'counter', format), samplesText(failedMetric, failed)],
    (format) => (format === 'openmetrics' ? ['# EOF\n'] : []),
  ];
  // Scrapes take turns, so that however many there are, they delay other work by only one slice.
  let turn = Promise.resolve();
  const pause = (): Promise<void> => (turn = turn.then(() => setImmediate()));
  const slices = (format: Format): AsyncGenerator<string> => sliced([...collectors, ...last], format, pause);
  return {
    gauge: (metric, read) => register('gauge', metric, read),
    counter: (metric, read) => register('counter', metric, read),
    collect: (collector) => void collectors.push(collector),
    slices,
    async render(format = 'prometheus') {
      let page = '';
      for await (const text of slices(format)) page += text;
      return page;
    },
  };
}

async function* sliced(
  collectors: readonly Collector[],
  format: Format,
  pause: () => Promise<void>,
): AsyncGenerator<string> {
  let text = '';
  let pieces = 0;
  for (const collector of collectors) {
    for (const piece of await collector(format)) {
      text += piece;
      if (++pieces < slice.pieces && text.length < slice.characters) continue;
      if (text !== '') yield text;
      text = '';
      pieces = 0;
      await pause();
    }
  }
  if (text !== '') yield text;
}

function samplesText({ name }: MetricHelp, value: number | Iterable<Sample>): string {
  if (typeof value === 'number') return `${name} ${numberText(value)}\n`;
  let lines = '';
  for (const [labels, number] of value) {
    const text = labelText(labels);
    lines += `${name}${text === '' ? '' : `{${text}}`} ${numberText(number)}\n`;
  }
  return lines;
}

/** Gauges that end in `_total`, a suffix reserved for counters. The per-type gauges without it carry the same data. */
const misnamed = ['nodejs_active_handles_total', 'nodejs_active_requests_total', 'nodejs_active_resources_total'];

let processRegistry: Promise<{ metrics(): Promise<string> }> | null = null;

async function processMetrics(): Promise<string> {
  // Use the default export: a bundled CommonJS package has no other.
  processRegistry ??= import('prom-client').then(({ default: client }) => {
    const registry = new client.Registry();
    client.collectDefaultMetrics({ register: registry });
    for (const name of misnamed) registry.removeSingleMetric(name);
    return registry;
  });
  return (await processRegistry).metrics();
}
