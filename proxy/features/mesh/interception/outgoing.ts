// Serves the connections that the application opens. The dialled address decides, never the Host header:
//
//   a Service of the mesh ─┬─ HTTP ─▶ its routes and policies, request by request
//                          └─ other ─▶ one of its Pods, in mutual TLS
//   a Pod of the mesh ─▶ that Pod, in mutual TLS
//   anything else ─▶ unchanged

import { sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import { maxDestinations, type MeshPart, type PortProtocol } from '#proxy/common/contract/units/mesh-unit.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { type Address, joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { sleep } from '#proxy/common/process/timers.ts';
import type { PendingConnection } from '#proxy/listeners/pending-connection.ts';
import type { ConnectionHandlers } from '#proxy/listeners/listener-options.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import { endpointServers } from '#proxy/upstream/connections/endpoint-servers.ts';
import { isLoopback } from './caller-address.ts';
import type { Destination } from './destinations.ts';
import { detect, silenceMs } from './detect.ts';
import { type InterceptionDeps, Relay, type RelayPlan, type RelayTarget } from './relay.ts';

/** How long the first connection to an address waits for an operator. */
export const resolveTimeoutMs = 10_000;
const maxAttempts = 3;
/** How long a sidecar delays its drain for connections that it has not passed on yet, and how often it checks. */
const settling = { maxMs: 3_000, intervalMs: 20 };

interface Dialling {
  readonly pending: PendingConnection;
  readonly handlers: ConnectionHandlers;
  readonly to: Address;
}

export class OutgoingInterceptor {
  private readonly deps: InterceptionDeps;
  /** Counts all connections, so that settle() can tell whether more are arriving. */
  private accepted = 0;
  /** Connections that wait for the operator's answer about their address, or for their first bytes. */
  private readonly undecided = new Set<PendingConnection>();

  constructor(deps: InterceptionDeps) {
    this.deps = deps;
  }

  accept(pending: PendingConnection, handlers: ConnectionHandlers, to: Address): void {
    const { destinations } = this.deps;
    const dialling = { pending, handlers, to };
    this.accepted++;
    // Relaying a connection that dialled the sidecar's own port, and so was not redirected, would cause a loop.
    const isOwn = isLoopback(to.host) || destinations.pod?.addresses.includes(to.host) === true;
    if (isOwn || !isLoopback(pending.socket.localAddress ?? '')) return pending.destroy();
    if (!destinations.mayBeInMesh(to.host)) return this.pass(dialling);
    this.undecided.add(pending);
    const timer = setTimeout(
      () => this.unresolved(dialling, `no operator has said whether ${to.host} is in the mesh`),
      resolveTimeoutMs,
    );
    const release = destinations.use(to.host, (destination) => {
      clearTimeout(timer);
      if (!pending.socket.destroyed) this.serve(dialling, destination);
    });
    pending.socket.once('close', () => {
      clearTimeout(timer);
      this.undecided.delete(pending);
      release?.();
    });
    if (release === null)
      this.unresolved(dialling, `the Pod has connections to ${maxDestinations} addresses of the cluster`);
  }

  /**
   * Resolves when the connections that the application has opened so far are passed on, also those in the kernel's queue. A
   * Job may have sent its data and exited, and a drain would close these connections with the data unread.
   */
  async settle(): Promise<void> {
    const end = performance.now() + settling.maxMs;
    let before: number;
    do {
      before = this.accepted;
      await sleep(settling.intervalMs);
    } while ((this.accepted > before || this.undecided.size > 0) && performance.now() < end);
  }

  around(next: ExchangeHandler): ExchangeHandler {
    return (exchange) => {
      const { localAddress, localPort } = exchange.peer;
      const destination = this.deps.destinations.find(localAddress);
      const host = destination?.type === 'serviceAddress' ? destination.ports[localPort]?.route?.host : undefined;
      // Aborting makes the client reconnect, and accept() then looks the address up again.
      if (host === undefined) return exchange.abort(new ProxyError('NoRoute', 'the Service has left the mesh'));
      exchange.head.destination = host;
      next(exchange);
    };
  }

  private serve(dialling: Dialling, destination: Destination): void {
    if (destination.type === 'serviceAddress') this.callService(dialling, destination);
    else if (destination.type === 'podAddress') this.callPod(dialling, destination);
    else this.pass(dialling);
  }

  private callService(dialling: Dialling, { service, ports }: MeshPart<'serviceAddress'>): void {
    const { pending, handlers, to } = dialling;
    const port = ports[to.port];
    if (port === undefined) return this.pass(dialling);
    detectHttp(pending, port.protocol, (http, first) => {
      this.undecided.delete(pending);
      if (http !== null) handlers.onStarted(pending, http, first);
      else
        this.relay(dialling, first, { ...this.planFor(service, this.pick(port.endpoints)), endpoints: port.endpoints });
    });
  }

  private callPod(dialling: Dialling, { service, meshId, ports, otherPorts }: MeshPart<'podAddress'>): void {
    const { host: address, port: dialled } = dialling.to;
    const configured = ports[dialled] ?? otherPorts;
    if (configured === 'plain') return this.pass(dialling);
    const port = configured === 'explicit' ? sidecarPorts.incoming : dialled;
    detectHttp(dialling.pending, configured === 'explicit' ? 'http' : configured, (http, first) => {
      const target = { address, port, meshId, ...(http === null ? { isOpaque: true } : { protocol: http }) };
      // If our TLS handshake comes late, the receiver mistakes us for a client that waits for the server. So try twice.
      this.relay(dialling, first, this.planFor(service, [target, target]));
    });
  }

  /**
   * The Pods to try, in random order unless the Service has `sessionAffinity: ClientIP`. Pods that have left a connection
   * attempt unanswered come last. A lone Pod is tried twice.
   */
  private pick(unit: string): RelayTarget[] {
    const { backends, destinations } = this.deps;
    const endpoints = backends.endpointsOf(unit);
    const rank = (ip: string): number =>
      endpoints?.affinity === 'client'
        ? Number.parseInt(shortDigest(`${destinations.pod?.audience} ${ip}`), 16)
        : Math.random();
    const now = backends.connectDeps.deadlines.now();
    const targets = endpointServers(endpoints, false)
      // Sidecars that do not intercept only take HTTP.
      .filter(({ port }) => port !== sidecarPorts.incoming)
      .map(({ ip, port, meshId, outside = false }) => ({
        address: ip,
        port,
        meshId,
        outside,
        isOpaque: true,
        isSilent: backends.queues.silent.isAvoided(joinHostPort(ip, port), now),
        rank: rank(ip),
      }))
      .toSorted((a, b) => Number(a.isSilent) - Number(b.isSilent) || a.rank - b.rank);
    return [...targets, ...targets].slice(0, maxAttempts);
  }

  private planFor(service: string, targets: readonly RelayTarget[]): RelayPlan {
    const { tally, destinations } = this.deps;
    return {
      targets: () => targets,
      connected(_, { meshId, address }) {
        if (destinations.pod?.addresses.includes(address) === true) return () => {};
        return tally.open('outgoing', service, meshId === undefined ? 'cleartext' : 'encrypted');
      },
    };
  }

  private pass(dialling: Dialling): void {
    const { host: address, port } = dialling.to;
    this.deps.tally.count('outgoing', 'cleartext');
    this.relay(dialling, null, { isDialled: true, targets: () => [{ address, port }] });
  }

  /** The address may be that of a strict service, so nothing is sent to it. */
  private unresolved(dialling: Dialling, reason: string): void {
    this.deps.tally.count('outgoing', 'unresolved');
    this.relay(dialling, null, { targets: () => new ProxyError('RouteUnavailable', reason) });
  }

  private relay({ pending, handlers }: Dialling, first: Buffer | null, plan: RelayPlan): void {
    this.undecided.delete(pending);
    handlers.onStream(pending, new Relay(this.deps, { ...plan, first }), null);
  }
}

function detectHttp(
  pending: PendingConnection,
  protocol: PortProtocol,
  then: (http: 'http1' | 'http2' | null, first: Buffer) => void,
): void {
  if (protocol === 'tcp') return then(null, Buffer.alloc(0));
  detect(pending, silenceMs[protocol], (found, first) =>
    then(found === 'http1' || found === 'http2' ? found : null, first),
  );
}
