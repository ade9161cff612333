// The API server's reachability, derived from all requests. One unanswered request only raises a doubt; reach-keeper.ts
// then probes and declares an outage. Callers that wait to retry are woken on recovery.
//
//   reached ──no answer, or one of 5xx──▶ doubted ──asked again in vain──▶ away
//      ▲                                     │                               │
//      └───────────────── any answer that says yes ──────────────────────────┘

import type { Clock } from '#proxy/common/process/clock.ts';

export interface Reach {
  readonly state: 'reached' | 'doubted' | 'away';
  /** The error of the last failed request; null = none has failed. */
  readonly error: unknown;
  /** The number of outages so far. */
  readonly outages: number;
  answered(): void;
  /** A request got a 5xx: the server is reachable, but a probe must show whether it works. */
  faltered(error: unknown): void;
  /** A request got no response. For a timeout, `since` is when it began to wait. */
  failed(error: unknown, since?: number): void;
  /** A request timed out on a new connection: the network works, and the server may only be slow. */
  waited(error: unknown, since: number): void;
  /** The probes failed too. */
  lost(): void;
  onChange(listener: () => void): () => void;
  /** Calls `listener` when an outage ends. Returns an unsubscribe function. */
  onBack(listener: () => void): () => void;
  /** Calls `listener` after a period without data, with its start and whether it was an outage. */
  onSilence(listener: SilenceListener): () => void;
}

export type SilenceListener = (since: number, outage: boolean) => void;

/** A connection that is silent for this long while others fail is presumed dead. */
const silenceMs = 2_000;

export function createReach(clock: Pick<Clock, 'now'>): Reach {
  return new SharedReach(clock);
}

class SharedReach implements Reach {
  state: Reach['state'] = 'reached';
  error: unknown = null;
  outages = 0;
  private readonly clock: Pick<Clock, 'now'>;
  /** When the current period without data began; null = data has arrived. */
  private silentSince: number | null = null;
  private answeredAt = Number.NEGATIVE_INFINITY;
  /** Whether connections can be established, judging by the last failed request. */
  private carries = false;
  private readonly changes = new Set<() => void>();
  private readonly backs = new Set<() => void>();
  private readonly silences = new Set<SilenceListener>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock;
  }

  answered(): void {
    this.answeredAt = this.clock.now();
    if (this.state === 'reached') return;
    const wasAway = this.state === 'away';
    const since = this.silentSince;
    this.silentSince = null;
    this.become('reached');
    if (since !== null && (wasAway || this.clock.now() - since >= silenceMs)) {
      for (const listener of this.silences) listener(since, wasAway && !this.carries);
    }
    if (wasAway) for (const listener of this.backs) listener();
  }

  faltered(error: unknown): void {
    this.answeredAt = this.clock.now();
    this.doubt(error);
  }

  failed(error: unknown, since = this.clock.now()): void {
    this.carries = false;
    this.unanswered(error, since);
  }

  waited(error: unknown, since: number): void {
    this.carries = true;
    this.unanswered(error, since);
  }

  lost(): void {
    if (this.state !== 'doubted') return;
    this.outages++;
    this.become('away');
  }

  onChange(listener: () => void): () => void {
    return added(this.changes, listener);
  }

  onBack(listener: () => void): () => void {
    return added(this.backs, listener);
  }

  onSilence(listener: SilenceListener): () => void {
    return added(this.silences, listener);
  }

  private unanswered(error: unknown, since: number): void {
    // If other requests got responses in the meantime, this request was slow and the network was not silent.
    this.silentSince ??= this.answeredAt < since ? since : this.clock.now();
    this.doubt(error);
  }

  private doubt(error: unknown): void {
    this.error = error;
    if (this.state === 'reached') this.become('doubted');
  }

  private become(state: Reach['state']): void {
    this.state = state;
    for (const listener of this.changes) listener();
  }
}

function added<T>(listeners: Set<T>, listener: T): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}
