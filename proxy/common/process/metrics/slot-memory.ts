// The shared memory behind the request counters, as the main thread sees it: the pages and exemplars of every thread.

import { ExemplarTable, type Exemplar } from './exemplars.ts';
import { cell, firstPageBytes, pageBytes, slotsPerPage } from './series.ts';

export class SlotMemory {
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
