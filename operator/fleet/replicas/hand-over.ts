// A replica may be worse than the others if it cannot reach the API server, is stale or has unread inputs. Such a replica
// disconnects its proxies, which then try the other replicas first. It still accepts proxies that come back, because often no
// replica is better. A replica also tells its proxies when it becomes stale, and when it is current again.

import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { Reach } from '#operator/kubernetes/client/reach.ts';
import { isTroubled } from '#proxy/common/contract/messages.ts';
import { backOff } from '#proxy/common/primitives/back-off.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { contain } from '#proxy/common/process/contain.ts';

export interface HandOverOptions {
  readonly reach: Pick<Reach, 'state'>;
  readonly sessions: Pick<Sessions, 'health' | 'opened' | 'end'>;
  /** False if this is the only replica. */
  readonly hasOthers: boolean;
  readonly clock: Clock;
}

const checkMs = 1_000;
/** The time from the start of the trouble to the first hand-over. It is longer than a restart of the API server. */
const firstMs = 10_000;
const maxMs = 600_000;

/** Repeats with back-off, because a proxy may come back to the same replica. */
export function handOverInTrouble({ reach, sessions, hasOthers, clock }: HandOverOptions): Disposable {
  let wasStale = false;
  let handOvers = 0;
  let dueAt = clock.now() + firstMs;
  const check = (): void => {
    const { health } = sessions;
    const isStale = health.staleMs > 0;
    if (isStale !== wasStale) {
      wasStale = isStale;
      for (const session of sessions.opened('all')) session.sendHealth();
      // The back-off from earlier, lesser trouble must not keep proxies with a stale replica.
      handOvers = 0;
      dueAt = Math.min(dueAt, clock.now() + firstMs);
    }
    if (reach.state !== 'away' && !isTroubled(health)) {
      handOvers = 0;
      dueAt = clock.now() + firstMs;
    } else if (hasOthers && clock.now() >= dueAt) {
      sessions.end('this replica cannot read everything from the API server; try another replica');
      dueAt = clock.now() + backOff(firstMs, maxMs, ++handOvers);
    }
  };
  const tick = (): void => {
    cancel = clock.timer(checkMs, tick);
    contain({ work: 'feature', feature: 'hand-over of proxies' }, check);
  };
  let cancel = clock.timer(checkMs, tick);
  return { [Symbol.dispose]: () => cancel() };
}
