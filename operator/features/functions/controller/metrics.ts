// The operator's metrics for functions. Calls, errors and durations are counted by the proxies.

import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { conditionTypes } from '#operator/control/status/conditions.ts';
import type { Functions } from './functions.ts';
import type { Scaling } from './scaling.ts';

export function registerFunctionMetrics(metrics: Metrics, functions: Functions): void {
  function* replicas(which: 'replicas' | 'ready'): Generator<Sample> {
    for (const { known, instances } of functions.all) {
      for (const [revision, { counts }] of instances) {
        if (counts !== null) yield [{ namespace: known.namespace, function: known.name, revision }, counts[which]];
      }
    }
  }
  metrics.gauge({ name: 'easegress_operator_function_replicas', help: 'Instances of a revision.' }, () =>
    replicas('replicas'),
  );
  metrics.gauge({ name: 'easegress_operator_function_ready_replicas', help: 'Ready instances of a revision.' }, () =>
    replicas('ready'),
  );
  metrics.gauge({ name: 'easegress_operator_function_ready', help: '1 if the condition Ready is true, else 0.' }, () =>
    [...functions.all].map(({ known, conditions }): Sample => {
      const isReady = conditions.some(({ type, status }) => type === conditionTypes.ready && status === 'True');
      return [{ namespace: known.namespace, function: known.name }, Number(isReady)];
    }),
  );
  metrics.counter({ name: 'easegress_operator_function_cron_calls_total', help: 'Cron calls, by result.' }, () =>
    [...functions.cron.counts()].flatMap(([{ namespace, name }, counts]) =>
      Object.entries(counts).map(([result, count]): Sample => [{ namespace, function: name, result }, count]),
    ),
  );
}

export function registerScalingMetrics(metrics: Metrics, scaling: Scaling): void {
  metrics.gauge(
    { name: 'easegress_operator_function_desired_replicas', help: 'Pods that the autoscaler wants for a revision.' },
    () => [...scaling.all()].map(({ labels, wanted }): Sample => [labels, wanted]),
  );
  metrics.counter(
    { name: 'easegress_operator_function_scalings_total', help: 'Decisions of the autoscaler, by direction.' },
    () => Object.entries(scaling.decisions).map(([direction, count]): Sample => [{ direction }, count]),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_function_scale_down_blocked',
      help: 'Revisions with Pods that cannot be scaled down, because reports of proxies are missing.',
    },
    () => scaling.blocked(),
  );
}
