// Keeps a new proxy unready while it lacks state that older proxies have, such as the totals of quotas, so that a rollout
// does not replace those proxies. The wait is bounded, because the new proxy can serve everything else. A proxy that has
// been ready never waits.

import type { Log } from '#proxy/common/process/log.ts';
import type { Runtime } from './runtime.ts';

interface BoundedWait {
  /** The reason that `/readyz` gives. */
  readonly reason: string;
  readonly maxMs: number;
  readonly isLacking: () => boolean;
}

export function waitBeforeReady(runtime: Runtime, log: Log, { reason, maxMs, isLacking }: BoundedWait): void {
  let state: 'idle' | 'waiting' | 'expired' = 'idle';
  runtime.addGate({
    begin() {
      if (state !== 'idle' || !isLacking()) return;
      state = 'waiting';
      runtime.setTimer(reason, maxMs, () => {
        if (state === 'waiting' && isLacking()) log.warn({ reason }, 'the proxy stops waiting and becomes ready');
        state = 'expired';
      });
    },
    notReady() {
      if (state === 'waiting' && !isLacking()) state = 'idle';
      return state === 'waiting' ? reason : null;
    },
  });
}
