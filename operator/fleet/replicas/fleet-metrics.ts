import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { FleetSharing } from './fleet-sharing.ts';

export function registerFleetMetrics(
  metrics: Metrics,
  fleet: FleetSharing,
  leadership: { readonly leading: boolean },
): void {
  const leaders = (samples: () => Sample[]) => (): Sample[] => (leadership.leading ? samples() : []);
  metrics.gauge(
    {
      name: 'easegress_operator_fleet_requests',
      help: 'Requests in the last minute, by listener, at all proxies. Only the leader reports this.',
    },
    leaders(() =>
      fleet
        .states()
        .filter(({ topic }) => topic === 'requests')
        .flatMap(({ values }) => Object.entries(values))
        .map(([listener, value]): Sample => [{ listener }, Number(value)]),
    ),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_fleet_reporting',
      help: 'Proxies whose reports are part of the shared state, by topic. Only the leader reports this.',
    },
    leaders(() => [...proxiesOf(fleet)].map(([topic, proxies]): Sample => [{ topic }, proxies])),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_fleet_keys_dropped',
      help: 'Keys left out of the shared state because only the busiest ones are shared, by topic.',
    },
    leaders(() => [...fleet.dropped].map(([topic, keys]): Sample => [{ topic }, keys])),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_login_refresh_bytes',
      help: 'Memory for the refreshes of login sessions that the proxies share. Only the leader reports this.',
    },
    leaders(() => [[{}, fleet.refreshes.bytes]]),
  );
  metrics.counter(
    {
      name: 'easegress_operator_login_refreshes_dropped_total',
      help: 'Shared refreshes of login sessions that were forgotten early, because their namespace had too many.',
    },
    () => [[{}, fleet.refreshes.dropped]],
  );
}

function proxiesOf(fleet: FleetSharing): ReadonlyMap<string, number> {
  const proxies = new Map<string, number>();
  for (const state of fleet.states()) proxies.set(state.topic, (proxies.get(state.topic) ?? 0) + state.proxies);
  return proxies;
}
