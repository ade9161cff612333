// Reports the failures of a function in the log (once a minute for each kind) and in live states (for a minute).

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';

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
  readonly logThrottle: Throttle;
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
    const seen = this.seen.get(trouble) ?? { reason, at, logThrottle: new Throttle(minuteMs) };
    this.seen.set(trouble, Object.assign(seen, { reason, at }));
    if (!seen.logThrottle.allows(at)) return;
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
