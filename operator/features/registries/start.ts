// Starts the watches on registries, and the announcement of Services in them with its condition and its Events.

import { systemClock } from '#proxy/common/process/clock.ts';
import { connectPolicyFor } from '#operator/control/connect-policy.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import { Announcements } from './announce/announcements.ts';
import { postProblem } from './announce/events.ts';
import { registerAnnouncementMetrics } from './announce/metrics.ts';
import type { AnnouncePolicy } from './announce/plan.ts';
import { drivers } from './discovery/drivers.ts';
import { registerRegistryMetrics } from './discovery/metrics.ts';
import { Registries } from './discovery/registries.ts';
import { announcePolicyOf } from './settings.ts';
import { conditionReasons, conditionTypes } from '#operator/control/status/conditions.ts';

export function startRegistries(context: StartContext): Running {
  const { settings, proxy, store, refresh, log, run } = context;
  const policy = connectPolicyFor(context);
  const registries = run.use(new Registries({ policy, store, refresh, clock: systemClock, log }));
  return {
    status: registries,
    compiled: (delta) => registries.compiled(delta),
    open({ metrics, run: opened }) {
      const allows = proxy === null ? announcePolicyOf(policy, settings) : undefined;
      registerAnnouncementMetrics(metrics, opened.use(openAnnouncements(context, registries, allows)));
      registerRegistryMetrics(metrics, registries);
    },
  };
}

function openAnnouncements(context: StartContext, registries: Registries, allows?: AnnouncePolicy): Announcements {
  const { store, cluster, leadership, log } = context;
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
    uidOf: (key) => cluster?.source.observed(key)?.uid ?? '',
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
      if (cluster === null || !leadership.mayWrite()) return;
      postProblem(cluster.client, problem).catch((err: unknown) =>
        log.warn({ err }, 'cannot create an Event for a Service'),
      );
    },
  });
  return announcements;
}
