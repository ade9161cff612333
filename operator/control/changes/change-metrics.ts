import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { ChangeHistory } from './history.ts';

export function registerChangeMetrics(metrics: Metrics, history: ChangeHistory): void {
  metrics.counter(
    {
      name: 'easegress_operator_changes_total',
      help: 'Changes that this replica has judged by their traffic, by verdict: good, bad or unknown.',
    },
    () => Object.entries(history.counts).map(([verdict, count]): Sample => [{ verdict }, count]),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_bad_change',
      help: '1 for an object whose change made errors rise, until they stop or 15 minutes have passed.',
    },
    () => {
      const edits = history.list().flatMap(({ isProblem, blame }) => (isProblem && blame !== null ? [blame.edit] : []));
      // Prometheus reserves the label `namespace` for the namespace of the operator's Pod.
      return [...new Map(edits.map((edit) => [keyOf(edit), edit])).values()].map(
        ({ namespace, kind, name }): Sample => [{ object_namespace: namespace, kind, name }, 1],
      );
    },
  );
}
