// Keeps a new proxy unready while it lacks something, so that a rollout does not replace proxies that have it. The wait is
// bounded, because the proxy can serve everything else. A proxy that has been ready never waits.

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
