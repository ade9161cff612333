// A replica that cannot reach the API server sees no changes, while the others may. It cannot know, so it disconnects its
// proxies, which then try another replica. It still accepts them: if the API server itself is down, no replica is better.

import type { Reach } from '#operator/kubernetes/client/reach.ts';
import { backOff } from '#proxy/common/primitives/back-off.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

export interface CutOffOptions {
  readonly reach: Pick<Reach, 'state' | 'onChange'>;
  readonly endSessions: () => void;
  readonly clock: Clock;
}

/** Longer than a restart of the API server. */
const firstMs = 10_000;
const maxMs = 600_000;

/** Repeats with back-off, because a proxy may come back to the same replica. */
export function handOverWhenCutOff({ reach, endSessions, clock }: CutOffOptions): Disposable {
  let cancel: (() => void) | null = null;
  const wait = (times: number): void => {
    cancel = clock.timer(backOff(firstMs, maxMs, times), () => {
      endSessions();
      wait(times + 1);
    });
  };
  const unsubscribe = reach.onChange(() => {
    if (reach.state === 'away' && cancel === null) wait(0);
    if (reach.state !== 'reached') return;
    cancel?.();
    cancel = null;
  });
  return {
    [Symbol.dispose]() {
      unsubscribe();
      cancel?.();
    },
  };
}
