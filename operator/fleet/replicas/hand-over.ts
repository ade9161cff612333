// A replica that cannot reach the API server, is stale or has unread inputs may be worse than the others. It cannot know, so
// it disconnects its proxies, which then try the other replicas first. It still accepts them, because often no replica is
// better. It also tells its proxies when it becomes stale and when it is current again.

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

const lookMs = 1_000;
/** Longer than a restart of the API server. */
const firstMs = 10_000;
const maxMs = 600_000;

/** Repeats with back-off, because a proxy may come back to the same replica. */
export function handOverInTrouble({ reach, sessions, hasOthers, clock }: HandOverOptions): Disposable {
  let wasStale = false;
  let handOvers = 0;
  let dueAt = clock.now() + firstMs;
  const look = (): void => {
    const { health } = sessions;
    if (health.staleMs > 0 !== wasStale) {
      wasStale = !wasStale;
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
    cancel = clock.timer(lookMs, tick);
    contain({ work: 'feature', feature: 'hand-over of proxies' }, look);
  };
  let cancel = clock.timer(lookMs, tick);
  return { [Symbol.dispose]: () => cancel() };
}
