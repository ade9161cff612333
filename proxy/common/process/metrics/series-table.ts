// The main thread's side of the request counters: assigns slots to names and sums them over all threads. Each
// family has a label for the name and at most one more from a closed set, so the number of series grows only with the
// number of names. Names beyond the cap are counted in the sink slot, and a metric reports how many there are.

import { type Exemplar, ExemplarTable } from './exemplars.ts';
import type { Format } from './exposition.ts';
import { eventsText, familyText, requestsOf, type EventFamily, type Row, type SeriesFamily } from './series-text.ts';
import { cell, errorSlot, firstPageBytes, firstSlot, pageBytes, slotsPerPage, threadSlot } from './series.ts';

/** A family whose owner decides what the cells mean, and renders them from `rows()`. */
export interface CustomFamily {
  readonly custom: string;
  /**
   * For a family whose names are created by requests: which of two further quotas of `cap` slots it uses. So it never
   * displaces units, or the names of the other quota.
   */
  readonly quota?: 'backends' | 'responses';
  /** The family's names count against the cap, but are never refused. The family's owner must bound their number. */
  readonly mayExceedCap?: true;
}

export type Family = SeriesFamily | EventFamily | CustomFamily;

class Slot implements Row {
  readonly name: string;
  family: Family;
  labelValue: string;
  readonly index: number;
  /** When it was removed, null while it is in use. */
  removedAt: number | null = null;
  /** null once the slot is free. A scrape may still hold the slot, and must not show the counts of its next name. */
  memory: SlotMemory | null;

  constructor(of: Pick<Slot, 'name' | 'family' | 'labelValue' | 'index'>, memory: SlotMemory) {
    this.name = of.name;
    this.family = of.family;
    this.labelValue = of.labelValue;
    this.index = of.index;
    this.memory = memory;
  }

  value(index: number): number {
    return this.memory?.sum(this.index, index) ?? 0;
  }

  exemplar(bucket: number): Exemplar | null {
    return this.memory?.newestExemplar(this.index, bucket) ?? null;
  }
}

export interface SeriesTableOptions {
  readonly families: readonly SeriesFamily[];
  readonly cap: number;
  /** See `compact` of SeriesFamily. */
  readonly isCompact?: boolean | undefined;
  /** A separate maximum for the slots of filters, which do not count against `cap`. Default: 10,000. */
  readonly eventCap?: number;
  /** How long a removed name is still shown. */
  readonly keepMs: number;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

const defaultEventCap = 10_000;

/** The number of slots that one kind of names may take, and the names that were refused a slot. */
interface Quota {
  readonly cap: number;
  used: number;
  readonly refused: Set<string>;
}

export class SeriesTable {
  private readonly options: SeriesTableOptions;
  private readonly slots = new Map<string, Slot>();
  private readonly removed = new Set<Slot>();
  private readonly quotas: Readonly<Record<'units' | 'filters' | 'backends' | 'responses', Quota>>;
  private readonly free: number[] = [];
  private next = firstSlot;
  private readonly memory: SlotMemory;

  constructor(threads: number, options: SeriesTableOptions) {
    this.options = options;
    this.memory = new SlotMemory(threads);
    const { cap, eventCap = defaultEventCap } = options;
    this.quotas = { units: quotaOf(cap), filters: quotaOf(eventCap), backends: quotaOf(cap), responses: quotaOf(cap) };
  }

  get threadCount(): number {
    return this.memory.pages.length;
  }

  /** A thread's pages, in order. A restarted thread gets the same pages, so that counters never decrease. */
  pages(thread: number): readonly SharedArrayBuffer[] {
    return this.memory.pages[thread] ?? [];
  }

  /** Returns each thread's page that contains the slot. */
  pagesOfSlot(slot: number): SharedArrayBuffer[] {
    return this.memory.pages.flatMap((pages) => pages[(slot / slotsPerPage) | 0] ?? []);
  }

  /** Returns the name's slot, or null at the cap. A name that returns before expiry keeps its counts. */
  assign(name: string, family: Family, labelValue: string): number | null {
    const known = this.slots.get(name);
    if (known !== undefined) {
      known.removedAt = null;
      known.labelValue = labelValue;
      this.removed.delete(known);
      return known.index;
    }
    const quota = this.quotaFor(family);
    if (quota.used >= quota.cap && !('mayExceedCap' in family)) {
      quota.refused.add(name);
      return null;
    }
    quota.refused.delete(name);
    quota.used++;
    const index = this.free.pop() ?? this.next++;
    this.memory.prepare(index);
    this.slots.set(name, new Slot({ name, family, labelValue, index }, this.memory));
    return index;
  }

  private quotaFor(family: Family): Quota {
    if ('events' in family) return this.quotas.filters;
    return this.quotas[('quota' in family && family.quota) || 'units'];
  }

  nameEvent(name: string, event: number, text: string): void {
    const slot = this.slots.get(name);
    if (slot === undefined || !('events' in slot.family) || slot.family.events[event] === text) return;
    const events = slot.family.events.slice();
    // A filter that was deleted and added again may give the event another cell. Two series must not have one name.
    if (events.includes(text)) events[events.indexOf(text)] = undefined;
    events[event] = text;
    slot.family = { events };
  }

  remove(name: string): void {
    this.quotas.units.refused.delete(name);
    this.quotas.filters.refused.delete(name);
    const slot = this.slots.get(name);
    if (slot === undefined) return;
    slot.removedAt = this.options.now();
    this.removed.add(slot);
  }

  /** Frees and returns names removed long enough ago. Threads must be notified before a slot is reused. */
  expire(): string[] {
    const before = this.options.now() - this.options.keepMs;
    const names: string[] = [];
    // Slots are in order of removal, so stop at the first that has not expired.
    for (const slot of this.removed) {
      if (slot.removedAt === null || slot.removedAt > before) break;
      this.release(slot.name);
      names.push(slot.name);
    }
    return names;
  }

  /** Frees the name's slot at once. Threads must be notified before the slot is reused. */
  release(name: string): void {
    this.quotas.backends.refused.delete(name);
    this.quotas.responses.refused.delete(name);
    const slot = this.slots.get(name);
    if (slot === undefined) return;
    this.removed.delete(slot);
    this.slots.delete(name);
    this.quotaFor(slot.family).used--;
    slot.memory = null;
    this.free.push(slot.index);
  }

  get refused(): number {
    const { units, backends, responses } = this.quotas;
    return units.refused.size + backends.refused.size + responses.refused.size;
  }

  /** Number of filters that are not counted because the cap was reached. */
  get filtersRefused(): number {
    return this.quotas.filters.refused.size;
  }

  get size(): number {
    return this.quotas.units.used;
  }

  get backendSize(): number {
    return this.quotas.backends.used;
  }

  /** All slot assignments, for a starting thread. */
  assignments(): Record<string, number> {
    return Object.fromEntries([...this.slots.values()].map((slot) => [slot.name, slot.index]));
  }

  /** Sum of one of the threads' own counters. */
  threadTotal(index: number): number {
    return this.memory.sum(threadSlot, index);
  }

  /** Requests counted for each name of a family, by label. */
  requests(family: SeriesFamily): ReadonlyMap<string, number> {
    return new Map(this.rows(family).map((row) => [row.labelValue, requestsOf(row)]));
  }

  row(name: string): Row | undefined {
    return this.slots.get(name);
  }

  rows(family: Family): Row[] {
    return [...this.slots.values()].filter((slot) => slot.family === family);
  }

  /** Requests that ended with the given error, across all threads. */
  errorTotal(index: number): number {
    return this.memory.sum(errorSlot, index);
  }

  /** Reads one of a thread's own cells, even after the thread has ended. */
  threadValue(thread: number, index: number): number {
    const page = this.pages(thread)[0];
    return page === undefined ? 0 : (new Float64Array(page)[threadSlot * cell.perSlot + index] ?? 0);
  }

  readonly collect = (format: Format): Iterable<string> => this.text(format);

  private *text(format: Format): Generator<string> {
    const { families, isCompact } = this.options;
    for (const family of families) yield* familyText(family, this.rows(family), format, isCompact);
    if (this.quotas.filters.used === 0) return;
    const slots = [...this.slots.values()];
    yield* eventsText('filter', slots, format);
    yield* eventsText('gauge', slots, format);
    yield* eventsText('upstream', slots, format);
  }
}

function quotaOf(cap: number): Quota {
  return { cap, used: 0, refused: new Set() };
}

// The shared memory behind the request counters, as the main thread sees it: the pages and exemplars of every thread.
class SlotMemory {
  /** [thread][page] */
  readonly pages: readonly SharedArrayBuffer[][];
  /** [page][thread] */
  private readonly cells: (readonly Float64Array[])[];
  private readonly exemplars: readonly ExemplarTable[];

  constructor(threads: number) {
    const first = Array.from({ length: threads }, () => new SharedArrayBuffer(firstPageBytes));
    this.pages = first.map((page) => [page]);
    this.cells = [first.map((page) => new Float64Array(page))];
    this.exemplars = first.map((page) => new ExemplarTable(page, pageBytes));
  }

  /** Makes a slot ready for a new name. */
  prepare(slot: number): void {
    const page = (slot / slotsPerPage) | 0;
    const base = (slot % slotsPerPage) * cell.perSlot;
    this.cells[page] ??= this.pages.map((pages) => new Float64Array((pages[page] = new SharedArrayBuffer(pageBytes))));
    for (const cells of this.cells[page]) cells.fill(0, base, base + cell.perSlot);
    for (const table of this.exemplars) table.forget(slot);
  }

  /** One cell of a slot, over all threads. */
  sum(slot: number, index: number): number {
    const at = (slot % slotsPerPage) * cell.perSlot + index;
    let total = 0;
    for (const cells of this.cells[(slot / slotsPerPage) | 0] ?? []) total += cells[at] as number;
    return total;
  }

  newestExemplar(slot: number, bucket: number): Exemplar | null {
    let newest: Exemplar | null = null;
    for (const table of this.exemplars) {
      const exemplar = table.read(slot, bucket);
      if (exemplar !== null && (newest === null || exemplar.time > newest.time)) newest = exemplar;
    }
    return newest;
  }
}
