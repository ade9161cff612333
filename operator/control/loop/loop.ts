// The operator's single loop: dirty → hold off → compile → publish → status. It is level-triggered: events only mark
// what is dirty, and everything dirty is compiled together.
//
//   quiet ──change──▶ compile at once ──change──▶ hold off: 20 ms of quiet, 200 ms at most ──▶ compile ──▶ quiet
//   EndpointSlice ──▶ compile that alone at once: live units have no hold-off
//
// One compile runs at a time, in slices. Changes that arrive meanwhile wait for the next compile, except that changed
// endpoints are published between the slices. Only the loss of a Service's last endpoint waits for related edits.
//
// Nothing is compiled before the initial sync completes, so that no proxy gets half a folder. This file only schedules
// the stages.

import { changedKey } from '#operator/compile/bugs.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { CompileChange } from '#operator/compile/compile.ts';
import type { WaitingEdits } from '#operator/compile/emptied-endpoints.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import type { ChangeObserver } from './change-observer.ts';
import { SlicedCompile, type Slices } from './sliced-compile.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { ObjectSource } from '#operator/control/sources/object-event.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import type { StatusChange } from '#operator/control/status/status.ts';
import type { ObjectChange, Store } from '#operator/control/store.ts';

export interface LoopParts {
  readonly source: ObjectSource;
  readonly store: Store;
  /** `waiting`: the live changes that have arrived during this compile. */
  readonly compile: (
    changes: readonly CompileChange[],
    waiting: readonly CompileChange[],
    edits: WaitingEdits,
  ) => CompileDelta;
  /** Changes of these kinds skip the hold-off. */
  readonly isLive: (kind: string) => boolean;
  /** Absent = each compile runs in one go. */
  readonly slices?: Slices;
  /** Returns the endpoints that these live changes alter, without the running compile. `compile` gets them again later. */
  readonly overtake?: (changes: readonly CompileChange[], edits: WaitingEdits) => CompileDelta;
  readonly publish: (delta: CompileDelta) => void;
  readonly status: (change: StatusChange) => void;
  readonly clock: Clock;
  readonly log: Log;
  readonly holdOff?: HoldOff;
  readonly observer?: ChangeObserver | undefined;
}

/** Milliseconds. */
export interface HoldOff {
  readonly quiet: number;
  readonly maxDelayMs: number;
}

const tracing = { work: 'feature', feature: 'traces of changes' } as const;
const productHoldOff: HoldOff = { quiet: 20, maxDelayMs: 200 };
/** In milliseconds. An endpoint needs several turns of the event loop to reach the proxies, and each waits for a slice. */
const sliceMs = { initial: 50, later: 10 } as const;

/** When the changes of a compile arrived, and when it began. */
interface Start {
  readonly received: number;
  readonly begun: number;
}

export interface Loop extends Disposable {
  /** Resolves once the initial compile is published. */
  readonly started: Promise<void>;
  /** The store's sequence up to which everything was compiled and published. */
  readonly sequence: number;
  /** Everything in the store is compiled. Already true while the result is published, which dated.ts relies on. */
  readonly quiet: boolean;
  /** Resolves when `sequence` has caught up with the store and status has received all acks. */
  settled(): Promise<void>;
  /** Queues the fleet's acks. Status receives them with other changes in the next turn of the loop. */
  acked(acks: AckState, units: readonly string[] | 'all'): void;
}

export function startLoop(parts: LoopParts): Loop {
  return new ReconcileLoop(parts);
}

class ReconcileLoop implements Loop {
  readonly started: Promise<void>;
  sequence = 0;
  private readonly parts: LoopParts;
  private readonly holdOff: HoldOff;
  /** The changes that are held off, by key. */
  private readonly pending = new Map<string, ObjectChange>();
  /** The hold-off of `pending` has ended. */
  private isDue = false;
  /** The live changes that wait for the running compile, by key. */
  private readonly live = new Map<string, ObjectChange>();
  private running: SlicedCompile | null = null;
  /** The changes of the running compile, apart from live ones. */
  private runningEdits: readonly ObjectChange[] = [];
  /** The running compile has paused at least once, and is not being published yet. */
  private isPaused = false;
  private cancel: (() => void) | null = null;
  private firstPending = 0;
  private lastChange = Number.NEGATIVE_INFINITY;
  private taken = 0;
  private acks: AckState | null = null;
  private ackedUnits: Set<string> | 'all' = new Set();
  /** The earliest time for the next status update from acks. */
  private acksResume = 0;
  private cancelAcks: (() => void) | null = null;
  private waiters: (() => void)[] = [];
  private ended = false;
  /** Null once the initial compile has finished. */
  private firstTurn: SlicedCompile | null = null;
  private readonly begun: number;
  private synced = 0;

  constructor(parts: LoopParts) {
    this.parts = parts;
    this.holdOff = parts.holdOff ?? productHoldOff;
    const { slices, store, clock } = parts;
    this.begun = clock.now();
    if (slices !== undefined) {
      const synced = (): boolean => store.synced;
      this.firstTurn = new SlicedCompile({ slices, clock, sliceMs: sliceMs.initial, synced, done: () => this.begin() });
    }
    const stop = parts.store.onChange(() => {
      try {
        this.changed();
      } catch (error) {
        // A watch would take the exception for a failure of the API server and carry on, without the lost changes.
        // Thrown from a timer, it ends the process with its stack, as it does after a hold-off.
        clock.timer(0, () => {
          throw error;
        });
      }
    });
    this.started = parts.source
      .start((events) => void parts.store.apply(events))
      .then(() => this.settled())
      .catch((error: unknown) => {
        stop();
        throw error;
      });
  }

  get quiet(): boolean {
    return this.parts.store.synced && !this.isPaused && this.pending.size + this.live.size === 0;
  }

  async settled(): Promise<void> {
    const { store } = this.parts;
    while (!this.ended && (!store.synced || this.sequence < store.sequence || this.cancelAcks !== null)) {
      await new Promise<void>((resolve) => this.waiters.push(resolve));
    }
  }

  acked(acks: AckState, units: readonly string[] | 'all'): void {
    if (this.ended) return;
    contain(tracing, () => this.parts.observer?.acked(acks));
    this.acks = acks;
    if (units === 'all') this.ackedUnits = 'all';
    else if (this.ackedUnits !== 'all') for (const unit of units) this.ackedUnits.add(unit);
    // A connecting fleet sends a burst of acks, so batch them into one status update.
    this.cancelAcks ??= this.parts.clock.timer(
      Math.max(this.holdOff.quiet, this.acksResume - this.parts.clock.now()),
      () => this.notifyAcks(),
    );
  }

  [Symbol.dispose](): void {
    this.ended = true;
    this.cancel?.();
    this.cancelAcks?.();
    this.firstTurn?.[Symbol.dispose]();
    this.running?.[Symbol.dispose]();
    this.wake();
  }

  private changed(): void {
    const { store } = this.parts;
    if (this.ended) return;
    if (store.synced && this.synced === 0) this.synced = this.parts.clock.now();
    if (this.firstTurn !== null) return this.gather(this.firstTurn);
    if (!store.synced) return;
    this.taken = store.sequence;
    const live: ObjectChange[] = [];
    let held = false;
    for (const change of store.takeChanges()) {
      const key = changedKey(change);
      const kind = key.slice(0, key.indexOf('/'));
      if (this.parts.isLive(kind)) {
        live.push(change);
        this.live.set(key, change);
      } else {
        held = true;
        this.pending.set(key, change);
      }
    }
    if (this.isPaused) this.overtake(live);
    this.next();
    if (held) this.hold();
  }

  private gather(turn: SlicedCompile): void {
    const { store } = this.parts;
    this.taken = store.sequence;
    const changes = store.takeChanges();
    for (const change of changes) this.pending.set(changedKey(change), change);
    turn.take(changes);
  }

  private begin(): void {
    const { clock, log } = this.parts;
    this.firstTurn = null;
    const objects = this.pending.size;
    const { taken } = this;
    const begun = clock.now();
    this.compile(drain(this.pending), { received: begun, begun });
    this.sequence = Math.max(this.sequence, taken);
    this.wake();
    const [listedMs, compiledMs] = [this.synced - this.begun, clock.now() - this.synced].map(Math.round);
    log.info({ objects, listedMs, compiledMs }, 'initial compile finished');
  }

  private hold(): void {
    const { clock } = this.parts;
    const now = clock.now();
    const quiet = now - this.lastChange >= this.holdOff.quiet;
    this.lastChange = now;
    if (this.isDue) return;
    if (this.cancel === null) this.firstPending = now;
    if (this.cancel === null && quiet) return this.flush();
    this.cancel?.();
    const until = Math.min(now + this.holdOff.quiet, this.firstPending + this.holdOff.maxDelayMs);
    this.cancel = clock.timer(Math.max(0, until - now), () => this.flush());
  }

  private flush(): void {
    this.cancel = null;
    this.isDue = true;
    this.next();
  }

  /**
   * Starts the next compile, unless one is running. Live changes go first, but not twice in a row while other changes
   * are due, so that neither can starve the other.
   */
  private next(isAfterLive = false): void {
    if (this.running !== null || this.ended) return;
    const begun = this.parts.clock.now();
    if (this.isDue && (isAfterLive || this.live.size === 0)) {
      this.isDue = false;
      this.runningEdits = drain(this.pending);
      this.start([...drain(this.live), ...this.runningEdits], { received: this.firstPending, begun }, false);
    } else if (this.live.size > 0 || (this.pending.size === 0 && this.sequence < this.taken)) {
      this.start(drain(this.live), { received: begun, begun }, true);
    }
  }

  private start(changes: readonly ObjectChange[], start: Start, isLive: boolean): void {
    const { slices = noSlices, clock } = this.parts;
    const reached = this.pending.size === 0 ? this.taken : this.sequence;
    this.running = new SlicedCompile({
      slices,
      clock,
      sliceMs: sliceMs.later,
      synced: () => true,
      paused: () => {
        if (this.isPaused) return;
        this.isPaused = true;
        // The compile turns out to be long, so its own endpoints do not wait for it either.
        this.overtake([...changes, ...this.live.values()]);
      },
      done: () => {
        this.isPaused = false;
        this.runningEdits = [];
        this.compile(changes, start);
        this.running = null;
        this.sequence = reached;
        this.wake();
        this.next(isLive);
      },
    });
    this.running.run(changes);
  }

  private waitingEdits(): ObjectChange[] {
    return [...this.runningEdits, ...this.pending.values()];
  }

  private overtake(changes: readonly ObjectChange[]): void {
    const begun = this.parts.clock.now();
    const delta = this.parts.overtake?.(changes, () => this.waitingEdits());
    if (delta !== undefined && delta.upserts.length > 0) this.publish(changes, { delta }, { received: begun, begun });
  }

  private compile(changes: readonly ObjectChange[], start: Start): void {
    const delta = this.parts.compile(changes, [...this.live.values()], () => this.waitingEdits());
    this.publish(changes, { objects: changes, delta }, start);
  }

  private publish(
    changes: readonly ObjectChange[],
    result: StatusChange & { delta: CompileDelta },
    start: Start,
  ): void {
    const { publish, status, clock, log } = this.parts;
    const { delta } = result;
    const compiled = clock.now();
    publish(delta);
    const published = clock.now();
    status(result);
    if (changes.length === 0) return;
    const times = { ...start, compiled, published, ended: clock.now() };
    contain(tracing, () => this.parts.observer?.turned({ objects: changes.map(changedKey), delta, times }));
    const fields = { objects: changes.length, units: delta.upserts.length, removed: delta.removes.length };
    log.debug({ ...fields, durationMs: Math.round((clock.now() - start.begun) * 10) / 10 }, 'compiled');
  }

  private notifyAcks(): void {
    this.cancelAcks = null;
    const { acks, ackedUnits } = this;
    this.ackedUnits = new Set();
    const began = this.parts.clock.now();
    if (acks !== null) this.parts.status({ acks, acked: ackedUnits });
    // Each proxy that joins makes status look at every object, which must not take more than a quarter of the time.
    this.acksResume = ackedUnits === 'all' ? this.parts.clock.now() + 3 * (this.parts.clock.now() - began) : 0;
    this.wake();
  }

  private wake(): void {
    const waiting = this.waiters;
    this.waiters = [];
    for (const resolve of waiting) resolve();
  }
}

const noSlices: Slices = { prepare: () => {}, advance: () => false };

function drain(changes: Map<string, ObjectChange>): ObjectChange[] {
  const all = [...changes.values()];
  changes.clear();
  return all;
}
