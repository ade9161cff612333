// Counts events that a module declares, and that the filter's kind therefore does not list. A filter has 40 cells for
// its counters. The threads agree on each event's cell through shared memory, and the cell is stable across versions of
// the filter.

import { fnv1 } from '#proxy/common/primitives/fnv.ts';
import type { Counters } from '#proxy/common/process/counter-lease.ts';

export const maxEvents = 40;

/** Returns null if other events have taken all cells from `first` on. `shared`: see FilterScope. */
export function cellOf(event: string, shared: (key: string, slots: number) => Counters, first = 0): number | null {
  const taken = shared('events', maxEvents).words;
  const mark = fnv1(event) | 0;
  for (let cell = first; cell < maxEvents; cell++) {
    const found = Atomics.compareExchange(taken, cell, 0, mark);
    if (found === 0 || found === mark) return cell;
  }
  return null;
}
