// The main thread's side of the request counters: assigns slots to names and renders the sums over all threads. Each
// family has a label for the name and at most one more from a closed set, so the number of series grows only with the
// number of names. Names beyond the cap are counted in the sink slot, and a metric reports how many there are.

import { addAll } from '#proxy/primitives/add-all.ts';
import { cell, durationBuckets, errorSlot, firstSlot, pageBytes, slotsPerPage, threadSlot } from './series.ts';
import { escapeLabel, familyHead, numberText, type Collector } from './metrics.ts';

export interface SeriesFamily {
  /** `easegress_route`: every name of the family begins with it. */
  readonly prefix: string;
  /** Name of the label. */
  readonly label: string;
  /** What is counted, for the help text: `answered by the route`. */
  readonly what: string;
  /** Whether bytes are counted for it. */
  readonly bytes: boolean;
  /** Reasons of failure that are counted for it, in the order of their cells; 11 at most. */
  readonly failures?: readonly string[];
  /** Further counters, in the cells after the failures; 19 at most together with them. `labels` is text. */
  readonly counters?: readonly { readonly name: string; readonly help: string; readonly labels?: string }[];
}

/** Filter events. Each has a cell, so there are at most 40. */
export interface EventFamily {
  readonly events: readonly (string | undefined)[];
  /** Default: `filter`. */
  readonly of?: keyof typeof eventMetrics;
}

const eventMetrics = {
  filter: {
    name: 'easegress_filter_events_total',
    help: 'Events counted by filters. The README of each filter lists its events.',
  },
  upstream: { name: 'easegress_upstream_events_total', help: 'Events of upstream policies, such as retries.' },
} as const;

interface Slot {
  readonly name: string;
  family: SeriesFamily | EventFamily;
  /** For an EventFamily: all labels as text. */
  readonly labelValue: string;
  readonly index: number;
  /** When it was removed, null while it is in use. */
  removedAt: number | null;
}

export interface SeriesTableOptions {
  readonly families: readonly SeriesFamily[];
  /** Slots at most. */
  readonly cap: number;
  /** The same for those of filters, which take none from others. Default: 10,000. */
  readonly eventCap?: number;
  /** How long a removed name is still shown. */
  readonly keepMs: number;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

const defaultEventCap = 10_000;

export class SeriesTable {
  private readonly options: SeriesTableOptions;
  private readonly slots = new Map<string, Slot>();
  private readonly removed = new Set<Slot>();
  private readonly refusedNames = new Set<string>();
  private readonly refusedFilters = new Set<string>();
  /** Slots that filters have. */
  private filters = 0;
  private readonly free: number[] = [];
  private next = firstSlot;
  /** [thread][page] */
  private readonly threads: SharedArrayBuffer[][];

  constructor(threads: number, options: SeriesTableOptions) {
    this.options = options;
    this.threads = Array.from({ length: threads }, () => [new SharedArrayBuffer(pageBytes)]);
  }

  get threadCount(): number {
    return this.threads.length;
  }

  /** Pages of one thread, in order. A thread that is started again gets the same ones, so that counters never fall. */
  pages(thread: number): readonly SharedArrayBuffer[] {
    return this.threads[thread] ?? [];
  }

  /** The slot of a name, null when the cap is reached. A name that comes back in time keeps its numbers. */
  assign(name: string, family: SeriesFamily | EventFamily, labelValue: string): number | null {
    const known = this.slots.get(name);
    if (known !== undefined) {
      known.removedAt = null;
      this.removed.delete(known);
      return known.index;
    }
    const isFilter = 'events' in family;
    const refused = isFilter ? this.refusedFilters : this.refusedNames;
    const { cap, eventCap = defaultEventCap } = this.options;
    if (isFilter ? this.filters >= eventCap : this.slots.size - this.filters >= cap) {
      refused.add(name);
      return null;
    }
    refused.delete(name);
    if (isFilter) this.filters++;
    const index = this.free.pop() ?? this.take();
    this.clear(index);
    this.slots.set(name, { name, family, labelValue, index, removedAt: null });
    return index;
  }

  /** Names one more event of a filter. */
  nameEvent(name: string, event: number, text: string): void {
    const slot = this.slots.get(name);
    if (slot === undefined || !('events' in slot.family) || slot.family.events[event] === text) return;
    const events = slot.family.events.slice();
    events[event] = text;
    slot.family = { events };
  }

  remove(name: string): void {
    this.refusedNames.delete(name);
    this.refusedFilters.delete(name);
    const slot = this.slots.get(name);
    if (slot === undefined) return;
    slot.removedAt = this.options.now();
    this.removed.add(slot);
  }

  /** Frees the slots of names that were removed long enough ago and says which; threads must be told before reuse. */
  expire(): string[] {
    const before = this.options.now() - this.options.keepMs;
    const names: string[] = [];
    // Slots are in order of removal, so stop at the first that has not expired.
    for (const slot of this.removed) {
      if (slot.removedAt === null || slot.removedAt > before) break;
      this.removed.delete(slot);
      this.slots.delete(slot.name);
      if ('events' in slot.family) this.filters--;
      this.free.push(slot.index);
      names.push(slot.name);
    }
    return names;
  }

  get refused(): number {
    return this.refusedNames.size;
  }

  /** Filters that are not counted, because others are. */
  get filtersRefused(): number {
    return this.refusedFilters.size;
  }

  get size(): number {
    return this.slots.size - this.filters;
  }

  /** Every name that has a slot, for a thread that starts. */
  assignments(): Record<string, number> {
    return Object.fromEntries([...this.slots.values()].map((slot) => [slot.name, slot.index]));
  }

  /** Sum of one of the threads' own counters. */
  threadTotal(index: number): number {
    return this.sum(threadSlot)[index] ?? 0;
  }

  /** Requests counted for each name of a family, by label. */
  requests(family: SeriesFamily): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const slot of this.slots.values()) {
      if (slot.family !== family) continue;
      const codes = this.sum(slot.index).subarray(cell.code, cell.code + 6);
      counts.set(
        slot.labelValue,
        codes.reduce((sum, count) => sum + count, 0),
      );
    }
    return counts;
  }

  /** Requests that ended with one error, in all threads. */
  errorTotal(index: number): number {
    return this.sum(errorSlot)[index] ?? 0;
  }

  /** One of a thread's own cells, also when the thread has ended. */
  threadValue(thread: number, index: number): number {
    const page = this.threads[thread]?.[0];
    return page === undefined ? 0 : (new Float64Array(page)[threadSlot * cell.perSlot + index] ?? 0);
  }

  readonly collect: Collector = (out) => {
    for (const family of this.options.families) {
      this.collectFamily(family, out);
      if (family.counters !== undefined) this.collectCounters(family, out);
    }
    if (this.filters === 0) return;
    this.collectEvents('filter', out);
    this.collectEvents('upstream', out);
  };

  private take(): number {
    const index = this.next++;
    const page = (index / slotsPerPage) | 0;
    for (const pages of this.threads) pages[page] ??= new SharedArrayBuffer(pageBytes);
    return index;
  }

  private clear(index: number): void {
    for (const cells of this.cellsOf(index)) cells.fill(0);
  }

  private *cellsOf(index: number): Generator<Float64Array> {
    const page = (index / slotsPerPage) | 0;
    const offset = (index % slotsPerPage) * cell.perSlot * Float64Array.BYTES_PER_ELEMENT;
    for (const pages of this.threads) {
      const buffer = pages[page];
      if (buffer !== undefined) yield new Float64Array(buffer, offset, cell.perSlot);
    }
  }

  private sum(index: number): Float64Array {
    const total = new Float64Array(cell.perSlot);
    for (const cells of this.cellsOf(index))
      for (let i = 0; i < total.length; i++) total[i] = at(total, i) + at(cells, i);
    return total;
  }

  private collectEvents(of: keyof typeof eventMetrics, out: string[]): void {
    const { name } = eventMetrics[of];
    familyHead(out, eventMetrics[of], 'counter');
    for (const { family, index, labelValue } of this.slots.values()) {
      if (!('events' in family) || (family.of ?? 'filter') !== of) continue;
      const cells = this.sum(index);
      for (const [at, event] of family.events.entries()) {
        const value = cells[at] ?? 0;
        if (value > 0 && event !== undefined)
          out.push(`${name}{${labelValue},event="${event}"} ${numberText(value)}\n`);
      }
    }
  }

  private collectCounters(family: SeriesFamily, out: string[]): void {
    const { counters = [], failures = [] } = family;
    const slots = [...this.slots.values()].filter((slot) => slot.family === family);
    const sums = slots.map(({ index, labelValue }) => ({ cells: this.sum(index), labelValue }));
    for (const [index, counter] of counters.entries()) {
      if (counter.name !== counters[index - 1]?.name) familyHead(out, counter, 'counter');
      const more = counter.labels === undefined ? '' : `,${counter.labels}`;
      for (const { cells, labelValue } of sums) {
        const value = at(cells, cell.failure + failures.length + index);
        if (value > 0)
          out.push(`${counter.name}{${family.label}="${escapeLabel(labelValue)}"${more}} ${numberText(value)}\n`);
      }
    }
  }

  /** Names without a single request are left out: a table of 10,000 idle routes is a short page. */
  private collectFamily(family: SeriesFamily, out: string[]): void {
    const requests: string[] = [];
    const durations: string[] = [];
    const received: string[] = [];
    const sent: string[] = [];
    const failed: string[] = [];
    const { prefix, failures = [] } = family;
    for (const slot of this.slots.values()) {
      if (slot.family !== family) continue;
      const cells = this.sum(slot.index);
      const label = `${family.label}="${escapeLabel(slot.labelValue)}"`;
      const total = bucketLines(cells, `${prefix}_request_duration_seconds`, label, durations);
      if (total === 0) continue;
      codeLines(cells, `${prefix}_requests_total`, label, requests);
      failureLines(cells, { name: `${prefix}_failures_total`, label, reasons: failures }, failed);
      received.push(`${prefix}_received_bytes_total{${label}} ${numberText(at(cells, cell.bytesIn))}\n`);
      sent.push(`${prefix}_sent_bytes_total{${label}} ${numberText(at(cells, cell.bytesOut))}\n`);
    }
    const { what } = family;
    familyHead(
      out,
      { name: `${prefix}_requests_total`, help: `Requests ${what}, by class of status code.` },
      'counter',
    );
    addAll(out, requests);
    const duration = { name: `${prefix}_request_duration_seconds`, help: `Duration of requests ${what}.` };
    familyHead(out, duration, 'histogram');
    addAll(out, durations);
    if (failures.length > 0) {
      familyHead(out, { name: `${prefix}_failures_total`, help: `Failed requests ${what}, by reason.` }, 'counter');
      addAll(out, failed);
    }
    if (!family.bytes) return;
    familyHead(out, { name: `${prefix}_received_bytes_total`, help: `Bytes received in requests ${what}.` }, 'counter');
    addAll(out, received);
    familyHead(out, { name: `${prefix}_sent_bytes_total`, help: `Bytes sent for requests ${what}.` }, 'counter');
    addAll(out, sent);
  }
}

function codeLines(cells: Float64Array, name: string, label: string, out: string[]): void {
  for (let codeClass = 0; codeClass <= 5; codeClass++) {
    const value = at(cells, cell.code + codeClass);
    if (value === 0) continue;
    out.push(`${name}{${label},code_class="${codeClass === 0 ? 'none' : `${codeClass}xx`}"} ${numberText(value)}\n`);
  }
}

function failureLines(
  cells: Float64Array,
  { name, label, reasons }: { readonly name: string; readonly label: string; readonly reasons: readonly string[] },
  out: string[],
): void {
  for (const [index, reason] of reasons.entries()) {
    const value = at(cells, cell.failure + index);
    if (value > 0) out.push(`${name}{${label},reason="${reason}"} ${numberText(value)}\n`);
  }
}

/** Adds the lines of one histogram, as one text, when it is not empty, and returns its count. */
function bucketLines(cells: Float64Array, name: string, label: string, out: string[]): number {
  let total = 0;
  let lines = '';
  const beginning = `${name}_bucket{${label},le="`;
  for (let i = 0; i <= durationBuckets.length; i++) {
    total += at(cells, cell.bucket + i);
    lines += `${beginning}${durationBuckets[i] ?? '+Inf'}"} ${total}\n`;
  }
  if (total === 0) return 0;
  const sum = numberText(at(cells, cell.durationSum));
  out.push(`${lines}${name}_sum{${label}} ${sum}\n${name}_count{${label}} ${total}\n`);
  return total;
}

function at(cells: Float64Array, index: number): number {
  return cells[index] as number;
}
