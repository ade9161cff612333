import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { stalledKinds } from './staleness.ts';

export function registerWatchMetrics(
  metrics: Metrics,
  source: KubernetesSource,
  { reach, serverClock }: Pick<ApiClient, 'reach' | 'serverClock'>,
): void {
  metrics.gauge(
    {
      name: 'easegress_operator_clock_offset_seconds',
      help: 'How far the clock of the API server is ahead of ours; 0 if the difference is negligible.',
    },
    () => serverClock.offsetMs / 1000,
  );
  metrics.counter({ name: 'easegress_operator_watch_total', help: 'Events of list-watches, by kind and type.' }, () =>
    [...source.counts()].flatMap(([kind, counts]) =>
      Object.entries(counts).map(([what, value]): Sample => [{ kind, what }, value]),
    ),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_watches_stalled',
      help: 'Kinds whose watch is stalled although the API server responds.',
    },
    () => stalledKinds(source, { reach }).length,
  );
  metrics.gauge(
    {
      name: 'easegress_operator_watch_failing_seconds',
      help: 'How long the longest-failing required watch has been failing, with its kind and reason; 0 if all work.',
    },
    () => {
      const [longest] = source.failures();
      return longest === undefined
        ? 0
        : [[{ kind: longest.kind, reason: longest.reason }, Math.floor(longest.ms / 1000)]];
    },
  );
  metrics.gauge(
    {
      name: 'easegress_operator_unread_inputs',
      help: 'Referenced objects, and kinds of policies of other controllers, that cannot be read, by kind.',
    },
    () => Array.from(Map.groupBy(source.unread(), String), ([kind, all]): Sample => [{ kind }, all.length]),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_namespaces_left_out',
      help: 'Watched namespaces that are not served, because they are gone or forbidden.',
    },
    () => source.leftOut.size,
  );
  metrics.gauge({ name: 'easegress_operator_api_reached', help: '1 while the API server is reachable.' }, () =>
    reach.state === 'away' ? 0 : 1,
  );
  metrics.counter(
    { name: 'easegress_operator_api_outages_total', help: 'Outages of the API server.' },
    () => reach.outages,
  );
  metrics.gauge({ name: 'easegress_operator_secrets', help: 'Secrets that objects refer to.' }, () => source.secrets);
}
