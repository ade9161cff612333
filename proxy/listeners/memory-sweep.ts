// The periodic check of a listener's connections: their deadlines, their memory, and what to close when it runs short.

import { contain, containBug } from '#proxy/common/process/contain.ts';
import { endGreediest } from '#proxy/protocols/exchange/client-memory.ts';
import { memoryBudget, overBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import type { ServedConnection } from '#proxy/protocols/http/server-context.ts';
import type { ListenerOptions } from './listener-options.ts';

/** Write timeout while the thread is over its memory budget. */
const hurriedWriteMs = 5_000;
/** A connection lasts for at least this share of `connectionLifetime`. */
const minLifetimeShare = 0.9;

export class MemorySweep {
  private readonly open: ReadonlySet<ServedConnection>;
  private readonly options: ListenerOptions;
  /** Memory of connections that do not have their own account yet, in bytes. */
  private kept = 0;
  /** The share of `connectionLifetime` that a connection gets. It is drawn once `minLifetimeShare` has passed. */
  private readonly lifetimeShares = new WeakMap<ServedConnection, number>();

  constructor(open: ReadonlySet<ServedConnection>, options: ListenerOptions) {
    this.open = open;
    this.options = options;
  }

  run(now: number, { connectionLifetime, writeTimeout }: ConnectionLimits): void {
    let bytes = 0;
    let anyOver = false;
    const pressed = overBudget();
    // Comparing write deadlines with this later time shortens the write timeout.
    const hurried = now + Math.max(0, writeTimeout - hurriedWriteMs);
    for (const connection of this.open) {
      const { memory } = connection;
      const hurries = pressed || isOver(connection);
      if (sweepOne(connection, now, hurries ? hurried : now) && hurries) this.options.onReaderDropped?.();
      if (connectionLifetime !== 0 && this.isTooOld(connection, now, connectionLifetime)) connection.close();
      if (memory === null) bytes += connection.buffered;
      else memory.found(connection.buffered);
      if (memory?.over === true) anyOver = true;
    }
    this.keep(bytes);
    if (anyOver) this.dropHeads(isOver);
    if (overBudget()) this.dropHeads(overBudget);
    if (overBudget()) for (let left = endGreediest(now); left > 0; left--) this.options.onGreedyEnded?.();
  }

  keep(bytes: number): void {
    memoryBudget.connections += bytes - this.kept;
    this.kept = bytes;
  }

  /**
   * Each connection gets a random share of `lifetime`. Otherwise clients that connected together, as after a rollout,
   * would always reconnect together.
   */
  private isTooOld(connection: ServedConnection, now: number, lifetime: number): boolean {
    const share = (now - connection.madeAt) / lifetime;
    if (share <= minLifetimeShare) return false;
    return (
      share > this.lifetimeShares.getOrInsertComputed(connection, () => 1 - Math.random() * (1 - minLifetimeShare))
    );
  }

  /** To free memory, slow request heads are closed before any request is refused, starting with the oldest connections. */
  private dropHeads(due: (connection: ServedConnection) => boolean): void {
    for (const connection of this.open) {
      if (!due(connection)) continue;
      const freed = connection.dropHead();
      if (freed === 0) continue;
      connection.memory?.add(-freed);
      this.options.onHeadDropped?.();
    }
  }
}

/** A bug in one connection must not keep the deadlines of the later ones from expiring. */
function sweepOne(connection: ServedConnection, now: number, hurried: number): boolean {
  try {
    return connection.sweep(now, hurried);
  } catch (error) {
    containBug({ work: 'connection' }, error);
    contain({ work: 'connection' }, () => connection.destroy());
    return false;
  }
}

function isOver({ memory }: ServedConnection): boolean {
  return memory !== null && memory.over;
}
