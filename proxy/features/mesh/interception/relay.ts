// An intercepted connection whose bytes pass unchanged: to another sidecar, to the application, or out of the mesh. Each
// gets a line in the access log, also if it is refused.

import { tunnelAccepted } from '#proxy/common/contract/mesh-identity.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import type { StreamConnection, StreamRoute } from '#proxy/listeners/stream-connection.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Outcome, Peer } from '#proxy/protocols/exchange/exchange.ts';
import { connectionRecord } from '#proxy/runtime/worker/connection-record.ts';
import type { ThreadContext } from '#proxy/runtime/worker/thread-feature.ts';
import { connect, type ConnectTarget } from '#proxy/upstream/connections/connect.ts';
import type { AwaitedCalls, AwaitingCall, Withdrawal } from '#proxy/upstream/health/awaited.ts';
import { isUnanswered } from '#proxy/upstream/health/silent.ts';
import type { ConnectionTally } from './connection-tally.ts';
import type { Destinations } from './destinations.ts';

/** The dependencies of the handler of the incoming or the outgoing listener. */
export interface InterceptionDeps extends Pick<ThreadContext, 'backends' | 'observer' | 'tunnels'> {
  readonly listener: string;
  readonly destinations: Destinations;
  readonly tally: ConnectionTally;
}

export type RelayTarget = Omit<ConnectTarget, 'tls' | 'protocol'> & Partial<Pick<ConnectTarget, 'protocol'>>;

export interface RelayPlan {
  /** The targets to try in this order, or why the client is refused. */
  targets(connection: StreamConnection): readonly RelayTarget[] | ProxyError;
  /** If the targets are the Pods of a Service: the name of the unit that lists them. */
  readonly endpoints?: string;
  /** What was read from the client to detect its protocol. */
  readonly first?: Buffer | null;
  /** The client chose the address itself, so `--allow-upstreams` and `--refuse-upstreams` do not apply. */
  readonly isDialled?: boolean;
  /** The client is a sidecar that waits for `tunnelAccepted`. */
  readonly confirms?: boolean;
  /**
   * Checks the first data that the client sends after it is connected. Returns the reason to refuse the client, or
   * null.
   */
  refusalOf?(first: Buffer, peer: Peer): ProxyError | null;
  /** Called once a target is connected. Returns a function to call when the connection has ended. */
  connected?(connection: StreamConnection, target: RelayTarget): () => void;
}

export class Relay implements StreamRoute, AwaitingCall {
  earlier: AwaitingCall | null = null;
  later: AwaitingCall | null = null;
  withdrawal: Withdrawal | null = null;
  endpoint = '';
  readonly terminates = false;
  /** As without a sidecar, only the two ends close an idle connection. */
  readonly idleTimeout = 0;
  private readonly deps: InterceptionDeps;
  private readonly plan: RelayPlan;
  private readonly time = Date.now();
  private readonly startedAt = performance.now();
  private connection: StreamConnection | null = null;
  private untried: RelayTarget[] = [];
  private awaited: AwaitedCalls | null = null;
  private cancelConnect: (() => void) | null = null;
  private onClose: (() => void) | undefined;
  private tags: string[] = [];

  constructor(deps: InterceptionDeps, plan: RelayPlan) {
    this.deps = deps;
    this.plan = plan;
  }

  chooseProtocol(): undefined {}

  refusalOf(first: Buffer): ProxyError | null {
    return this.connection && (this.plan.refusalOf?.(first, this.connection.peer) ?? null);
  }

  open(connection: StreamConnection): void {
    const targets = this.plan.targets(connection);
    if (targets instanceof ProxyError) return connection.failed(targets);
    this.connection = connection;
    this.untried = [...targets];
    if (this.plan.endpoints !== undefined) this.awaited = this.deps.backends.streamsTo(this.plan.endpoints);
    this.awaited?.add(this);
    this.tryNextTarget(null);
  }

  close(peer: Peer, { error, ...counts }: Omit<Outcome, 'status'>): void {
    this.cancelConnect?.();
    this.awaited?.remove(this);
    this.onClose?.();
    const { time, tags } = this;
    const authority = joinHostPort(peer.localAddress, peer.localPort);
    this.deps.observer.done({
      ...connectionRecord(this.deps.listener, error, peer),
      ...counts,
      method: 'CONNECT',
      scheme: 'tcp',
      target: authority,
      authority,
      time,
      durationMs: performance.now() - this.startedAt,
      tags,
    });
  }

  get connecting(): boolean {
    return this.cancelConnect !== null;
  }

  /**
   * If this stops growing after the Pod was withdrawn, the connection is reset unless the Pod is alive (liveness.ts). It only
   * stops while the client waits for an answer from a Pod that its Service no longer lists at all.
   */
  get progress(): number {
    const { connection, endpoint } = this;
    const { backends } = this.deps;
    const addresses = backends.endpointsOf(this.plan.endpoints ?? '')?.addresses ?? [];
    const isListed = addresses.some(({ ip, port }) => joinHostPort(ip, port) === endpoint);
    const awaitsLostPod = !isListed && connection?.clientSentLast === true && connection.backend?.isPaused() === false;
    return awaitsLostPod ? (connection.backend?.bytesRead ?? 0) : backends.connectDeps.deadlines.now();
  }

  abandonConnect(why: string): void {
    this.cancelConnect?.();
    this.tryNextTarget(new ProxyError('ConnectFailed', why));
  }

  abandonAnswer(why: string): void {
    this.connection?.failed(new ProxyError('UpstreamTimeout', why));
  }

  moveIfSafe(why: string): void {
    if (this.connecting) this.abandonConnect(why);
  }

  private tryNextTarget(lastError: ProxyError | null): void {
    const { connection } = this;
    const target = this.untried.shift();
    this.cancelConnect = null;
    if (connection === null) return;
    if (target === undefined)
      return connection.failed(lastError ?? new ProxyError('NoEndpoint', 'the Service has no ready Pod'));
    const { isDialled = false, confirms = false, first = null } = this.plan;
    const { connectDeps, queues } = this.deps.backends;
    const isPlain = target.meshId === undefined;
    this.endpoint = joinHostPort(target.address, target.port);
    this.tags = [`${isPlain ? 'TCP' : 'mutual TLS'} to ${this.endpoint}`];
    this.cancelConnect = connect(
      { tls: null, protocol: 'http1', ...target },
      isPlain && !confirms ? connection.onread : null,
      isDialled ? { ...connectDeps, policy: allowAll } : connectDeps,
      {
        connected: (socket) => {
          this.cancelConnect = null;
          queues.silent.answered(this.endpoint);
          if (confirms) socket.unshift(Buffer.of(tunnelAccepted));
          if (first !== null && first.length > 0) {
            socket.write(first);
            connection.clientSentLast = true;
          }
          connection.connected(socket);
          this.onClose = this.plan.connected?.(connection, target);
        },
        failed: (error) => {
          if (this.awaited !== null && isUnanswered(error))
            queues.silent.avoid(this.endpoint, connectDeps.deadlines.now());
          this.tryNextTarget(error);
        },
      },
    );
  }
}
