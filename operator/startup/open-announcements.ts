// Sets up the announcement of Services in registries, with its condition and its Events.

import { systemClock } from '#proxy/process/clock.ts';
import { Announcements } from '#operator/registries/announce/announcements.ts';
import { postProblem } from '#operator/registries/announce/events.ts';
import type { AnnouncePolicy } from '#operator/registries/announce/plan.ts';
import { drivers } from '#operator/registries/drivers.ts';
import { conditionReasons, conditionTypes } from '#operator/status/conditions.ts';
import type { Control } from './control.ts';
import type { OperatorKit } from './kit.ts';

type AnnouncingKit = Pick<OperatorKit, 'client' | 'cluster' | 'leadership' | 'log'>;

export function openAnnouncements(
  { store, registries }: Control,
  kit: AnnouncingKit,
  allows?: AnnouncePolicy,
): Announcements {
  const { client, cluster, leadership, log } = kit;
  const announcements: Announcements = new Announcements({
    store,
    registries,
    leadership,
    log,
    allows,
    clock: systemClock,
    async announcerOf({ type }) {
      const driver = await drivers[type]?.();
      if (driver === undefined) throw new TypeError(`there is no driver for ${type}`);
      return driver.announcer;
    },
    uidOf: (key) => cluster?.observed(key)?.uid ?? '',
    onOutcome(key) {
      const outcome = announcements.outcomeOf(key);
      if (outcome === null) return registries.annotate(key, []);
      const { ok, message } = outcome;
      const reason = conditionReasons.named(outcome.reason);
      return registries.annotate(key, [
        { type: conditionTypes.announced, status: ok ? 'True' : 'False', reason, message },
      ]);
    },
    onProblem(problem) {
      if (client === null || !leadership.mayWrite()) return;
      postProblem(client, problem).catch((err: unknown) => log.warn({ err }, 'cannot create an Event for a Service'));
    },
  });
  return announcements;
}
