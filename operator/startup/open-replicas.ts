// Sets up leader election by a Lease, and the replicas' reports to the leader about their proxies. Without a Pod
// namespace there is a single replica, which always writes. Called by the composition root.

import { readFile } from 'node:fs/promises';
import { bracketed } from '#proxy/common/primitives/net/address.ts';
import type { Admin } from '#proxy/common/process/admin.ts';
import { build } from '#proxy/common/process/build.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { joinElection, type Election } from '#operator/kubernetes/election/election.ts';
import { newHolderIdentity, readHolder } from '#operator/kubernetes/election/holder.ts';
import { soleLeadership, type Leadership } from '#operator/kubernetes/election/leadership.ts';
import { readyAddresses, readyReplicas } from '#operator/kubernetes/election/live-replicas.ts';
import { podHasEnded } from '#operator/kubernetes/election/pod-end.ts';
import { peerPath } from '#operator/fleet/replicas/messages.ts';
import { registerPeerMetrics } from '#operator/fleet/replicas/peer-metrics.ts';
import { startPeers, type Peers } from '#operator/fleet/replicas/peers.ts';
import { QuestionClient } from '#operator/fleet/replicas/question-client.ts';
import { questionHandler } from '#operator/fleet/replicas/question-handler.ts';
import { questionPath } from '#operator/fleet/replicas/question-messages.ts';
import { yieldWhenStalled } from '#operator/fleet/replicas/yielding.ts';
import type { FleetQuestions } from '#operator/fleet/publish/ask-fleet.ts';
import type { StreamHandler } from '#operator/fleet/publish/stream-handler.ts';
import type { Identity } from '#operator/fleet/identity/identity.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { OperatorSettings } from './settings/settings.ts';

export interface Replica {
  readonly leadership: Leadership;
  /** Null = there is one replica. */
  readonly elected: { readonly election: Election; readonly identity: string } | null;
}

interface Deps {
  readonly log: Log;
  /** Disposes of everything opened here. */
  readonly run: AsyncDisposableStack;
}

/** `trouble` returns what the leader notes on the Lease. */
export function joinReplicas(
  settings: OperatorSettings,
  client: ApiClient | null,
  { log, run, trouble }: Deps & { readonly trouble: () => string },
): Replica {
  const { podNamespace: namespace, podName, podUid, podAddress, release, listen } = settings;
  if (client === null || namespace === '') return { leadership: soleLeadership, elected: null };
  const host = bracketed(podAddress);
  const address = podAddress === '' ? '' : `${host}:${listen.port}`;
  const identity = newHolderIdentity({ uid: podUid === '' ? podName || 'operator' : podUid, address });
  const election = run.use(
    joinElection({
      client,
      place: { namespace, name: `${release}-leader` },
      identity,
      trouble,
      // The uid identifies the Pod only if both its name and its uid are known.
      pod: podUid === '' ? '' : podName,
      hasEnded: (name, holder, signal) =>
        podHasEnded(client, { namespace, name, uid: readHolder(holder)?.uid ?? '' }, signal),
      clock: systemClock,
      wallClock: () => Date.now(),
      random: Math.random,
      log,
    }),
  );
  return { leadership: election, elected: { election, identity } };
}

interface PeersDeps extends Deps {
  readonly client: ApiClient | null;
  readonly replica: Replica;
  readonly identity: Identity;
  readonly sessions: Sessions;
  readonly questions: FleetQuestions;
  readonly metrics: Metrics;
  readonly admin: Admin;
}

/**
 * Returns a check for whether this replica sends its proxies to other replicas because its watches have stalled. A lone
 * replica never does, because a stale configuration is better than none.
 */
export function openYielding(
  { elected }: Replica,
  stalled: () => boolean,
  { sessions, run }: { readonly sessions: Sessions; readonly run: AsyncDisposableStack },
): () => boolean {
  if (elected === null) return () => false;
  const endSessions = (): void => sessions.end('the watches of this replica have stalled; try another replica');
  const yielding = run.use(yieldWhenStalled({ ...elected, stalled, endSessions, clock: systemClock }));
  return () => yielding.yields;
}

interface OpenPeers {
  /** Null when there is a single replica. */
  readonly peers: Peers | null;
  /** The push port handlers for the other replicas, by path. */
  readonly handlers: ReadonlyMap<string, StreamHandler>;
}

export function openPeers(settings: OperatorSettings, deps: PeersDeps): OpenPeers {
  const { client, replica, identity: known, sessions, questions, metrics, admin, log, run } = deps;
  const { elected } = replica;
  if (client === null || elected === null || known.cluster === null) return { peers: null, handlers: new Map() };
  const { podNamespace: namespace, release, peerTokenFile } = settings;
  const service = { namespace, name: `${release}-operator` };
  const options = {
    ...elected,
    build,
    sessions,
    verifier: known.cluster.peers,
    readCa: () => known.authority.certificate,
    readToken: () => readFile(peerTokenFile, 'utf8'),
    liveReplicas: () => readyAddresses(client, service),
    readyReplicas: () => readyReplicas(client, service),
    clock: systemClock,
    random: Math.random,
    log,
  };
  const peers = run.use(startPeers(options));
  questions.others = run.use(new QuestionClient(options)).ask;
  const { election } = elected;
  const { remote, client: reporter } = peers;
  registerPeerMetrics(metrics, { election, acks: () => sessions.acks(), remote, client: reporter });
  admin.debug('replicas', () => [...remote.rows()]);
  admin.debug('leader', () => ({ leading: election.leading, leader: election.holder }));
  const handlers = new Map([
    [peerPath, peers.handler],
    [questionPath, questionHandler({ ...options, askOwn: questions.askOwn })],
  ]);
  return { peers, handlers };
}
