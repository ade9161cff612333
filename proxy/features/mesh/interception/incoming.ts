// Serves the connections that reach the Pod. The application is called at the address that the client dialled, so a port
// on loopback stays private. It sees the address of the client (caller-address.ts).
//
//   mutual TLS with HTTP ─▶ the rule of the port: callers, methods, paths, rate limit
//   mutual TLS with TCP ──▶ only callers whose rights have no such limits
//   anything else ────────▶ reset if the port is strict, and otherwise unchanged

import { gatewayId } from '#proxy/common/contract/mesh-identity.ts';
import { probePort, sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import { fallbackPort, type PortPolicy } from '#proxy/common/contract/units/mesh-unit.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { unmapped } from '#proxy/common/primitives/net/ip.ts';
import type { PendingConnection } from '#proxy/listeners/pending-connection.ts';
import type { ConnectionHandlers } from '#proxy/listeners/listener-options.ts';
import { maxHandshakeMs } from '#proxy/listeners/listener.ts';
import type { StreamConnection } from '#proxy/listeners/stream-connection.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { ExchangeHandler, Peer, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { CallJudge } from '#proxy/runtime/request/listener-runtime.ts';
import type { OpenTunnel } from '#proxy/runtime/request/tunnels.ts';
import type { ClientTargets } from '#proxy/upstream/connections/relayed-pool.ts';
import type { OpenAs } from './caller-address.ts';
import { detect, silenceMs, tlsHandshake } from './detect.ts';
import { type InterceptionDeps, Relay } from './relay.ts';

const ownPorts: ReadonlySet<number> = new Set([
  sidecarPorts.admin,
  sidecarPorts.incoming,
  sidecarPorts.outgoing,
  probePort,
]);
const closedPort: PortPolicy = { protocol: 'tcp', strict: true, tcpCallers: [], limited: false };

/**
 * Settings for the upstreams that lead to the application. Each caller gets separate connections, which go to the
 * address and port that the caller dialled. Without `openAs`, the application sees the address of its own Pod.
 */
export function connectionsByCaller(openAs: OpenAs | null): ClientTargets {
  return {
    keyOf: (client) => `${client?.peerAddress} ${client?.localAddress} ${client?.localPort}`,
    targetOf: (endpoint, client) => ({
      ...endpoint,
      address: client?.localAddress ?? endpoint.address,
      port: client?.localPort ?? endpoint.port,
      open: openAs?.(client?.peerAddress ?? ''),
    }),
  };
}

export class IncomingInterceptor {
  private readonly deps: InterceptionDeps;
  /** Null if the application sees the address of its own Pod. */
  private readonly openAs: OpenAs | null;

  constructor(deps: InterceptionDeps, openAs: OpenAs | null) {
    this.deps = deps;
    this.openAs = openAs;
    deps.destinations.onPodChange = () => deps.tunnels.routesChanged(0);
  }

  accept(pending: PendingConnection, handlers: ConnectionHandlers, to: Address): void {
    const { socket } = pending;
    const { destinations, tally } = this.deps;
    // Packets that a neighbour routes through this Pod are redirected too. They must not be relayed.
    const isOwn =
      destinations.pod?.addresses.includes(to.host) === true || to.host === unmapped(socket.localAddress ?? '');
    if (!isOwn || ownPorts.has(to.port)) return pending.destroy();
    const before = this.policyOf(to.port);
    detect(pending, before.strict ? maxHandshakeMs : silenceMs[before.protocol], (found, first) => {
      const { protocol, strict, limited } = this.policyOf(to.port);
      if (found === 'meshHttp' || found === 'meshTcp') {
        if (found === 'meshTcp' || protocol === 'tcp')
          handlers.willTerminate(socket, this.relayTo(to, found === 'meshTcp'));
        return handlers.onTls(pending, first);
      }
      if (!strict) socket.once('close', tally.open('incoming', 'self', 'cleartext'));
      if (found !== 'opaque' && limited && !strict) handlers.onStarted(pending, found, first);
      else handlers.onStream(pending, this.relayTo(to, false, first), null);
    });
  }

  around(next: ExchangeHandler): ExchangeHandler {
    return (exchange) => {
      const { peer, head } = exchange;
      const refusal = this.chooseRule(head, peer);
      if (refusal !== null) return exchange.abort(this.refuse(refusal));
      head.isForApplication = true;
      next(exchange);
    };
  }

  /** Like around(), for a call that is already running. */
  judgeBefore(next: CallJudge): CallJudge {
    return (head, peer) => this.chooseRule(head, peer) ?? next(head, peer);
  }

  /** Sets the host by which the request is routed. Returns why the policy of the port refuses the request, or null. */
  private chooseRule(head: RequestHead, peer: Peer): string | null {
    const protocol = this.deps.destinations.pod?.ports[peer.localPort]?.protocol;
    head.destination = String(protocol === undefined || protocol === 'tcp' ? fallbackPort : peer.localPort);
    // A port that is declared as TCP may admit fewer callers than the fallback rule does.
    return peer.tls === undefined || protocol === 'tcp' ? this.refusalOf(peer) : null;
  }

  private relayTo({ host: address, port }: Address, confirms: boolean, first: Buffer | null = null): Relay {
    return new Relay(this.deps, {
      confirms,
      first,
      isDialled: true,
      targets: ({ peer }) => {
        const refusal = this.refusalOf(peer);
        return refusal === null ? [{ address, port, open: this.openAs?.(peer.address) }] : this.refuse(refusal);
      },
      refusalOf: (data, peer) => (confirms ? this.refusalOfTunnel(data, peer) : null),
      connected: (connection) => this.watch(connection),
    });
  }

  /** Ends the connection as soon as its port no longer admits it. Returns a function to call when it has closed. */
  private watch(connection: StreamConnection): () => void {
    const { tally, tunnels } = this.deps;
    if (connection.peer.tls !== undefined) tally.count('incoming', 'encrypted');
    const tunnel: OpenTunnel = {
      slot: -1,
      judge: () => {
        const reason = this.refusalOf(connection.peer);
        return reason === null ? null : { reason, ends: 'atOnce' };
      },
      end: ({ reason }) => connection.failed(this.refuse(reason)),
    };
    // The policy may have changed while the application was being connected.
    const revocation = tunnel.judge();
    if (revocation === null) tunnels.add(tunnel);
    else tunnel.end(revocation);
    return () => tunnels.remove(tunnel);
  }

  /** Why the policy of the port refuses a relayed connection from this peer, or null. */
  private refusalOf({ localPort: port, tls }: Peer): string | null {
    const { strict, tcpCallers } = this.policyOf(port);
    const caller = tls?.meshId;
    if (caller === undefined ? !strict : (tcpCallers?.includes(caller) ?? true)) return null;
    return caller === undefined
      ? `port ${port} is strict, and the caller has not used the mesh's mutual TLS`
      : `port ${port} admits no opaque TCP from ${caller}; add the caller to \`allow\`, without methods or paths`;
  }

  private refuse(reason: string): ProxyError {
    this.deps.tally.count('incoming', 'refused');
    return new ProxyError('IpDenied', reason);
  }

  /**
   * The application behind a strict HTTP port may trust the headers that name its caller. So no member of the mesh may
   * send requests to that port as opaque TCP, which the sidecar does not parse. TLS still passes, because many ports
   * that are named `http` serve TLS.
   */
  private refusalOfTunnel(first: Buffer, { localPort: port, tls }: Peer): ProxyError | null {
    const { strict, protocol } = this.policyOf(port);
    if (!strict || protocol !== 'http' || first[0] === tlsHandshake || tls?.meshId === gatewayId) return null;
    const reason = `port ${port} is a strict HTTP port, and ${tls?.meshId} has sent neither HTTP nor TLS; give the port \`appProtocol: tcp\` in its Service`;
    return this.refuse(reason);
  }

  private policyOf(port: number): PortPolicy {
    const { pod } = this.deps.destinations;
    return pod === null ? closedPort : (pod.ports[port] ?? pod.otherPorts);
  }
}
