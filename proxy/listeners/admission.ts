// Decides whether a new connection of a listener is served, waits or is closed, and counts the connections.
//
//   file descriptors ─▶ limit of the port ─▶ PROXY header, from a relay ─▶ limit of the address ─▶ owner.begin()
//
// A relay is a load balancer that must start its connections with a PROXY header. An optional relay may omit the header,
// and is then an ordinary client with the limits of its address.

import type { Socket } from 'node:net';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import {
  addressOf,
  setClientAddress,
  type ServedConnection,
  type ServerContext,
} from '#proxy/protocols/http/server-context.ts';
import { CidrSet, clientNetwork } from '#proxy/common/primitives/net/ip.ts';
import { AddressLimiter, type AddressLimiterOwner } from './address-limiter.ts';
import { AddressSlots } from './address-slots.ts';
import { ClientSlots } from './client-slots.ts';
import { releaseSlot, takeSlot } from './connection-slots.ts';
import { IdleCloser } from './overload/idle-closer.ts';
import { statIndex, turnedAway, type TurnedAway } from './stats.ts';
import { PendingConnection, type PendingConnectionOwner } from './pending-connection.ts';
import type { ListenerOptions } from './listener-options.ts';
import type { ProxyHeaderAddresses } from './proxy-header.ts';

/** Connections of this thread. `open` includes `waiting`. */
export interface ListenerCounters {
  accepted: number;
  open: number;
  waiting: number;
  /** Closed before a request was read. */
  turnedAway: number;
}

export interface AdmissionOwner extends PendingConnectionOwner, Pick<AddressLimiterOwner, 'begin'> {
  readonly context: ServerContext;
  readonly port: number;
  /** The connections that count against the limit of the port. */
  readonly open: Set<ServedConnection>;
}

const unlimitedSlots = new AddressSlots(0);
const anyClients = new ClientSlots(0);

export class Admission implements AddressLimiterOwner {
  readonly counters: ListenerCounters = { accepted: 0, open: 0, waiting: 0, turnedAway: 0 };
  /** Connections above the limit of the port, oldest first. */
  readonly waiting = new Set<PendingConnection>();
  private readonly options: ListenerOptions;
  private readonly owner: AdmissionOwner;
  /** Ports with TLS or another protocol than HTTP let all connections wait until start(). */
  private ready: boolean;
  private maxConnections = 0;
  private relays: CidrSet = CidrSet.empty;
  private optionalRelays: CidrSet = CidrSet.empty;
  private trustedPeers: CidrSet = CidrSet.empty;
  private readonly addresses: AddressLimiter;
  private readonly clients: ClientSlots;
  private readonly stats: Int32Array;
  private readonly idle: IdleCloser;

  constructor(options: ListenerOptions, owner: AdmissionOwner) {
    const { content } = options;
    this.options = options;
    this.owner = owner;
    this.ready = (content.tls ?? content.streams ?? options.serviceOf?.(content)) === undefined;
    this.stats = options.stats ?? new Int32Array(statIndex.perThread);
    this.addresses = new AddressLimiter(
      options.addressSlots ?? unlimitedSlots,
      `${content.address}:${content.port}`,
      this,
    );
    this.clients = options.clients ?? anyClients;
    this.idle = new IdleCloser(owner.open, options, this.stats);
  }

  get hasRelays(): boolean {
    return this.relays.size > 0;
  }

  update(content: ListenerContent): void {
    const { limits, maxConnections, proxyProtocolFrom, trustedPeers, streams } = content;
    const { options } = this;
    // The server of a TCP route may speak first, so its client would never send the bytes that show whether there is a header.
    const optional = streams === 'tcp' ? [] : content.optionalProxyProtocolFrom;
    this.optionalRelays = optional === undefined ? (options.optionalRelays ?? CidrSet.empty) : new CidrSet(optional);
    this.relays = proxyProtocolFrom === undefined ? (options.relays ?? CidrSet.empty) : new CidrSet(proxyProtocolFrom);
    this.trustedPeers =
      trustedPeers === undefined ? (options.trustedPeers ?? CidrSet.empty) : new CidrSet(trustedPeers);
    this.addresses.setMax(limits?.connectionsPerAddress);
    this.maxConnections = maxConnections;
  }

  /** Called when the listener has all that it needs to serve connections. */
  start(): void {
    this.ready = true;
    if ((this.options.share ?? 1) === 1) {
      this.stats[statIndex.port] = this.owner.port;
      this.stats[statIndex.limit] = this.maxConnections;
    }
    this.admitWaiting();
  }

  sweep(now: number): void {
    this.addresses.sweep(now);
    // Other threads may have closed connections.
    if (this.ready && this.waiting.size > 0) this.admitWaiting();
    this.stats[statIndex.waiting] = this.counters.waiting;
    // The UDP port with the same number may belong to another listener, and its flows are never idle connections.
    if (this.options.content.streams !== 'udp') this.idle.sweep(now, this.owner.port, this.maxConnections);
  }

  /** Frees the slots of a closed connection. */
  release(connection: ServedConnection): void {
    this.counters.open--;
    this.clients.leave();
    if (this.waiting.delete(connection as PendingConnection)) {
      this.counters.waiting--;
    } else {
      this.owner.open.delete(connection);
      this.addresses.forget(connection);
      releaseSlot(this.options);
      if (this.waiting.size > 0) this.admitWaiting();
    }
  }

  accept(socket: Socket): void {
    this.counters.accepted++;
    // A waiting connection would also use a file descriptor.
    if (!this.clients.take()) return this.refuse(socket, 'descriptors');
    if (this.ready && takeSlot(this.options, this.maxConnections)) {
      this.counters.open++;
      this.admit(new PendingConnection(socket, this.owner));
    } else if (this.waiting.size < this.options.limits.maxWaiting) {
      this.counters.open++;
      this.counters.waiting++;
      this.waiting.add(new PendingConnection(socket, this.owner));
      this.stats[statIndex.waiting] = this.counters.waiting;
    } else {
      this.clients.leave();
      this.refuse(socket, 'port');
    }
  }

  /** Admits a connection of another transport, such as QUIC. It cannot wait, so at a limit the result is null. */
  adopt<T extends ServedConnection>(address: string, create: () => T): T | null {
    this.counters.accepted++;
    const leave = this.claim(address);
    if (typeof leave === 'string') {
      this.countRefused(leave);
      return null;
    }
    const connection = create();
    this.addresses.hold(connection, leave);
    this.counters.open++;
    this.owner.open.add(connection);
    return connection;
  }

  /** Takes all slots or none. Relays are refused: without a PROXY header, their clients would get their address. */
  private claim(address: string): (() => void) | TurnedAway {
    if (this.relays.has(address)) return 'header';
    const leave = this.addresses.claim(address);
    if (leave === null) return 'address';
    const hasDescriptor = this.clients.take();
    if (hasDescriptor && takeSlot(this.options, this.maxConnections)) return leave;
    if (hasDescriptor) this.clients.leave();
    leave();
    return hasDescriptor ? 'port' : 'descriptors';
  }

  refuse(socket: Socket, reason: TurnedAway): void {
    this.countRefused(reason);
    socket.destroy();
  }

  countRefused(reason: TurnedAway): void {
    this.counters.turnedAway++;
    const word = statIndex.turnedAway + turnedAway.indexOf(reason);
    this.stats[word] = (this.stats[word] as number) + 1;
  }

  private admit(pending: PendingConnection): void {
    this.owner.open.add(pending);
    if (this.relays.size > 0 && this.relays.has(addressOf(pending.socket))) {
      pending.awaitRelayed(this.owner.context.limits.headerTimeout, 'required');
    } else if (this.optionalRelays.size > 0 && this.optionalRelays.has(addressOf(pending.socket))) {
      pending.awaitRelayed(this.owner.context.limits.headerTimeout, 'optional');
    } else {
      this.addresses.enter(pending, null);
    }
  }

  onRelayed(pending: PendingConnection, relayed: ProxyHeaderAddresses | null, rest: Buffer): void {
    if (relayed !== null) setClientAddress(pending.socket, relayed);
    // The health checks of a relay do not count as a client. An optional relay that names no client counts as one.
    if (relayed === null && this.relays.has(addressOf(pending.socket))) this.begin(pending, rest);
    else this.addresses.enter(pending, rest);
  }

  /** The client address has reached its limit. */
  turnAway(pending: PendingConnection): void {
    this.refuse(pending.socket, 'address');
  }

  private admitWaiting(): void {
    for (const pending of this.waiting) {
      if (!takeSlot(this.options, this.maxConnections)) return;
      this.waiting.delete(pending);
      this.counters.waiting--;
      this.admit(pending);
    }
  }

  /** Trusted peers forward requests of many clients, so they never count as a client, even for their own requests. */
  clientOf(address: string): string {
    return this.trustedPeers.has(address) || this.relays.has(address) ? '' : clientNetwork(address);
  }

  begin(pending: PendingConnection, rest: Buffer | null): void {
    this.owner.begin(pending, rest);
  }
}
