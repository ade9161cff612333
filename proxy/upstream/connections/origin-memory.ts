// Counts the memory of origin connections towards the thread's budget: unsent request data, unread responses and
// partial heads. Pools register and unregister their connections. The connections' shared timer computes the sum, so it
// costs nothing per request.

import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { type Swept, unwatchClock, watchClock } from '#proxy/protocols/http/clock.ts';

export interface MemoryHolder {
  /** Bytes buffered for the connection. */
  readonly buffered: number;
}

const holders = new Set<MemoryHolder>();

const adder: Swept = {
  sweep() {
    let bytes = 0;
    for (const holder of holders) bytes += holder.buffered;
    memoryBudget.origins = bytes;
  },
};

/** The number of the thread's connections to upstream servers. */
export function originSockets(): number {
  return holders.size;
}

export function watchMemory(holder: MemoryHolder): void {
  if (holders.size === 0) watchClock(adder);
  holders.add(holder);
}

export function unwatchMemory(holder: MemoryHolder): void {
  if (!holders.delete(holder) || holders.size > 0) return;
  unwatchClock(adder);
  memoryBudget.origins = 0;
}
