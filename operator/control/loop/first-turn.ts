// Runs the initial compile in time slices. Ten thousand objects take seconds, during which the Lease must be renewed
// and requests served. Objects are parsed as they are listed, and then the compile steps run in batches. The first turn
// of the loop only collects the result, which equals that of a single update with all objects.

import type { CompileChange } from '#operator/compile/compile.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

/** Work that compile can do before the update that it belongs to. */
export interface Slices {
  prepare(changes: readonly CompileChange[]): void;
  /** Runs about this many steps. Returns false when none are left. */
  advance(steps: number): boolean;
}

export interface FirstTurnParts {
  readonly slices: Slices;
  readonly clock: Clock;
  readonly synced: () => boolean;
  /** Called once, when only the first turn of the loop remains. */
  readonly done: () => void;
}

/** Milliseconds for which a slice may block the event loop. Each pause between slices wastes about one. */
const sliceMs = 50;
/** Objects or steps between two clock checks. */
const few = 20;

export class InitialCompile implements Disposable {
  private readonly parts: FirstTurnParts;
  private unread: CompileChange[] = [];
  private next = 0;
  private cancel: (() => void) | null = null;

  constructor(parts: FirstTurnParts) {
    this.parts = parts;
  }

  /** Call for each batch, and when the initial sync completes. */
  take(changes: readonly CompileChange[]): void {
    for (const change of changes) this.unread.push(change);
    this.cancel ??= this.parts.clock.timer(0, () => this.slice());
  }

  [Symbol.dispose](): void {
    this.cancel?.();
    this.unread = [];
  }

  private slice(): void {
    const { clock, synced, done } = this.parts;
    this.cancel = null;
    const begun = clock.now();
    while (this.work()) {
      if (clock.now() - begun < sliceMs) continue;
      this.cancel = clock.timer(0, () => this.slice());
      return;
    }
    if (synced()) done();
  }

  /** Returns whether there may be more to do. */
  private work(): boolean {
    const { slices, synced } = this.parts;
    if (this.next < this.unread.length) {
      slices.prepare(this.unread.slice(this.next, this.next + few));
      this.next += few;
      return true;
    }
    this.unread = [];
    this.next = 0;
    // A step that runs before the initial sync completes would only have to run again.
    return synced() && slices.advance(few);
  }
}
