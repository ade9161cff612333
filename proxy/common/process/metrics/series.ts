// Request counters in shared memory. A slot holds the counters of one listener, route, pipeline or upstream. The main
// thread assigns slots and sums over threads; a data thread only adds. Each thread has its own pages, so no two threads
// write the same word and no atomics are needed. The main thread may read a sum that is a few requests old.
//
// Slot 0 is the sink: names that got no slot because the cap was reached are counted there and shown nowhere else. Slot
// 1 holds the thread's own counters, and slot 2 the number of requests per error.

import { durationBuckets, maxBuckets } from './duration-buckets.ts';
import { exemplarBytes, ExemplarTable, type Exemplar } from './exemplars.ts';

export const slotsPerPage = 256;
const sinkSlot = 0;
/**
 * Marks a handle whose name is waiting for a slot from the main thread. Until then, the handle counts in private cells.
 */
const awaitedSlot = -1;
export const threadSlot = 1;
export const errorSlot = 2;
export const firstSlot = 3;

/** Cells of a slot. Codes: 0 = no response, 1 to 5 = 1xx to 5xx. From `failure` on, one per failure reason. */
export const cell = {
  code: 0,
  bytesIn: 6,
  bytesOut: 7,
  durationSum: 8,
  bucket: 9,
  failure: 21,
  perSlot: 40,
} as const;

/**
 * Cells of slot 1. Not all are counters. For example, `building` is 1 + the index, in its change, of the unit being built or
 * installed, and `idleConnections` is the number of idle origin connections.
 */
export const threadCell = {
  logLines: 0,
  logLinesDropped: 1,
  building: 2,
  stalledAnswers: 3,
  shedRequests: 4,
  shedHeads: 5,
  shedReaders: 6,
  overRequests: 7,
  tunnelsIdle: 8,
  tunnelsRouteless: 9,
  tunnelsShutdown: 10,
  shedOfAddress: 11,
  shedGreedy: 12,
  idleConnections: 13,
  retiredPipelines: 14,
  cachedNames: 15,
  // 16 to 29 count TLS (runtime/worker/tls-cells.ts).
  spans: 30,
  spansDropped: 31,
  logLinesSampledOut: 32,
  logRotations: 33,
  logRecords: 34,
  logRecordsDropped: 35,
  statsBytes: 36,
  statsDropped: 37,
} as const;

/** Why the gateway ended a tunnel. */
export const tunnelCells = {
  idle: threadCell.tunnelsIdle,
  route: threadCell.tunnelsRouteless,
  shutdown: threadCell.tunnelsShutdown,
} as const;

export const pageBytes = slotsPerPage * cell.perSlot * Float64Array.BYTES_PER_ELEMENT;
/** The exemplars of a thread follow the slots of its first page. They take no physical memory until there are traces. */
export const firstPageBytes = pageBytes + exemplarBytes(maxBuckets + 1);

/** Points to the counters of one name. Built units keep it; `cells` and `base` change when the slot is released. */
export interface SeriesHandle {
  cells: Float64Array;
  base: number;
}

interface SlotHandle extends SeriesHandle {
  slot: number;
}

/** The result of SeriesPages.claim(). */
export type ClaimedHandle = Readonly<SlotHandle>;

/** Whether the handle's name has lost its slot, and must be claimed again. */
export function isReleased({ slot }: ClaimedHandle): boolean {
  return slot === sinkSlot;
}

/** One request, or one call of an upstream. */
export interface Measured {
  /** 0 = no response. */
  readonly status: number;
  readonly durationMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

export function count(handle: SeriesHandle, measured: Measured): void {
  const { cells, base } = handle;
  const { status } = measured;
  const codeClass = status >= 100 && status < 600 ? (status / 100) | 0 : 0;
  const code = base + codeClass;
  cells[code] = (cells[code] as number) + 1;
  cells[base + cell.bytesIn] = (cells[base + cell.bytesIn] as number) + measured.bytesIn;
  cells[base + cell.bytesOut] = (cells[base + cell.bytesOut] as number) + measured.bytesOut;
  const seconds = measured.durationMs / 1000;
  cells[base + cell.durationSum] = (cells[base + cell.durationSum] as number) + seconds;
  const bucket = base + cell.bucket + bucketOf(seconds);
  cells[bucket] = (cells[bucket] as number) + 1;
}

export function addToCell({ cells, base }: SeriesHandle, index: number, amount = 1): void {
  cells[base + index] = (cells[base + index] as number) + amount;
}

/** For a filter with its own family. `add` takes an index into the family's failures and counters. */
export function meterOf(handle: SeriesHandle) {
  return {
    request: (status: number, durationMs: number): void =>
      count(handle, { status, durationMs, bytesIn: 0, bytesOut: 0 }),
    add(index: number, amount: number): void {
      const at = handle.base + cell.failure + index;
      handle.cells[at] = (handle.cells[at] as number) + amount;
    },
  };
}

function bucketOf(seconds: number): number {
  let index = 0;
  while (index < durationBuckets.length && seconds > (durationBuckets[index] as number)) index++;
  return index;
}

/** A data thread's side: handles by unit name, on pages that the main thread provides. */
export class SeriesPages {
  private readonly pages: Float64Array[] = [];
  private readonly handles = new Map<string, SlotHandle>();
  private readonly sink: SlotHandle;
  private readonly exemplars: ExemplarTable;
  readonly thread: SeriesHandle;
  readonly errors: SeriesHandle;

  /** `first` is page 0, which every thread gets at its start. */
  constructor(first: SharedArrayBuffer) {
    const cells = new Float64Array(first);
    this.exemplars = new ExemplarTable(first, pageBytes);
    this.pages.push(cells);
    this.sink = { cells, base: sinkSlot * cell.perSlot, slot: sinkSlot };
    this.thread = { cells, base: threadSlot * cell.perSlot };
    this.errors = { cells, base: errorSlot * cell.perSlot };
  }

  /** Pages come in order and are never taken back. */
  addPage(index: number, page: SharedArrayBuffer): void {
    this.pages[index] ??= new Float64Array(page);
  }

  /** All builds of a unit share the handle, so that a request that ends late is still counted. */
  handle(name: string): SeriesHandle {
    return this.handles.get(name) ?? this.sink;
  }

  /** Returns the handle for a name that is created by its first request. `wantSlot` is called if the name is new. */
  claim(name: string, wantSlot: (name: string) => void): ClaimedHandle {
    let handle = this.handles.get(name);
    if (handle === undefined) {
      handle = { cells: new Float64Array(cell.perSlot), base: 0, slot: awaitedSlot };
      this.handles.set(name, handle);
      wantSlot(name);
    }
    return handle;
  }

  /** Stores a traced request as the exemplar of its bucket in the name's histogram. */
  exemplar(name: string, exemplar: Exemplar): void {
    const handle = this.handles.get(name);
    if (handle !== undefined) this.exemplars.write(handle.slot, bucketOf(exemplar.seconds), exemplar);
  }

  has(name: string): boolean {
    return this.handles.has(name);
  }

  assign(name: string, slot: number): void {
    const cells = this.pages[(slot / slotsPerPage) | 0];
    if (cells === undefined) return;
    const base = (slot % slotsPerPage) * cell.perSlot;
    const known = this.handles.get(name);
    if (known === undefined) {
      this.handles.set(name, { cells, base, slot });
    } else {
      if (known.slot === awaitedSlot) known.cells.forEach((value, index) => addToCell({ cells, base }, index, value));
      known.cells = cells;
      known.base = base;
      known.slot = slot;
    }
  }

  /** Frees the slot for reuse. Remaining holders of the handle count into the sink from now on. */
  release(name: string): void {
    const handle = this.handles.get(name);
    if (handle === undefined) return;
    handle.cells = this.sink.cells;
    handle.base = this.sink.base;
    handle.slot = sinkSlot;
    this.handles.delete(name);
  }
}
