import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { ServiceAccountVerifier } from './service-account.ts';

export function registerIdentityMetrics(
  metrics: Metrics,
  verifiers: Readonly<Record<string, ServiceAccountVerifier>>,
): void {
  metrics.counter({ name: 'easegress_operator_tokens_total', help: 'Checks of tokens, by outcome.' }, () =>
    Object.entries(verifiers).flatMap(([of, { counts }]): Sample[] => [
      [{ of, outcome: 'accepted' }, counts.accepted],
      [{ of, outcome: 'refused' }, counts.refused],
      [{ of, outcome: 'unanswered' }, counts.failed],
      [{ of, outcome: 'remembered' }, counts.remembered],
      [{ of, outcome: 'bySignature' }, counts.fallback],
      [{ of, outcome: 'shed' }, counts.shed],
    ]),
  );
  metrics.gauge({ name: 'easegress_operator_reviews_kept', help: 'Cached token reviews.' }, () =>
    Object.entries(verifiers).flatMap(([of, { counts }]): Sample[] => [
      [{ of, answer: 'good' }, counts.kept],
      [{ of, answer: 'refused' }, counts.refusals],
    ]),
  );
}
