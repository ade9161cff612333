// A UDP port. The datagrams of one client address and port are a flow, which the listener counts as a connection.

import type { RemoteInfo } from 'node:dgram';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import type { Transport, TransportOwner } from '#proxy/listeners/transport.ts';
import { type UdpOwner, UdpSockets } from '#proxy/listeners/udp/udp-sockets.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { type Swept, unwatchClock, watchClock } from '#proxy/protocols/http/clock.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';
import { type Endpoint, Session, type SessionDeps } from './session.ts';
import { UdpFlow } from './udp-flow.ts';

/** How often to look for new local addresses. */
const refreshMs = 10_000;
/** On a full port, a flow that has been idle this long gives way to a new one. Resolvers start a flow for each query. */
const yieldsAfterMs = 1000;
/** How many of the oldest flows one search for an idle flow checks. */
const maxProbes = 8;
/** Idle flows end while clients of any protocol use more than this share of their file descriptors. */
export const scarceShare = 0.75;
/** The flows of all ports never get more than this share, so that a burst of datagrams leaves room for TCP. */
export const maxFlowShare = 0.875;

export class UdpPort implements Transport, UdpOwner, Swept {
  private readonly deps: SessionDeps;
  private readonly owner: TransportOwner;
  private readonly name: string;
  private readonly flows = new Map<string, UdpFlow>();
  private sockets: UdpSockets | null = null;
  private port = 0;
  /** 0 until the unit is committed, and after a stop. */
  private maxFlows = 0;
  private stopped = false;
  private bindError: Error | null = null;
  private refreshAt = 0;
  private readonly logThrottle = new Throttle(1000);

  constructor(deps: SessionDeps, owner: TransportOwner, name: string) {
    this.deps = deps;
    this.owner = owner;
    this.name = name;
  }

  async listen({ address, port }: ListenerContent): Promise<void> {
    this.port = port;
    this.sockets = new UdpSockets({ host: address || '::', port, reusePort: false }, this);
    await this.sockets.refresh();
    if (this.bindError !== null) {
      this.sockets.close();
      throw this.bindError;
    }
    watchClock(this);
  }

  update({ maxConnections }: ListenerContent): void {
    this.maxFlows = this.stopped ? 0 : maxConnections;
  }

  stop(): void {
    this.stopped = true;
    this.maxFlows = 0;
    for (const flow of this.flows.values()) flow.close();
    this.closeIfUnused();
  }

  sweep(now: number): void {
    this.freeDescriptors();
    if (now < this.refreshAt || this.stopped) return;
    this.refreshAt = now + refreshMs;
    try {
      void this.sockets?.refresh();
    } catch (error) {
      this.deps.log.warn({ listener: this.name, err: error }, 'cannot list the local addresses for a UDP port');
    }
  }

  /** An IPv6 address cannot be bound while the system checks it for duplicates. The next refresh binds it. */
  onBindError(address: string, error: Error): void {
    if (codeOf(error) !== 'EADDRNOTAVAIL' || this.sockets?.addresses.join() === address) this.bindError ??= error;
  }

  onDatagram(data: Buffer, from: RemoteInfo, socket: number): void {
    const key = `${from.address} ${from.port} ${socket}`;
    (this.flows.get(key) ?? this.open(key, from, socket))?.forward(data);
  }

  private open(key: string, from: RemoteInfo, socket: number): UdpFlow | null {
    const { deps, sockets, name: listener } = this;
    if (this.maxFlows === 0 || sockets === null || from.port === 0) return null;
    const { address, port } = from;
    const peer = { address, port, localAddress: sockets.addresses[socket] ?? '', localPort: this.port };
    const session = new Session(deps, {
      listener,
      host: '',
      owner: deps.hosts(listener).chooseStream(''),
      scheme: 'udp',
    });
    if (this.flows.size >= Math.min(this.maxFlows, session.stream?.maxConnections ?? Infinity)) this.evict();
    if (this.isShareUsed) this.evict(true);
    if (this.isShareUsed)
      return this.refuse(session, peer, new ProxyError('Overloaded', 'flows use their share of the file descriptors'));
    const endpoint = this.endpointOf(session, address);
    if (endpoint instanceof ProxyError) return this.refuse(session, peer, endpoint);
    const flow = this.owner.adopt(address, () => {
      return new UdpFlow(session, endpoint, {
        peer,
        backends: deps.backends,
        dropped: deps.dropped,
        reply: (data) => sockets.send(socket, data, data.length, from),
        closed: (closed) => {
          this.flows.delete(key);
          deps.udpFlows.open--;
          this.owner.context.onClosed(closed);
          this.closeIfUnused();
        },
      });
    });
    if (flow === null) return this.refuse(session, peer, new ProxyError('Overloaded', 'the port has too many flows'));
    deps.udpFlows.open++;
    this.flows.set(key, flow);
    return flow;
  }

  private endpointOf(session: Session, client: string): Endpoint | ProxyError {
    const found = session.admit(client);
    if (found instanceof ProxyError) return found;
    const { policy } = this.deps.backends.connectDeps;
    const allowed = found.find(({ host, outside }) => policy.allows(host, outside));
    return allowed ?? new ProxyError('ConnectForbidden', `${found[0]?.host} is a forbidden address`);
  }

  /** Each dropped datagram is counted, but a flood must not fill the access log. */
  private refuse(session: Session, peer: Peer, error: ProxyError): null {
    const now = performance.now();
    const isLogged = this.logThrottle.allows(now);
    session.finish(peer, { error, bytesIn: 0, bytesOut: 0, isLogged });
    return null;
  }

  private get isShareUsed(): boolean {
    return this.deps.udpFlows.open >= maxFlowShare * (this.owner.options.clients?.max || Infinity);
  }

  private freeDescriptors(): void {
    const { clients } = this.owner.options;
    if (clients === undefined || clients.max === 0) return;
    for (const flow of this.flows.values()) {
      if (clients.open <= scarceShare * clients.max) return;
      if (flow.idleMs >= yieldsAfterMs) flow.destroy();
    }
  }

  /** A flow that is in use moves to the end, so the next search starts with others. */
  private evict(alsoAnswered = false): void {
    let probes = 0;
    for (const [key, flow] of this.flows) {
      if (flow.idleMs >= yieldsAfterMs || (alsoAnswered && flow.isAnswered)) return flow.destroy();
      this.flows.delete(key);
      this.flows.set(key, flow);
      if (++probes === maxProbes) return;
    }
  }

  private closeIfUnused(): void {
    if (!this.stopped || this.flows.size > 0) return;
    unwatchClock(this);
    this.sockets?.close();
  }
}
