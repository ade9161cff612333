// Measures how long one watch has been failing, whatever the error. An open watch without events is quiet, not failing. A
// successful list does not end a failure, because the changes after that list are still missed.

import type { Clock } from '#proxy/common/process/clock.ts';
import type { Trouble } from './trouble.ts';

/** A watch that lasted this long counts as successful. */
export const steadyMs = 5_000;

export interface WatchFailure {
  readonly ms: number;
  /** The part of `ms` since the API server last answered that the kind is absent or forbidden. */
  readonly unansweredMs: number;
  /** The latest error. */
  readonly trouble: Trouble;
}

export class FailingTime {
  private readonly clock: Pick<Clock, 'now'>;
  private failing: {
    readonly since: number;
    readonly unansweredSince: number | null;
    readonly trouble: Trouble;
  } | null = null;
  /** When the running attempt began, or when its watch closed. A request that hangs has been failing since then. */
  private attemptAt = 0;
  private openedAt: number | null = null;

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock;
  }

  /** Null while the watch works. */
  get failure(): WatchFailure | null {
    if (this.failing === null || this.openedAt !== null) return null;
    const now = this.clock.now();
    const { since, unansweredSince, trouble } = this.failing;
    return { ms: now - since, unansweredMs: now - (unansweredSince ?? now), trouble };
  }

  attempt(): void {
    this.attemptAt = this.clock.now();
  }

  opened(): void {
    this.openedAt = this.clock.now();
  }

  /** The API server may accept a watch and end it at once, so only an event or a steady watch ends a failure for good. */
  closed(hadEvent: boolean): void {
    if (this.openedAt === null) return;
    if (hadEvent || this.clock.now() - this.openedAt >= steadyMs) this.failing = null;
    this.openedAt = null;
    this.attempt();
  }

  /** `trouble` is null for a watch that was cut only because it was quiet. */
  ended(trouble: Trouble | null): void {
    const { since = this.attemptAt, unansweredSince = null } = this.failing ?? {};
    const isAnswer = trouble?.kind === 'absent' || trouble?.kind === 'forbidden';
    this.failing = trouble && {
      since,
      unansweredSince: isAnswer ? null : (unansweredSince ?? this.attemptAt),
      trouble,
    };
  }
}
