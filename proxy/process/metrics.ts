// Renders /metrics in the Prometheus 0.0.4 text format. Each metric's owner registers a reader; no values are stored
// here. Process metrics come from prom-client, loaded on the first scrape. An unreadable metric is omitted, logged once
// and counted, so that the others are still served. Unreadable traffic metrics fail the whole scrape, because a page
// without them would look healthy.

import type { Log } from './log.ts';

export interface MetricHelp {
  /** Whole name, with unit and, for a counter, `_total`. */
  readonly name: string;
  readonly help: string;
}

/** Label values and a number. */
export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Writes whole families, header lines included. */
export type Collector = (out: string[]) => void;

export interface Metrics {
  gauge(metric: MetricHelp, read: () => number | Iterable<Sample>): void;
  counter(metric: MetricHelp, read: () => number | Iterable<Sample>): void;
  /** For the families that a page is asked for: when the collector throws, so does render(). */
  collect(collector: Collector): void;
  render(): Promise<string>;
  readonly contentType: string;
}

interface Registered {
  /** What it is called in the log. */
  readonly name: string;
  readonly collect: (out: string[]) => void | Promise<void>;
  /** Without it there is no page. */
  readonly needed: boolean;
  /** It failed the last time. */
  failing: boolean;
}

const failedMetric = {
  name: 'easegress_metrics_failed_total',
  help: 'Metrics omitted from /metrics because they could not be read.',
};

export function createMetrics(log: Pick<Log, 'error'>): Metrics {
  const collectors: Registered[] = [];
  let failed = 0;
  const add = (name: string, collect: Registered['collect'], needed = false): void =>
    void collectors.push({ name, collect, needed, failing: false });
  const register = (type: 'gauge' | 'counter', metric: MetricHelp, read: () => number | Iterable<Sample>): void => {
    add(metric.name, (out) => {
      const value = read();
      const samples: Iterable<Sample> = typeof value === 'number' ? [[{}, value]] : value;
      familyHead(out, metric, type);
      for (const [labels, number] of samples) out.push(`${metric.name}${labelText(labels)} ${numberText(number)}\n`);
    });
  };
  const collect = async (one: Registered, page: string[]): Promise<void> => {
    const own: string[] = [];
    try {
      await one.collect(own);
      one.failing = false;
      for (const text of own) page.push(text);
    } catch (error) {
      if (one.needed) throw error;
      failed++;
      if (!one.failing) log.error({ err: error, metric: one.name }, 'cannot read a metric; omitting it');
      one.failing = true;
    }
  };
  const figures: Registered = {
    name: 'process',
    collect: async (out) => void out.push(await processFigures()),
    needed: false,
    failing: false,
  };
  return {
    gauge: (metric, read) => register('gauge', metric, read),
    counter: (metric, read) => register('counter', metric, read),
    collect: (collector) => add(collector.name, collector, true),
    contentType: 'text/plain; version=0.0.4; charset=utf-8',
    async render() {
      const out: string[] = [];
      for (const one of [...collectors, figures]) await collect(one, out);
      familyHead(out, failedMetric, 'counter');
      out.push(`${failedMetric.name} ${failed}\n`);
      return out.join('');
    },
  };
}

export function familyHead(out: string[], metric: MetricHelp, type: 'gauge' | 'counter' | 'histogram'): void {
  out.push(`# HELP ${metric.name} ${metric.help}\n# TYPE ${metric.name} ${type}\n`);
}

function labelText(labels: Readonly<Record<string, string>>): string {
  const parts = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabel(value)}"`);
  return parts.length === 0 ? '' : `{${parts.join(',')}}`;
}

export function escapeLabel(value: string): string {
  return /[\\"\n]/.test(value) ? value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n') : value;
}

export function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
}

/** Gauges that end in `_total`, which only counters may; the gauges by type, without it, say the same. */
const misnamed = ['nodejs_active_handles_total', 'nodejs_active_requests_total', 'nodejs_active_resources_total'];

let figures: Promise<{ metrics(): Promise<string> }> | null = null;

async function processFigures(): Promise<string> {
  // Use the default export: a bundled CommonJS package has no other.
  figures ??= import('prom-client').then(({ default: client }) => {
    const registry = new client.Registry();
    client.collectDefaultMetrics({ register: registry });
    for (const name of misnamed) registry.removeSingleMetric(name);
    return registry;
  });
  return (await figures).metrics();
}
