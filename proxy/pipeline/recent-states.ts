// Turns events of single requests, such as a skipped inspection, into degraded live states that outlast the request.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';

type Event = Pick<LiveState, 'subject' | 'state' | 'reason'>;

export class RecentStates {
  private readonly kind: string;
  private readonly keepMs: number;
  private readonly now: () => number;
  /**
   * The last event for each pair of subject and state. Neither may come from a request, so that the map stays small.
   */
  private last: Map<string, Event & { readonly at: number }> | null = null;

  /** A state lasts for `keepMs` after its last event. */
  constructor(kind: string, keepMs: number, now: () => number) {
    this.kind = kind;
    this.keepMs = keepMs;
    this.now = now;
  }

  note(event: Event): void {
    (this.last ??= new Map()).set(`${event.subject} ${event.state}`, { ...event, at: this.now() });
  }

  *states(): Generator<LiveState> {
    for (const { subject, state, reason, at } of this.last?.values() ?? []) {
      const ageMs = this.now() - at;
      if (ageMs >= this.keepMs) continue;
      yield { kind: this.kind, subject, state, degraded: true, reason: `${Math.round(ageMs / 1000)} s ago, ${reason}` };
    }
  }
}
