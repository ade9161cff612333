// Metrics of announcements, by `namespace/name` of the ServiceRegistry. Only the leader has samples.

import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { Announcements } from './announcements.ts';

export function registerAnnouncementMetrics(metrics: Metrics, announcements: Announcements): void {
  const gauge = (name: string, help: string, field: 'wanted' | 'written' | 'refused'): void =>
    metrics.gauge({ name, help }, () =>
      announcements.counts().map((each): Sample => [{ registry: each.registry }, each[field]]),
    );
  gauge(
    'easegress_registry_announcements_wanted',
    'Instances that the leader should announce in a registry.',
    'wanted',
  );
  gauge('easegress_registry_announcements', 'Instances that the leader has announced in a registry.', 'written');
  gauge('easegress_registry_announcements_refused', 'Problems of Services that ask to be announced.', 'refused');
}
