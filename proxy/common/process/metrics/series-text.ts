// Writes the request counters as text for /metrics. The functions yield once per name, so that the caller can pause
// between names. Names without a request are left out: 10,000 idle routes make a short page.
//
// Prometheus only sees the rise between two samples, so it misses the counts with which a series first appears. The
// series of the usual failures are therefore written from a name's first request on, even if they are zero.

import type { Exemplar } from './exemplars.ts';
import { escapeLabel, familyHead, numberText, type Format, type MetricHelp } from './exposition.ts';
import { durationBuckets, slowSeconds } from './duration-buckets.ts';
import { cell } from './series.ts';

export interface SeriesFamily {
  /** `easegress_route`: every name of the family begins with it. */
  readonly prefix: string;
  readonly label: string;
  /** What is counted, for the help text: `answered by the route`. */
  readonly what: string;
  /** Whether bytes are counted for it. */
  readonly bytes: boolean;
  /**
   * How the family appears in compact metrics: not at all, or with only what dashboards and alerts need. Default: in
   * full.
   */
  readonly compact?: 'omitted' | 'brief';
  /** The failure reasons that are counted, in cell order; at most 11. */
  readonly failures?: readonly string[];
  /** The failure reasons that are also written if they are zero, except in compact metrics. */
  readonly usualFailures?: readonly string[];
  /** Counters in the cells after the failures; at most 19 with those. `labels` is preformatted. */
  readonly counters?: readonly { readonly name: string; readonly help: string; readonly labels?: string }[];
}

/** Filter events. Each has a cell, so there are at most 40. */
export interface EventFamily {
  readonly events: readonly (string | undefined)[];
  /** Default: `filter`. */
  readonly of?: keyof typeof eventMetrics;
}

/** The counters of one name, read on demand. */
export interface Row {
  /** The value of the family's label. For a family other than a SeriesFamily: all labels as text. */
  readonly labelValue: string;
  /** One cell, summed over all threads. */
  value(index: number): number;
  exemplar(bucket: number): Exemplar | null;
}

const eventMetrics = {
  filter: {
    name: 'easegress_filter_events_total',
    help: 'Events counted by filters. The manual page of each filter lists its events.',
  },
  gauge: { name: 'easegress_filter_gauge', help: 'Gauges that WebAssembly modules define.' },
  upstream: { name: 'easegress_upstream_events_total', help: 'Events of upstream policies, such as retries.' },
} as const;

/** An event of a filter whose name starts like this is a gauge. */
export const gaugeMark = 'gauge ';

const codeClasses = ['none', '1xx', '2xx', '3xx', '4xx', '5xx'];
/** A brief histogram has the first bound that reaches each of these. */
const briefSeconds = [0.1, 0.5, slowSeconds];

export function requestsOf(row: Row): number {
  let total = 0;
  for (let index = 0; index < codeClasses.length; index++) total += row.value(cell.code + index);
  return total;
}

export function* familyText(
  family: SeriesFamily,
  rows: readonly Row[],
  format: Format,
  isCompact = false,
): Generator<string> {
  if (isCompact && family.compact === 'omitted') return;
  const isBrief = isCompact && family.compact === 'brief';
  const { prefix, what, failures = [] } = family;
  const busy: { readonly row: Row; readonly label: string }[] = [];
  for (const row of rows) {
    if (requestsOf(row) > 0) busy.push({ row, label: labelOf(family, row) });
    yield '';
  }
  const shownAtZero = new Set(['5xx', ...(isBrief ? [] : (family.usualFailures ?? []))]);
  function* split(metric: MetricHelp, by: string, values: readonly string[], first: number): Generator<string> {
    yield familyHead(metric, 'counter', format);
    for (const { row, label } of busy) {
      let lines = '';
      for (let index = 0; index < values.length; index++) {
        const value = row.value(first + index);
        if (value > 0 || shownAtZero.has(values[index] ?? ''))
          lines += `${metric.name}{${label},${by}="${values[index]}"} ${value}\n`;
      }
      yield lines;
    }
  }
  function* single(metric: MetricHelp, index: number): Generator<string> {
    yield familyHead(metric, 'counter', format);
    for (const { row, label } of busy) yield `${metric.name}{${label}} ${numberText(row.value(index))}\n`;
  }

  const requests = { name: `${prefix}_requests_total`, help: `Requests ${what}, by class of status code.` };
  yield* split(requests, 'code_class', codeClasses, cell.code);
  const name = `${prefix}_request_duration_seconds`;
  yield familyHead({ name, help: `Duration of requests ${what}.` }, 'histogram', format);
  for (const { row, label } of busy) yield histogramText(row, { name, label, isBrief }, format);
  if (failures.length > 0) {
    const failed = { name: `${prefix}_failures_total`, help: `Failed requests ${what}, by reason.` };
    yield* split(failed, 'reason', failures, cell.failure);
  }
  if (family.bytes && !isBrief) {
    yield* single(
      { name: `${prefix}_received_bytes_total`, help: `Bytes received in requests ${what}.` },
      cell.bytesIn,
    );
    yield* single({ name: `${prefix}_sent_bytes_total`, help: `Bytes sent for requests ${what}.` }, cell.bytesOut);
  }
  yield* countersText(family, rows, format);
}

export function* eventsText(
  of: keyof typeof eventMetrics,
  rows: readonly (Row & { readonly family: object | EventFamily })[],
  format: Format,
): Generator<string> {
  const { name } = eventMetrics[of];
  const isGauge = of === 'gauge';
  yield familyHead(eventMetrics[of], isGauge ? 'gauge' : 'counter', format);
  for (const row of rows) {
    const { family } = row;
    if (!('events' in family) || (family.of ?? 'filter') !== (isGauge ? 'filter' : of)) continue;
    let lines = '';
    for (const [index, event] of family.events.entries()) {
      if (event === undefined || event.startsWith(gaugeMark) !== isGauge) continue;
      const value = row.value(index);
      const label = isGauge ? `name="${escapeLabel(event.slice(gaugeMark.length))}"` : `event="${escapeLabel(event)}"`;
      if (value > 0 || isGauge) lines += `${name}{${row.labelValue},${label}} ${numberText(value)}\n`;
    }
    yield lines;
  }
}

/** A brief histogram appears with the first request that is slower than its first bound. */
export function histogramText(
  row: Row,
  { name, label, isBrief }: { name: string; label: string; isBrief: boolean },
  format: Format,
): string {
  const beginning = `${name}_bucket{${label},le="`;
  let total = 0;
  let fast = 0;
  let lines = '';
  const briefBounds = isBrief ? briefSeconds.map((least) => durationBuckets.find((bound) => bound >= least)) : [];
  for (let bucket = 0; bucket <= durationBuckets.length; bucket++) {
    const bound = durationBuckets[bucket] ?? '+Inf';
    const requests = row.value(cell.bucket + bucket);
    total += requests;
    if (bound === briefBounds[0]) fast = total;
    if (isBrief && bound !== '+Inf' && !briefBounds.includes(bound)) continue;
    const exemplar = requests > 0 && format === 'openmetrics' ? row.exemplar(bucket) : null;
    lines += `${beginning}${bound}"} ${total}${exemplar === null ? '' : exemplarText(exemplar)}\n`;
  }
  if (isBrief) return total === fast ? '' : lines;
  return `${lines}${name}_sum{${label}} ${numberText(row.value(cell.durationSum))}\n${name}_count{${label}} ${total}\n`;
}

function exemplarText({ traceId, seconds, time }: Exemplar): string {
  return ` # {trace_id="${traceId}"} ${numberText(seconds)} ${(time / 1000).toFixed(3)}`;
}

function* countersText(family: SeriesFamily, rows: readonly Row[], format: Format): Generator<string> {
  const { counters = [], failures = [] } = family;
  for (const [index, counter] of counters.entries()) {
    if (counter.name !== counters[index - 1]?.name) yield familyHead(counter, 'counter', format);
    const more = counter.labels === undefined ? '' : `,${counter.labels}`;
    for (const row of rows) {
      const value = row.value(cell.failure + failures.length + index);
      yield value > 0 ? `${counter.name}{${labelOf(family, row)}${more}} ${numberText(value)}\n` : '';
    }
  }
}

function labelOf(family: SeriesFamily, row: Row): string {
  return `${family.label}="${escapeLabel(row.labelValue)}"`;
}
