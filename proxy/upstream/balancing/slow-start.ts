// When the slow start of each new or recovered target began. Routes that see the same change of their targets share the
// result, so that a scale-up does not cost routes times Pods.

import { memoized } from '#proxy/common/primitives/collections.ts';
import { idsOf } from './target-lists.ts';
import type { Target } from '../connections/target.ts';

interface SlowStarts {
  /** By the id of the target. */
  readonly since: ReadonlyMap<string, number>;
  /** When the last of them ends. */
  readonly until: number;
}

export const noSlowStarts: SlowStarts = { since: new Map(), until: 0 };

interface Change {
  readonly before: readonly Target[];
  readonly after: readonly Target[];
  readonly durationMs: number;
  readonly now: number;
}

/** A thread tells all routes of a change within this time. */
const sameChangeMs = 100;
/** By the new list of targets, and then by the slow starts that were running. */
const resultsOf = memoized<readonly Target[], WeakMap<SlowStarts, Result>>(() => new WeakMap());

interface Result extends Pick<Change, 'durationMs' | 'now'> {
  /** Weak, because each list would otherwise keep all earlier lists alive. */
  readonly before: WeakRef<readonly Target[]>;
  readonly starts: SlowStarts;
}

/** Targets that `change` adds begin their slow start now, and the others keep theirs. */
export function slowStartsAfter(previous: SlowStarts, change: Change): SlowStarts {
  const { before, after, durationMs, now } = change;
  const running = previous.until > now ? previous : noSlowStarts;
  const results = resultsOf(after);
  const known = results.get(running);
  if (known?.durationMs === durationMs && now - known.now < sameChangeMs && known.before.deref() === before)
    return known.starts;
  const established = new Set(idsOf(before));
  const since = new Map<string, number>();
  let until = 0;
  for (const id of idsOf(after)) {
    const start = established.has(id) ? running.since.get(id) : now;
    if (start === undefined) continue;
    since.set(id, start);
    until = Math.max(until, start + durationMs);
  }
  const starts = { since, until };
  results.set(running, { before: new WeakRef(before), durationMs, now, starts });
  return starts;
}
