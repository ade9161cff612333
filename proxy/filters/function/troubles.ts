// Reports the failures of a function in the log (once a minute for each kind) and in live states (for a minute).

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { ThreadDeps } from '#proxy/pipeline/data-thread.ts';

const minuteMs = 60_000;

/** As in "the function is …". */
export type FunctionTrouble =
  | 'unavailable'
  | 'overloaded'
  | 'timing out'
  | 'failing'
  | 'dropping calls'
  | 'losing results';

interface Seen {
  reason: string;
  at: number;
  loggedAt: number;
}

export class FailureReporter {
  private readonly title: string;
  private readonly deps: ThreadDeps;
  private readonly seen = new Map<FunctionTrouble, Seen>();

  constructor(title: string, deps: ThreadDeps) {
    this.title = title;
    this.deps = deps;
  }

  note(trouble: FunctionTrouble, reason: string): void {
    const at = this.deps.now();
    const seen = this.seen.get(trouble) ?? { reason, at, loggedAt: Number.NEGATIVE_INFINITY };
    this.seen.set(trouble, Object.assign(seen, { reason, at }));
    if (at - seen.loggedAt < minuteMs) return;
    seen.loggedAt = at;
    this.deps.warn({ function: this.title, reason }, `function is ${trouble}`);
  }

  *states(): Generator<LiveState> {
    const now = this.deps.now();
    for (const [state, { reason, at }] of this.seen) {
      if (now - at >= minuteMs) continue;
      const dated = `${Math.round((now - at) / 1000)} s ago, ${reason}`;
      yield { kind: 'function', subject: `function ${this.title}`, state, degraded: true, reason: dated };
    }
  }
}
