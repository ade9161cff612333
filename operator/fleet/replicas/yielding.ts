// Decides when a possibly stale replica hands its proxies to the others. If the API server cannot list a kind, all
// replicas are equally stale, and proxies must not bounce between them. The leader therefore always serves, but a stale
// leader first gives another replica the chance to lead.

import type { Election } from '#operator/kubernetes/election/election.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

export interface YieldOptions {
  readonly election: Pick<Election, 'leading' | 'holder' | 'isHeld' | 'resign'>;
  /** This replica's identity in the Lease. */
  readonly identity: string;
  /** Whether the replica is stale although the API server responds. */
  readonly stalled: () => boolean;
  /** Disconnects all connected proxies. */
  readonly endSessions: () => void;
  readonly clock: Clock;
}

export interface Yielding extends Disposable {
  /** Whether this replica refuses proxies. */
  readonly yields: boolean;
}

const lookMs = 2_000;
/** Stops two stale replicas from passing the Lease back and forth, especially if a kind fails for days. */
const resignMs = 300_000;
const maxTenureMs = 3_600_000;

export function yieldWhenStalled({ election, identity, stalled, endSessions, clock }: YieldOptions): Yielding {
  let yielded = false;
  let resignAt = clock.now();
  let tenure = resignMs;
  // A replica that cannot read the Lease either does not know whether any other replica serves.
  const yields = (): boolean => stalled() && election.isHeld && election.holder !== identity;
  const look = (): void => {
    const now = clock.now();
    if (!stalled()) {
      resignAt = now;
      tenure = resignMs;
    } else if (!election.leading) {
      resignAt = now + tenure;
    } else if (now >= resignAt) {
      resignAt = now + tenure;
      tenure = Math.min(maxTenureMs, tenure * 2);
      election.resign();
    }
    const before = yielded;
    yielded = yields();
    if (yielded && !before) endSessions();
    cancel = clock.timer(lookMs, look);
  };
  let cancel = clock.timer(lookMs, look);
  return {
    get yields() {
      return yields();
    },
    [Symbol.dispose]: () => cancel(),
  };
}
