// Communication between operator replicas. The leader receives reports on the others' proxies and counts them; every
// other replica reports its own. The protocol is in messages.ts.
//
//   sessions ─▶ report ─▶ peer client ═▶ door ─▶ remote sessions ─▶ acks of the whole fleet ─▶ status of the leader

import type { Election } from '#operator/kubernetes/election/election.ts';
import { hostOf, readHolder } from '#operator/kubernetes/election/holder.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { StreamHandler } from '#operator/fleet/publish/stream-handler.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { IdentityVerifier } from '#operator/fleet/publish/verifier.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { FleetSharing } from './fleet-sharing.ts';
import type { FleetMessage } from './messages.ts';
import { PeerClient, type PeerClientOptions } from './peer-client.ts';
import { peerHandler } from './peer-handler.ts';
import { RemoteSessions } from './remote-sessions.ts';
import { FleetReport } from './report.ts';

export interface PeersOptions extends Omit<
  PeerClientOptions,
  'report' | 'onMessage' | 'onRefreshReply' | 'onLeaderLost'
> {
  readonly election: Pick<Election, 'leading' | 'holder' | 'former' | 'onChange' | 'onHolder' | 'expectHandover'>;
  readonly sessions: Sessions;
  readonly verifier: IdentityVerifier;
  /** Addresses, without a port, of the replicas that are ready now. */
  readonly liveReplicas: () => Promise<readonly string[]>;
  readonly clock: Clock;
  readonly log: Log;
}

export interface Peers extends AsyncDisposable {
  readonly handler: StreamHandler;
  readonly remote: RemoteSessions;
  readonly client: PeerClient;
  readonly fleet: FleetSharing;
  /** On the leader: whether every live replica has reported what its proxies run. */
  readonly complete: boolean;
  /** Calls `listener` each time `complete` becomes true. Returns an unsubscribe function. */
  onComplete(listener: () => void): () => void;
}

export function startPeers(options: PeersOptions): Peers {
  return new ReplicaPeers(options);
}

class ReplicaPeers implements Peers {
  readonly handler: StreamHandler;
  readonly remote: RemoteSessions;
  readonly client: PeerClient;
  readonly fleet: FleetSharing;
  private readonly options: PeersOptions;
  private readonly listeners = new Set<() => void>();
  private readonly stops: (() => void)[];
  /** The replicas that must report in this term; null = unknown. */
  private awaited: ReadonlySet<string> | null = null;
  private term = 0;
  private wasComplete = false;

  constructor(options: PeersOptions) {
    this.options = options;
    const { election, sessions, clock } = options;
    const report = new FleetReport(sessions);
    const replicas = new Set<(message: FleetMessage) => void>();
    this.fleet = new FleetSharing(sessions, clock, {
      get leading() {
        return election.leading;
      },
      sendToAll: (message) => replicas.forEach((send) => send(message)),
      sendToLeader: (message) => this.client.sendFleet(message),
      sendRefreshCall: (session, call) => this.client.sendRefreshCall(session, call),
    });
    this.client = new PeerClient({
      ...options,
      report,
      onMessage: (message) => this.fleet.onMessage(message),
      onRefreshReply: (session, reply) => sessions.find(session)?.sendRefreshReply(reply),
      onLeaderLost: () => election.expectHandover(),
    });
    this.remote = new RemoteSessions({
      views: sessions.views,
      clock,
      changed: (units) => {
        sessions.othersChanged(units);
        this.check();
      },
    });
    this.handler = peerHandler({ ...options, remote: this.remote, fleet: this.fleet, listeners: replicas });
    sessions.observe({
      others: () => this.remote.acks(),
      acked: () => {
        report.acked();
        this.client.poke();
      },
      published: (delta) => {
        report.published(delta);
        this.client.poke();
      },
    });
    this.stops = [
      election.onChange((leading) => void this.led(leading)),
      election.onHolder((holder) => this.client.follow(holder)),
      () => sessions.observe(null),
    ];
    this.client.follow(election.holder);
    void this.led(election.leading);
  }

  get complete(): boolean {
    const { awaited } = this;
    if (awaited === null) return false;
    const received = new Set(this.remote.reported().map(hostIn));
    return [...awaited].every((host) => received.has(host));
  }

  onComplete(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const stop of this.stops) stop();
    this.fleet[Symbol.dispose]();
    await this.client[Symbol.asyncDispose]();
  }

  private async led(leading: boolean): Promise<void> {
    const { election, identity, liveReplicas, log } = this.options;
    const term = ++this.term;
    this.awaited = null;
    this.wasComplete = false;
    if (!leading) return;
    const ignored = new Set([identity, election.former].map(hostIn));
    try {
      const live = await liveReplicas();
      if (term !== this.term) return;
      this.awaited = new Set(live.filter((host) => !ignored.has(host)));
      log.info({ replicas: [...this.awaited] }, 'waiting for reports of the other replicas');
    } catch (error) {
      log.warn({ err: error }, 'cannot list the other replicas; no proxy status is written for 10 s');
    }
    this.check();
  }

  private check(): void {
    if (this.wasComplete || !this.complete) return;
    this.wasComplete = true;
    for (const listener of this.listeners) listener();
  }
}

function hostIn(identity: string): string {
  return hostOf(readHolder(identity)?.address ?? '');
}
