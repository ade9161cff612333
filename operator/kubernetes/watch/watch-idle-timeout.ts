// An idle timeout for watches. Time during which the process was suspended does not count, because data that arrived
// meanwhile is read from the socket only after the timers have run.

import type { Clock } from '#proxy/common/process/clock.ts';
import { AnswerError } from '../client/client.ts';

/** Bookmarks come about once a minute. */
export const stallMs = 90_000;
/** A timer this late means that the process was suspended. */
const stoodStillMs = 2_000;
/** Time to read the data waiting in the socket. */
const graceMs = 5_000;

export class QuietError extends AnswerError {
  constructor(cause: unknown) {
    super(`no data for ${stallMs / 1000} s`, { cause });
  }
}

export class WatchIdleTimeout implements Disposable {
  readonly signal: AbortSignal;
  tooLong = false;
  private readonly abort = new AbortController();
  private readonly clock: Clock;
  private readonly outer: AbortSignal;
  private last: number;
  private cancel: () => void = () => undefined;
  private readonly end = (): void => this.abort.abort();

  constructor(clock: Clock, outer: AbortSignal) {
    this.clock = clock;
    this.outer = outer;
    this.signal = this.abort.signal;
    this.last = clock.now();
    this.wait(stallMs);
    outer.addEventListener('abort', this.end, { once: true });
    if (outer.aborted) this.end();
  }

  broken(): void {
    this.last = this.clock.now();
  }

  /** Triggers the timeout immediately. */
  cut(): void {
    this.end();
  }

  [Symbol.dispose](): void {
    this.cancel();
    this.outer.removeEventListener('abort', this.end);
  }

  private wait(ms: number): void {
    const due = this.clock.now() + ms;
    this.cancel = this.clock.timer(ms, () => this.look(due));
  }

  private look(due: number): void {
    const now = this.clock.now();
    const left = this.last + stallMs - now;
    if (left > 0) return this.wait(left);
    if (now - due > stoodStillMs) return this.wait(graceMs);
    this.tooLong = true;
    this.end();
  }
}
