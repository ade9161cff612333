// Applies one change at a time. Changes that arrive meanwhile are merged, so the queue holds at most one change, with
// one entry per unit. Every caller that contributed to a merged change gets its verdict.

import type { UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';

export interface QueuedChange extends Omit<UnitChange, 'version'> {
  /** null = the version stays unchanged. */
  readonly version: string | null;
  /** The names of rejected units to offer again. None of them is among `upserts` or `removes`. */
  readonly retries: readonly string[];
}

interface Waiting<R> {
  /** null = the table's version at the time the change is applied. */
  version: string | null;
  readonly upserts: Map<string, WireUnit>;
  readonly removes: Set<string>;
  readonly retries: Set<string>;
  readonly result: Promise<R>;
  readonly resolve: (result: R) => void;
  readonly reject: (error: unknown) => void;
}

export class ChangeQueue<R> {
  private readonly applyOne: (change: QueuedChange) => Promise<R>;
  private waiting: Waiting<R> | null = null;
  private running = false;

  constructor(applyOne: (change: QueuedChange) => Promise<R>) {
    this.applyOne = applyOne;
  }

  push(change: UnitChange): Promise<R> {
    const waiting = (this.waiting ??= emptyChange<R>());
    waiting.version = change.version;
    for (const name of change.removes) {
      waiting.upserts.delete(name);
      waiting.removes.add(name);
    }
    for (const unit of change.upserts) {
      waiting.removes.delete(unit.name);
      waiting.upserts.set(unit.name, unit);
    }
    return this.kick(waiting);
  }

  /** Offers rejected units again. Only their names are queued, because the change in progress may replace or remove them. */
  again(names: readonly string[]): Promise<R> {
    const waiting = (this.waiting ??= emptyChange<R>());
    for (const name of names) waiting.retries.add(name);
    return this.kick(waiting);
  }

  private kick(waiting: Waiting<R>): Promise<R> {
    if (!this.running) void this.run();
    return waiting.result;
  }

  private async run(): Promise<void> {
    this.running = true;
    for (let next = this.take(); next !== null; next = this.take()) {
      const { version, upserts, removes } = next;
      const retries = [...next.retries].filter((name) => !upserts.has(name) && !removes.has(name));
      try {
        next.resolve(await this.applyOne({ version, upserts: [...upserts.values()], removes: [...removes], retries }));
      } catch (error) {
        next.reject(error);
      }
    }
    this.running = false;
  }

  private take(): Waiting<R> | null {
    const next = this.waiting;
    this.waiting = null;
    return next;
  }
}

function emptyChange<R>(): Waiting<R> {
  const { promise, resolve, reject } = Promise.withResolvers<R>();
  return {
    version: null,
    upserts: new Map(),
    removes: new Set(),
    retries: new Set(),
    result: promise,
    resolve,
    reject,
  };
}
