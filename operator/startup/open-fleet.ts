// Connects the control plane to the proxies, through the push server, and to the other replicas. Called by the
// composition root.

import { systemClock } from '#proxy/common/process/clock.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { FleetContext } from '#operator/extension.ts';
import { datedReader } from '#operator/control/loop/dated.ts';
import { registerFleetMetrics } from '#operator/fleet/replicas/fleet-metrics.ts';
import { staleMsOf, stalledKinds } from '#operator/control/sources/staleness.ts';
import { handOverInTrouble } from '#operator/fleet/replicas/hand-over.ts';
import { FleetSharing } from '#operator/fleet/replicas/fleet-sharing.ts';
import type { Peers } from '#operator/fleet/replicas/peers.ts';
import type { StreamHandler } from '#operator/fleet/publish/stream-handler.ts';
import type { Identity } from '#operator/fleet/identity/identity.ts';
import { registerPushMetrics } from '#operator/fleet/publish/push-metrics.ts';
import { startPushServer, type PushServer } from '#operator/fleet/publish/server.ts';
import type { OperatorSettings } from './settings/settings.ts';
import type { Control } from '#operator/control/control.ts';
import type { OperatorDeps } from './deps.ts';
import { followIdentity } from './open-identity.ts';
import { openPeers, openYielding, type Replica } from './open-replicas.ts';

export interface OpenFleetDeps extends OperatorDeps {
  readonly replica: Replica;
  readonly identity: Identity;
  readonly control: Control;
}

export interface OpenedFleet {
  /** Null when there is a single replica. */
  readonly peers: Peers | null;
  /** The push port handlers for the other replicas, by path. */
  readonly handlers: ReadonlyMap<string, StreamHandler>;
  readonly sharing: FleetSharing;
  /** Whether this replica leaves its proxies to the others because its watches have stalled. */
  readonly yields: () => boolean;
}

export function joinFleet(settings: OperatorSettings, deps: OpenFleetDeps): OpenedFleet {
  const { client, cluster, replica, control, leadership, metrics, run } = deps;
  const { sessions, questions, loop } = control;
  if (cluster !== null && replica.elected !== null) {
    const { election } = replica.elected;
    sessions.date(
      datedReader({ versions: () => cluster.versions(), quiet: () => loop.quiet, cluster: () => election.uid }),
    );
  }
  const { peers, handlers } = openPeers(settings, { ...deps, sessions, questions });
  const sharing = peers?.fleet ?? run.use(new FleetSharing(sessions, systemClock));
  registerFleetMetrics(metrics, sharing, leadership);
  metrics.counter(
    {
      name: 'easegress_operator_fleet_questions_total',
      help: 'Questions to all proxies: asked, shared with an earlier one, refused, or not answered by all.',
    },
    () => Object.entries(questions.counts).map(([event, value]): Sample => [{ event }, value]),
  );
  if (peers !== null) run.defer(peers.onComplete(() => control.writer?.refresh()));
  // Read the status that the previous leader wrote before writing our own.
  run.defer(leadership.onChange(() => loop.acked(sessions.acks(), 'all')));
  sessions.staleMs = () => staleMsOf(cluster);
  if (client !== null) {
    const hasOthers = replica.elected !== null;
    run.use(handOverInTrouble({ reach: client.reach, sessions, hasOthers, clock: systemClock }));
  }
  const stalled = (): boolean => stalledKinds(cluster, client).length > 0;
  return { peers, handlers, sharing, yields: openYielding(replica, stalled, { sessions, run }) };
}

/** Resolves when proxies can connect. */
export async function openPush(
  settings: OperatorSettings,
  { yields }: OpenedFleet,
  { verifier, handlers }: FleetContext['push'],
  deps: OpenFleetDeps,
): Promise<PushServer> {
  const { identity, metrics, log, run } = deps;
  const { sessions } = deps.control;
  const push = run.use(
    await startPushServer({
      address: settings.listen,
      certificate: () => identity.authority.issue(identity.names),
      verifier,
      sessions,
      unready: yields,
      handlers: handlers,
      log,
    }),
  );
  followIdentity(identity, { push, sessions, metrics, log: deps.log, run });
  registerPushMetrics(metrics, sessions, push);
  return push;
}
