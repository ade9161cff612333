import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { CaBundle } from './ca-bundle.ts';
import type { Webhook } from './server.ts';

export function registerAdmissionMetrics(metrics: Metrics, webhook: Webhook, bundles: readonly CaBundle[]): void {
  metrics.counter({ name: 'easegress_operator_admission_reviews_total', help: 'Admission reviews, by result.' }, () => {
    const { allowed, denied, malformed, shed, unjudged, failed } = webhook.counts;
    return Object.entries({ allowed, denied, malformed, shed, unjudged, failed }).map(([verdict, n]): Sample => [
      { verdict },
      n,
    ]);
  });
  metrics.counter(
    { name: 'easegress_operator_admission_judging_seconds_total', help: 'Time spent on validating objects.' },
    () => webhook.counts.validationMs / 1000,
  );
  metrics.counter(
    {
      name: 'easegress_operator_admission_connections_turned_out_total',
      help: 'Connections to the webhook closed to make room for newer ones.',
    },
    () => webhook.unverifiedSockets.turnedOut,
  );
  metrics.gauge(
    {
      name: 'easegress_operator_admission_newcomers',
      help: 'Connections to the webhook that have not been identified as the API server.',
    },
    () => webhook.unverifiedSockets.held,
  );
  if (bundles.length === 0) return;
  metrics.counter(
    {
      name: 'easegress_operator_admission_bundle_writes_total',
      help: 'Updates of caBundle and path in the webhook configuration.',
    },
    () => bundles.reduce((sum, { written }) => sum + written, 0),
  );
}
