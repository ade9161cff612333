// The shared memory that the main thread provides to all data threads: the counter arena, pages of request counters,
// the stats of each listener (proxy/listeners/stats.ts), and the connection counts per client and in total.

import { randomInt } from 'node:crypto';
import { createAddressTable, forgetAddresses } from '#proxy/listeners/address-slots.ts';
import { createClientCounters, forgetClients } from '#proxy/listeners/client-slots.ts';
import { statIndex, statsOf, sumOf, wordsFor } from '#proxy/listeners/stats.ts';
import {
  FleetCounterTable,
  fleetCounterTableKey,
  fleetCounterTableWords,
} from '#proxy/limits/rate/fleet-counter-table.ts';
import { BudgetTable } from '#proxy/limits/usage/budget-table.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import type { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { clientTableKey, clientTableWords } from '#proxy/limits/rate/client-table.ts';
import { RefreshTable, refreshTableKey, refreshTableWords } from '#proxy/filters/oidc-adaptor/refresh-table.ts';
import { createArena, SharedArena } from './shared-arena.ts';
import type { SharedBlock } from './thread-messages.ts';

export const seriesKey = 'series/';
export const connectionsKey = 'connections/';

export class SharedMemory {
  readonly arena = createArena();
  /** The main thread's access to the arena. The data threads report a full arena. */
  readonly main = new SharedArena(this.arena);
  /** The tables that all limits share are opened here without a lease, so they always fit and outlive every filter. */
  readonly clientLimiters = this.main.counters(clientTableKey, clientTableWords).words;
  readonly fleetCounters = new FleetCounterTable(
    this.main.counters(fleetCounterTableKey, fleetCounterTableWords).words,
  );
  readonly budgets = new Map(
    (['tokens', 'usage'] as const).map((topic) => [topic, new BudgetTable(topic, this.main.counters, processNow)]),
  );
  /** Also without a lease, because the refresh of a login session may end after its filter was disposed. */
  readonly refreshes = new RefreshTable(this.main.counters(refreshTableKey, refreshTableWords).words);
  /** Connections of each client. */
  readonly addresses: SharedArrayBuffer;
  readonly clients: SharedArrayBuffer;
  readonly series: SeriesTable;
  readonly threads: number;
  private readonly connections = new Map<string, SharedArrayBuffer>();
  /** The number of pages already sent to each thread. */
  private readonly sentPages: number[] = [];

  constructor(series: SeriesTable, threads: number) {
    this.fleetCounters.initialize(Date.now() - processNow(), randomInt(2 ** 32));
    this.series = series;
    this.threads = threads;
    this.addresses = createAddressTable(threads);
    this.clients = createClientCounters(threads);
  }

  /** A listener's connection counter. A re-added listener reuses it, because its old connections may still be open. */
  addListener(name: string): SharedBlock {
    const buffer = this.connections.getOrInsertComputed(
      name,
      () => new SharedArrayBuffer(wordsFor(this.threads) * Int32Array.BYTES_PER_ELEMENT),
    );
    return { key: connectionsKey + name, buffer };
  }

  remove(name: string): void {
    this.connections.delete(name);
  }

  /** Called when a thread has died, which also closes its connections. */
  forgetThread(thread: number): void {
    for (const table of this.budgets.values()) table.dropReservations();
    forgetAddresses(this.addresses, thread);
    forgetClients(this.clients, thread);
    for (const buffer of this.connections.values()) {
      const counts = new Int32Array(buffer);
      Atomics.sub(counts, 0, Atomics.exchange(counts, 1 + thread, 0));
      const stats = statsOf(counts, thread);
      stats[statIndex.waiting] = 0;
      stats[statIndex.inFlight] = 0;
    }
  }

  *openConnections(): Generator<[listener: string, count: number]> {
    for (const [name, buffer] of this.connections) yield [name, Atomics.load(new Int32Array(buffer), 0)];
  }

  /** One field of `statIndex` for each listener, summed over all threads. */
  *stats(index: number): Generator<[listener: string, value: number]> {
    for (const [name, buffer] of this.connections) yield [name, sumOf(new Int32Array(buffer), index)];
  }

  /** Counter pages not yet sent to the thread. */
  newPages(thread: number): SharedBlock[] {
    const pages = this.series.pages(thread);
    const from = this.sentPages[thread] ?? 0;
    this.sentPages[thread] = pages.length;
    return pages.slice(from).map((buffer, index) => ({ key: `${seriesKey}${from + index}`, buffer }));
  }

  blocks(thread: number): SharedBlock[] {
    this.sentPages[thread] = 0;
    return [...this.newPages(thread), ...[...this.connections.keys()].map((name) => this.addListener(name))];
  }
}

export function blockOf(shared: readonly SharedBlock[], key: string): SharedArrayBuffer | null {
  return shared.find((block) => block.key === key)?.buffer ?? null;
}
