// Closes the connections of a listener that have been idle longest, while connections, descriptors or memory are short.
// It runs with the listener's sweep. The limits belong to all threads, so each closes a part of the excess that matches
// its part of the connections. If that does not keep the port below its limit, the pools are told (pressure.ts).

import { contain } from '#proxy/common/process/contain.ts';
import { excessOf, pressure, shortageOf } from '#proxy/protocols/exchange/pressure.ts';
import type { ServedConnection } from '#proxy/protocols/http/server-context.ts';
import type { ListenerOptions } from '../listener-options.ts';
import { statIndex, sumOf, threadsOf } from '../stats.ts';

/** A connection must be idle for this long. Before that, its client is likely to be sending the next request. */
const leastIdleMs = 1000;
/** Memory may stay short for a long time, during which keep-alive should still work for active clients. */
const leastIdleForMemoryMs = 5000;
/** While memory is short, one sweep closes only this share of the connections, because their memory is freed later. */
const shareForMemory = 0.05;

export class IdleCloser {
  private readonly open: ReadonlySet<ServedConnection>;
  private readonly options: ListenerOptions;
  private readonly stats: Int32Array;
  private wasShort = false;

  constructor(open: ReadonlySet<ServedConnection>, options: ListenerOptions, stats: Int32Array) {
    this.open = open;
    this.options = options;
    this.stats = stats;
  }

  /** `max` is the connection limit of the port with the number `port`. */
  sweep(now: number, port: number, max: number): void {
    const { connections, clients } = this.options;
    const used = Atomics.load(connections, 0);
    const shortage = shortageOf('connections', used, max, Math.max(1, threadsOf(connections)));
    // A listener on another address may have the same port number, and its shortage must stay.
    if (shortage !== null) pressure.ports.set(port, shortage);
    else if (this.wasShort) pressure.ports.delete(port);
    this.wasShort = shortage !== null;
    const waiting = Math.max(this.stats[statIndex.waiting] as number, sumOf(connections, statIndex.waiting));
    const share = Math.max(
      excessOf(used + waiting, max) / Math.max(1, used),
      pressure.excessDescriptors / Math.max(1, clients?.open ?? used),
    );
    if (share > 0) this.closeSoon(share, now, leastIdleMs);
    else if (pressure.memory !== null) {
      this.closeSoon(shareForMemory, now, pressure.memory.isCritical ? leastIdleMs : leastIdleForMemoryMs);
    }
  }

  /**
   * Closes up to `share` of the connections, if they have been idle for `idleMs`. It first lets the event loop read,
   * because after a pause of the thread a connection with an unread request looks idle.
   */
  private closeSoon(share: number, now: number, idleMs: number): void {
    const count = Math.ceil(share * this.open.size);
    const close = (): void => {
      const idle = [...this.open].filter((connection) => idleSinceOf(connection) <= now - idleMs);
      for (const connection of idle.sort((a, b) => idleSinceOf(a) - idleSinceOf(b)).slice(0, count)) {
        this.stats[statIndex.closedIdle] = (this.stats[statIndex.closedIdle] as number) + 1;
        if (connection.closeIdle === undefined) connection.close();
        else connection.closeIdle();
      }
    };
    if (count > 0) setImmediate(() => contain({ work: 'feature', feature: 'closing idle connections' }, close));
  }
}

function idleSinceOf({ idleSince }: ServedConnection): number {
  return idleSince ?? Number.POSITIVE_INFINITY;
}
