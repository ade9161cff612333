// Brings each datagram of a port to the place that has its connection: this thread, another thread, or another proxy. If the
// connection has ended, the client gets a stateless reset, so that it can repeat its request at once (RFC 9000 10.3).
//
// Anyone who sees a packet can send a copy here, and a reset in response would let them end that connection (RFC 9000 21.11).
// So a reset is only sent if the connection has certainly ended. A peer that does not respond is no proof of that. There are
// three certain cases: the thread that issued the connection ID does not have the connection, that thread has closed the
// port, or the proxy that issued the ID has released its secret.

import type { Address } from '#proxy/common/primitives/net/address.ts';
import type { Destination, UdpSockets } from '#proxy/listeners/udp/udp-sockets.ts';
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
  /** The open dispatchers of this thread. A port that is removed and added again has two while its old connections drain. */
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

/** What a thread has done with a port. A thread that has not opened it yet counts as `open`, which is the safe side. */
const threadState = { open: 0, closed: 1, closedForGood: 2 } as const;
const maxDatagramBytes = 1500;

export class Dispatcher {
  private readonly port: PortParts;
  private readonly deps: DispatcherDeps;
  private readonly add: AddStat;
  private readonly keys: Buffer;
  /** By thread, in shared memory. */
  private readonly states: Int32Array;
  private readonly peerRelay: PeerRelay;
  private threadRelay: ThreadRelay | null = null;

  constructor(port: PortParts, deps: DispatcherDeps) {
    this.port = port;
    this.deps = deps;
    this.add = deps.add;
    this.keys = sharedKeysOf(port.secret);
    this.states = deps.shared(`http3/states ${port.name}`, maxThreads);
    this.peerRelay = new PeerRelay(port.address.host, this.keys, deps.add);
  }

  get isOpen(): boolean {
    return this.threadRelay !== null;
  }

  /** False once the port's secret may have been released. A new connection could then be reset by any proxy. */
  get mayOpen(): boolean {
    return Atomics.load(this.states, this.deps.index) !== threadState.closedForGood;
  }

  /** Call it before the port has an endpoint. */
  open(): void {
    const { deps, port } = this;
    Atomics.store(this.states, deps.index, threadState.open);
    this.threadRelay = new ThreadRelay(port.name, deps, (datagram) => this.onForwarded(datagram));
    deps.open.add(this);
    deps.peers.addOwn(this.keys, port.address);
  }

  /**
   * Call it after the last connection has ended. Returns true if the proxy is stopping and all its threads have closed the port,
   * so that its secret protects nothing any more.
   */
  close(isProxyStopping: boolean): boolean {
    const { deps, states } = this;
    if (!deps.open.delete(this)) return false;
    this.threadRelay?.close();
    this.threadRelay = null;
    this.peerRelay.close();
    if (this.twins().length > 0) return false;
    deps.peers.removeOwn(this.keys);
    Atomics.store(states, deps.index, isProxyStopping ? threadState.closedForGood : threadState.closed);
    const threads = Array.from({ length: deps.group.count }, (_, thread) => Atomics.load(states, thread));
    return threads.every((state) => state === threadState.closedForGood);
  }

  /** Lets the other proxies reset the port's connections. The operator would take seconds, so they are notified directly. */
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

  /** Sends `data` in datagrams of `segment` bytes, and does not keep it. */
  send(socket: number, data: Buffer, segment: number, to: Destination): void {
    const isSent = isAlias(to.address)
      ? this.peerRelay.reply(to.address, data, segment)
      : this.port.sender.send(socket, data, segment, to);
    if (!isSent) this.add('dropped_total', Math.ceil(data.length / segment));
  }

  /** The client behind an address that QUIC has validated. */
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

  private onReply(datagram: Buffer): void {
    const owner = this.deps.peers.named(ownerOf(datagram));
    const reply = owner === undefined ? null : unwrap(datagram, owner.keys);
    if (reply === null) return;
    const { client, localHost } = reply.path;
    const socket = this.port.sockets.addresses.indexOf(localHost);
    this.send(socket, reply.packet, reply.packet.length, { address: client.host, port: client.port });
  }

  /** Anyone can send such a datagram, so only the secret of a known port is taken. */
  private onReleased(datagram: Buffer): void {
    const { peers } = this.deps;
    const secret = releasedSecret(datagram);
    if (secret !== null && peers.named(nameOfKeys(sharedKeysOf(secret))) !== undefined) peers.release(secret);
  }

  /** Gives a packet to QUIC, and resets its connection if that has ended. Returns a thread to ask, or one of `reception`. */
  private offer(packet: Buffer, from: Address, socket: number): number {
    if (packet.length > maxDatagramBytes) return reception.taken;
    const result = this.port.endpoint()?.receive(packet, from, socket) ?? reception.taken;
    if (result === reception.taken || result === reception.foreignId) return result;
    if (result >= 0 && Atomics.load(this.states, result) === threadState.open) return result;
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

  /** The other dispatchers of this port in this thread. They have the same secret. */
  private twins(): Dispatcher[] {
    return [...this.deps.open].filter((other) => other !== this && other.port.name === this.port.name);
  }
}
