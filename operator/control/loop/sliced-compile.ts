// Runs a compile in time slices. Ten thousand objects take seconds, during which the Lease must be renewed, requests
// served and endpoints published. The objects are parsed first, and then the compile steps run in batches. The update
// that follows only collects the result, which is the same as without slices.

import type { CompileChange } from '#operator/compile/compile.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

/** Work that compile can do before the update that it belongs to. */
export interface Slices {
  prepare(changes: readonly CompileChange[]): void;
  /** Runs about this many steps. Returns false when none are left. */
  advance(steps: number): boolean;
}

interface SlicedParts {
  readonly slices: Slices;
  readonly clock: Clock;
  /** For how long a slice may block the event loop. Each pause between slices wastes about one millisecond. */
  readonly sliceMs: number;
  /** Whether all changes of this compile have arrived. */
  readonly synced: () => boolean;
  /** Called after each slice but the last. */
  readonly paused?: () => void;
  /** Called once, when only the update remains. */
  readonly done: () => void;
}

/** Objects or steps between two clock checks. */
const few = 20;

export class SlicedCompile implements Disposable {
  private readonly parts: SlicedParts;
  private unread: CompileChange[] = [];
  private next = 0;
  private cancel: (() => void) | null = null;

  constructor(parts: SlicedParts) {
    this.parts = parts;
  }

  /** For a compile whose changes are all known. The first slice runs at once, so a small compile does not wait. */
  run(changes: readonly CompileChange[]): void {
    this.unread = [...changes];
    this.slice();
  }

  /** For the initial compile. Call for each batch, and when the initial sync completes. */
  take(changes: readonly CompileChange[]): void {
    for (const change of changes) this.unread.push(change);
    this.cancel ??= this.parts.clock.timer(0, () => this.slice());
  }

  [Symbol.dispose](): void {
    this.cancel?.();
    this.unread = [];
  }

  private slice(): void {
    const { clock, sliceMs, synced, paused, done } = this.parts;
    this.cancel = null;
    const begun = clock.now();
    while (this.work()) {
      if (clock.now() - begun < sliceMs) continue;
      this.cancel = clock.timer(0, () => this.slice());
      return paused?.();
    }
    if (synced()) done();
  }

  /** Returns whether there may be more to do. */
  private work(): boolean {
    const { slices, synced } = this.parts;
    if (this.next < this.unread.length) {
      slices.prepare(this.unread.slice(this.next, this.next + few));
      this.next += few;
      if (this.next < this.unread.length) return true;
    }
    this.unread = [];
    this.next = 0;
    // A step that runs before the initial sync completes would only have to run again.
    return synced() && slices.advance(few);
  }
}
