// Delivers each datagram of a port to the owner of its connection: this thread, another thread, or another proxy. If
// the connection has ended, the client gets a stateless reset, so that it can repeat its request at once (RFC 9000
// 10.3).
//
// Anyone who sees a packet can send a copy here, and could use a reset in response to end that connection (RFC 9000
// 21.11). So a reset is only sent if the connection has certainly ended. The silence of another proxy does not prove
// that. There are three certain cases: the thread that issued the connection ID does not have the connection, that
// thread has closed the port, or the proxy that issued the ID has released its secret.

import type { Address } from '#proxy/common/primitives/net/address.ts';
import type { Destination, UdpSockets } from '#proxy/listeners/udp/udp-sockets.ts';
import { CounterLease, type Counters, privateCounters } from '#proxy/common/process/counter-lease.ts';
import { type AddStat, maxThreads } from '../stats.ts';
import type { DatagramSender } from './datagram-sender.ts';
import type { Endpoint } from './endpoint.ts';
import { reception } from './module.ts';
import { kindOf, kinds, nameOfKeys, ownerOf, releasedSecret, releaseNotice, unwrap, wrap } from './peer-packets.ts';
import { isAlias, PeerRelay } from './peer-relay.ts';
import type { QuicPeers } from './peers.ts';
import { sharedKeysOf, statelessReset } from './port-keys.ts';
import { type Datagram, type RelayDeps, ThreadRelay } from './thread-relay.ts';

export interface DispatcherDeps extends RelayDeps {
  readonly peers: QuicPeers;
  /**
   * The open dispatchers of this thread. A port that is removed and added again has two dispatchers while its old
   * connections drain.
   */
  readonly open: Set<Dispatcher>;
}

export interface PortParts {
  readonly name: string;
  readonly address: Address;
  readonly secret: Buffer;
  readonly sockets: UdpSockets;
  readonly sender: DatagramSender;
  endpoint(): Endpoint | null;
}

/**
 * The state of a port in one thread. A thread that has not opened the port yet counts as `open`, so that no reset is
 * sent for it.
 */
const threadState = { open: 0, closed: 1, closedForGood: 2 } as const;
const maxDatagramBytes = 1500;

export class Dispatcher {
  private readonly port: PortParts;
  private readonly deps: DispatcherDeps;
  private readonly add: AddStat;
  private readonly keys: Buffer;
  /** The `threadState` of this port in each thread, in shared memory while this thread has a lease. */
  private states = privateCounters(maxThreads);
  private lease: CounterLease | null = null;
  private readonly peerRelay: PeerRelay;
  private threadRelay: ThreadRelay | null = null;

  constructor(port: PortParts, deps: DispatcherDeps) {
    this.port = port;
    this.deps = deps;
    this.add = deps.add;
    this.keys = sharedKeysOf(port.secret);
    this.peerRelay = new PeerRelay(port.address.host, this.keys, deps.add);
  }

  get isOpen(): boolean {
    return this.threadRelay !== null;
  }

  /** False once the port's secret may have been released. A new connection could then be reset by any proxy. */
  get mayOpen(): boolean {
    const lease = new CounterLease(this.port.name);
    const state = Atomics.load(this.sharedStates(lease).words, this.deps.index);
    lease.release();
    return state !== threadState.closedForGood;
  }

  private sharedStates(lease: CounterLease): Counters {
    return this.deps.shared(`http3/states ${this.port.name}`, maxThreads, lease);
  }

  /** Must be called before the port has an endpoint. */
  open(): void {
    const { deps, port } = this;
    this.lease = new CounterLease(port.name);
    this.states = this.sharedStates(this.lease);
    Atomics.store(this.states.words, deps.index, threadState.open);
    this.threadRelay = new ThreadRelay(port.name, deps, (datagram) => this.onForwarded(datagram));
    deps.open.add(this);
    deps.peers.addOwn(this.keys, port.address);
  }

  /**
   * Must be called after the port's last connection has ended. Returns true if the proxy is stopping and all its
   * threads have closed the port. The port's secret then protects no connection, and can be released.
   */
  close(isProxyStopping: boolean): boolean {
    if (!this.deps.open.delete(this)) return false;
    this.threadRelay?.close();
    this.threadRelay = null;
    this.peerRelay.close();
    const isLast = this.twins().length === 0 && this.markClosed(isProxyStopping);
    // The threads that close later must still see `closedForGood`.
    if (!isProxyStopping) this.lease?.release();
    return isLast;
  }

  private markClosed(isProxyStopping: boolean): boolean {
    const { deps, states } = this;
    deps.peers.removeOwn(this.keys);
    Atomics.store(states.words, deps.index, isProxyStopping ? threadState.closedForGood : threadState.closed);
    const threads = Array.from({ length: deps.group.count }, (_, thread) => Atomics.load(states.words, thread));
    return threads.every((state) => state === threadState.closedForGood);
  }

  /**
   * Sends the port's secret to the other proxies, so that they can reset its former connections. The secret goes to
   * them directly, because a report through the operator would take seconds.
   */
  async releaseSecret(): Promise<void> {
    const { peers } = this.deps;
    const notice = releaseNotice(this.port.secret);
    peers.release(this.port.secret);
    await Promise.all(peers.addresses.map((address) => this.peerRelay.send(notice, address)));
    this.peerRelay.close();
  }

  receive(data: Buffer, from: Address, socket: number): void {
    const kind = kindOf(data);
    if (kind === kinds.toOwner) this.onRelayed(data, from, socket);
    else if (kind === kinds.toClient) this.onReply(data);
    else if (kind === kinds.released) this.onReleased(data);
    else if (!isAlias(from.host)) this.onPacket(data, from, socket);
  }

  /** Sends `data` in datagrams of `segment` bytes. The caller may reuse `data` afterwards. */
  send(socket: number, data: Buffer, segment: number, to: Destination): void {
    const isSent = isAlias(to.address)
      ? this.peerRelay.reply(to.address, data, segment)
      : this.port.sender.send(socket, data, segment, to);
    if (!isSent) this.add('dropped_total', Math.ceil(data.length / segment));
  }

  /**
   * Returns the client's real address for an address that QUIC has validated, which may be the alias of a relayed path.
   */
  clientAt(address: Address): Address | undefined {
    return isAlias(address.host) ? this.peerRelay.clientOf(address.host) : address;
  }

  private onPacket(packet: Buffer, from: Address, socket: number): void {
    const result = this.offer(packet, from, socket);
    if (result === reception.foreignId) this.passToPeer(packet, from, socket);
    else if (result >= 0) this.forward(result, packet, from, socket);
  }

  /** A packet that another proxy has relayed is never relayed again, so it cannot loop. */
  private onRelayed(datagram: Buffer, relay: Address, socket: number): void {
    const relayed = unwrap(datagram, this.keys);
    if (relayed === null || relayed.path.relayPort === 0) return;
    for (const twin of this.twins()) twin.peerRelay.aliasOf(relayed.path, relay.host);
    const result = this.offer(relayed.packet, this.peerRelay.aliasOf(relayed.path, relay.host), socket);
    if (result >= 0) this.forward(result, datagram, relay, socket);
  }

  private onForwarded({ data, from, to }: Datagram): void {
    const socket = this.port.sockets.addresses.indexOf(to);
    if (socket !== -1) this.receive(Buffer.from(data.buffer, data.byteOffset, data.length), from, socket);
  }

  /** A released secret has crossed the network in clear text, so a signature with its keys no longer proves anything. */
  private onReply(datagram: Buffer): void {
    const owner = this.deps.peers.named(ownerOf(datagram));
    const reply = owner?.secret === null ? unwrap(datagram, owner.keys) : null;
    if (reply === null) return;
    const { client, localHost } = reply.path;
    const socket = this.port.sockets.addresses.indexOf(localHost);
    this.send(socket, reply.packet, reply.packet.length, { address: client.host, port: client.port });
  }

  /** Anyone can send a release notice, so a secret is only accepted if it belongs to a known port. */
  private onReleased(datagram: Buffer): void {
    const { peers } = this.deps;
    const secret = releasedSecret(datagram);
    if (secret !== null && peers.named(nameOfKeys(sharedKeysOf(secret))) !== undefined) peers.release(secret);
  }

  /**
   * Passes a packet to QUIC, and sends a stateless reset if its connection has ended. Returns the index of the thread
   * to forward the packet to, or a value of `reception`.
   */
  private offer(packet: Buffer, from: Address, socket: number): number {
    if (packet.length > maxDatagramBytes) return reception.taken;
    const result = this.port.endpoint()?.receive(packet, from, socket) ?? reception.taken;
    if (result === reception.taken || result === reception.foreignId) return result;
    if (result >= 0 && Atomics.load(this.states.words, result) === threadState.open) return result;
    const twinHasIt = ({ port }: Dispatcher): boolean =>
      port.endpoint()?.receive(packet, from, socket) === reception.taken;
    if (result >= 0 || !this.twins().some(twinHasIt)) this.reset(packet, this.port.secret, from, socket);
    return reception.taken;
  }

  private forward(thread: number, data: Buffer, from: Address, socket: number): void {
    this.threadRelay?.forward(thread, { data, from, to: this.port.sockets.addresses[socket] ?? '' });
  }

  private passToPeer(packet: Buffer, client: Address, socket: number): void {
    const { port } = this;
    const peer = this.deps.peers.find((idKeys) => port.endpoint()?.findIssuer(packet, idKeys) ?? -1);
    if (peer === undefined) return this.add('unknown_total', 1);
    if (peer.secret !== null) return this.reset(packet, peer.secret, client, socket);
    if (peer.address === null) return;
    const path = { client, localHost: port.sockets.addresses[socket] ?? '', relayPort: port.address.port };
    this.add('relayed_total', 1);
    void this.peerRelay.send(wrap(kinds.toOwner, peer.keys, path, packet), peer.address);
  }

  private reset(packet: Buffer, secret: Buffer, to: Address, socket: number): void {
    const reset = statelessReset(packet, secret);
    if (reset === null) return;
    this.add('resets_total', 1);
    this.send(socket, reset, reset.length, { address: to.host, port: to.port });
  }

  /** The other dispatchers of this port in this thread. They share this dispatcher's secret. */
  private twins(): Dispatcher[] {
    return [...this.deps.open].filter((other) => other !== this && other.port.name === this.port.name);
  }
}
