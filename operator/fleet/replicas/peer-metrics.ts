// Replica metrics: which one leads, and whether the leader has reports on all proxies.

import type { Election } from '#operator/kubernetes/election/election.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { Peers } from './peers.ts';

export interface PeerCounts extends Pick<Peers, 'remote' | 'client'> {
  readonly election: Election;
  /** The acks of the whole fleet, as far as this replica knows. */
  readonly acks: () => AckState;
}

export function registerPeerMetrics(metrics: Metrics, { election, acks, remote, client }: PeerCounts): void {
  metrics.gauge({ name: 'easegress_operator_leader', help: '1 while this replica writes status.' }, () =>
    election.leading ? 1 : 0,
  );
  metrics.counter({ name: 'easegress_operator_lease_total', help: 'Leader election events of this replica.' }, () =>
    Object.entries(election.counts).map(([event, value]): Sample => [{ event }, value]),
  );
  metrics.gauge(
    { name: 'easegress_operator_replicas_reporting', help: 'Replicas that have reported all of their proxies.' },
    () => remote.reported().length,
  );
  metrics.gauge(
    { name: 'easegress_operator_remote_sessions', help: 'Proxies reported by other replicas.' },
    () => remote.count,
  );
  metrics.gauge(
    {
      name: 'easegress_operator_fleet_quarantined',
      help: 'Quarantined proxies of all replicas. Only the leader reports this.',
    },
    () =>
      election.leading
        ? [[{}, acks().sessions.filter(({ quarantined, noProxy }) => quarantined && noProxy !== true).length]]
        : [],
  );
  metrics.gauge(
    { name: 'easegress_operator_reports_to_leader', help: '1 while this replica reports its proxies to the leader.' },
    () => (client.connected === '' ? 0 : 1),
  );
  metrics.counter({ name: 'easegress_operator_peer_total', help: 'Events of the connection to the leader.' }, () =>
    Object.entries(client.counts).map(([event, value]): Sample => [{ event }, value]),
  );
}
