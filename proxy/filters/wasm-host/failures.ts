// Failed runs and new instances delay all other requests of the thread. A module is paused when they take more than a
// tenth of the thread's time.

import { asError } from '#proxy/common/primitives/errors.ts';

const lostShare = 0.1;

export const startMs = 1000;
export const pauseReason = 'its failures have taken too much time from other requests';

export class LostTime {
  private readonly now: () => number;
  private readonly timeoutMs: number;
  /** When the lost time will have been paid off. */
  private settledAt = 0;

  constructor(now: () => number, timeoutMs: number) {
    this.now = now;
    this.timeoutMs = timeoutMs;
  }

  /** The remaining pause, or 0. Three timeouts in a row are tolerated. */
  get pauseMs(): number {
    if (this.settledAt === 0) return 0;
    const owedMs = this.settledAt - this.now();
    if (owedMs <= 0) this.settledAt = 0;
    return Math.max(0, owedMs - Math.max(this.timeoutMs * 2, 200) / lostShare);
  }

  add(ms: number): void {
    this.settledAt = Math.max(this.settledAt, this.now()) + ms / lostShare;
  }
}

/** Names the function that trapped. `isFull`: the memory is more than half full. */
export function explainedTrap(thrown: unknown, isFull: boolean): Error {
  const error = asError(thrown);
  if (error.name !== 'RuntimeError' && error.name !== 'RangeError') return error;
  // The stack has the function name if the module was built with debug names.
  const [, place] = /^\s+at (\S{1,200}) \(wasm:/m.exec(error.stack ?? '') ?? [];
  const hint = isFull ? '; it may need more than `maxMemoryMiB`' : '';
  return new Error(`it trapped${place === undefined ? '' : ` in ${place}`}: ${error.message}${hint}`, { cause: error });
}
