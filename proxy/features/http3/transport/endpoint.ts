// Drives one instance of the QUIC module: admits handshakes, hands finished ones to the listener, and runs one turn per loop
// iteration, so that all responses of that iteration share packets.
//
//   datagrams, timer, writes ─▶ wake ─▶ turn: events ─▶ connections read and write ─▶ packets ─▶ exchanges are reported

import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { contain, containBug } from '#proxy/common/process/contain.ts';
import type { TransportOwner } from '#proxy/listeners/transport.ts';
import type { Destination, UdpSockets } from '#proxy/listeners/udp/udp-sockets.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { http2Limits } from '#proxy/protocols/http2/limits.ts';
import { Http3Connection } from '../protocol/connection.ts';
import { errorCode } from '../protocol/frames.ts';
import type { AddStat } from '../stats.ts';
import { algorithmCodes } from './algorithms.ts';
import type { DatagramSender } from './datagram-sender.ts';
import { Handshake } from './handshake.ts';
import { ModuleConnection } from './module-connection.ts';
import { admission, bufferBytes, event, question, Quic, type QuicHost, type QuicSetup } from './module.ts';

export interface EndpointDeps {
  readonly owner: TransportOwner;
  readonly sockets: UdpSockets;
  readonly sender: DatagramSender;
  /** The port's Dispatcher, which knows the clients whose packets another proxy relays. */
  readonly dispatcher: {
    send(socket: number, data: Buffer, segment: number, to: Destination): void;
    clientAt(address: Address): Address | undefined;
  };
  readonly add: AddStat;
  /** The endpoint is unusable and must be disposed. */
  readonly onTrap: (reason: string) => void;
  /** The last connection has closed. */
  readonly onEmpty: () => void;
}

/** Above this many open handshakes, a client must first prove its address (RFC 9000 8.1.2). */
export const maxUnvalidated = 64;
/** Above this many open handshakes, clients are refused, and use TCP. Handshakes also get at most a quarter of the memory budget. */
export const maxHandshakes = 1024;
/**
 * An overloaded thread begins this many handshakes in one turn, and refuses the others. A QUIC handshake cannot wait in
 * the thread's backlog, because the module does its work as soon as it reads the datagram.
 */
const handshakesPerOverloadedTurn = 2;
const bytesOfHandshake = 64 * 1024;
/** Idle timeout of QUIC. Clients may ask for less, and so may `keepAliveTimeout`. */
const idleMs = 60_000;

/** A datagram whose Initial packet carries data is padded to this size (RFC 9000 14.1). */
const minInitialBytes = 1200;
/** The form of the header and the type of a long header, in the first byte (RFC 9000 17.2). */
const packetTypeBits = 0xb0;
const initialPacket = 0x80;

const connectionOwner = { work: 'connection' } as const;
const events = new Float64Array(bufferBytes / 8);
const eventBytes = Buffer.from(events.buffer);

export class Endpoint implements QuicHost {
  private readonly deps: EndpointDeps;
  private readonly quic: Quic;
  private tls: TlsContent | null = null;
  private readonly handshakes = new Map<number, Handshake>();
  private readonly connections = new Map<number, Http3Connection>();
  /** IDs of connections with work for the next turn. */
  private active = new Set<number>();
  /** The number of connections that the module is still opening or closing. */
  private pending = 0;
  private handshakesInTurn = 0;
  private reportedMemoryBytes = 0;
  private lastId = 0;
  /** The source and the socket of the datagram that the module is reading. */
  private from: Address = { host: '', port: 0 };
  private socket = 0;
  private awake = false;
  private disposed = false;
  private timer: NodeJS.Timeout | undefined;
  private timerAt = Number.POSITIVE_INFINITY;

  constructor(setup: QuicSetup, deps: EndpointDeps) {
    this.deps = deps;
    this.quic = new Quic(setup, this);
  }

  get accepts(): boolean {
    return this.tls !== null;
  }

  get hasConnections(): boolean {
    return this.connections.size > 0;
  }

  get isUnused(): boolean {
    return this.connections.size === 0 && this.pending === 0;
  }

  get memoryBytes(): number {
    return this.quic.memoryBytes;
  }

  /** Sets the TLS settings of new connections. With null, they are refused. */
  configure(tls: TlsContent | null): void {
    this.tls = null;
    if (tls === null) return;
    const codes = algorithmCodes(tls);
    for (const [at, code] of codes.entries()) this.quic.buffer.writeUInt16LE(code, at * 2);
    const { maxStreams, streamWindow, connectionWindow } = http2Limits;
    const probesMtu = this.deps.sender.forbidsFragmentation ? 1 : 0;
    const done = this.quic.call((quic) =>
      quic.configure(codes.length, maxStreams, streamWindow, connectionWindow, idleMs, probesMtu),
    );
    if (done !== 0) this.tls = tls;
  }

  receive(data: Uint8Array, from: Address, socket: number): number {
    this.from = from;
    this.socket = socket;
    this.wake();
    return this.quic.receive(data, from, socket);
  }

  findIssuer(packet: Uint8Array, idKeys: Uint8Array): number {
    return this.quic.findIssuer(packet, idKeys);
  }

  sweep(now: number): void {
    for (const [id, handshake] of this.handshakes) {
      if (now <= handshake.deadline) continue;
      handshake.report('timeout', 'the QUIC handshake took too long');
      this.reject(id, errorCode.noError);
    }
    this.deps.add('memory_bytes', this.memoryBytes - this.reportedMemoryBytes);
    this.reportedMemoryBytes = this.memoryBytes;
  }

  closeAll(): void {
    for (const connection of this.connections.values()) connection.close();
  }

  dispose(): void {
    this.disposed = true;
    clearTimeout(this.timer);
    for (const connection of this.connections.values()) {
      connection.onLost('the QUIC module failed');
      connection.afterTurn();
    }
    this.deps.add('connections', -this.connections.size);
    this.deps.add('memory_bytes', -this.reportedMemoryBytes);
    this.setPending(0);
  }

  // ── calls from the module ─────────────────────────────────────────────────────────────────────────────────────

  admit(validated: boolean): number {
    const { owner, sockets, add } = this.deps;
    const allowed = pressure.memory?.maxHandshakes ?? maxHandshakes;
    const max = Math.min(maxHandshakes, allowed, memoryBudget.limit / 4 / bytesOfHandshake);
    const lacksCpu =
      this.handshakesInTurn >= handshakesPerOverloadedTurn && owner.options.backlog?.isOverloaded === true;
    if (this.tls === null || this.pending >= max || lacksCpu) {
      add('refused_total', 1);
      return admission.refuse;
    }
    if (!validated && this.pending >= Math.min(maxUnvalidated, max / 2)) {
      add('retries_total', 1);
      return admission.retry;
    }
    do this.lastId = (this.lastId % 0x3fff_ffff) + 1;
    while (this.connections.has(this.lastId));
    const addresses = { from: this.from, localAddress: sockets.addresses[this.socket] ?? '' };
    this.handshakes.set(this.lastId, new Handshake(this.tls, owner, addresses));
    this.setPending(this.pending + 1);
    this.handshakesInTurn++;
    return this.lastId;
  }

  answer(asked: number, id: number, number: number, data: Buffer): Buffer | null {
    // An exception that passed through the module would cost all of its connections.
    return contain(
      connectionOwner,
      () => this.answerQuestion(asked, id, number, data),
      () => null,
    );
  }

  private answerQuestion(asked: number, id: number, number: number, data: Buffer): Buffer | null {
    if (asked !== question.address) return this.handshakes.get(id)?.answer(asked, number, data) ?? null;
    const client = this.deps.dispatcher.clientAt({ host: data.toString('latin1'), port: number });
    if (client !== undefined) this.connections.get(id)?.onMoved(client.host, client.port);
    this.deps.add('migrations_total', 1);
    return null;
  }

  send(socket: number, data: Buffer, segment: number, to: Destination): void {
    if (!this.isEarlyAck(data, to)) this.deps.dispatcher.send(socket, data, segment, to);
  }

  /**
   * Whether the datagram only acknowledges a part of a ClientHello. The other part may have reached another proxy, as
   * after a clash in conntrack. The client adopts the connection ID of the first reply, and would hang if its flow then
   * led to the other proxy. Without a reply, the client repeats the whole ClientHello along the settled path.
   */
  private isEarlyAck(data: Buffer, to: Destination): boolean {
    if (data.length >= minInitialBytes || ((data[0] ?? 0) & packetTypeBits) !== initialPacket) return false;
    return [...this.handshakes.values()].some((handshake) => handshake.awaitsHelloFrom(to));
  }

  /** Reports the trap later, because the code that called the module may be in the middle of a request. */
  onTrap(reason: string): void {
    setImmediate(() => {
      if (!this.disposed) this.deps.onTrap(reason);
    });
  }

  // ── turns ─────────────────────────────────────────────────────────────────────────────────────────────────────

  private wake(): void {
    if (this.awake) return;
    this.awake = true;
    setImmediate(this.turn);
  }

  private readonly turn = (): void => {
    if (this.disposed) return;
    const { quic, active } = this;
    for (let count = quic.call((each) => each.poll()); count > 0; count = quic.call((each) => each.poll())) {
      quic.buffer.copy(eventBytes, 0, 0, count * 8);
      for (let at = 0; at < count; at += 3) {
        const id = events[at + 1] as number;
        try {
          this.onEvent(events[at] as number, id, events[at + 2] as number);
        } catch (error) {
          this.fail(id, error);
        }
      }
    }
    this.active = new Set();
    this.awake = false;
    this.handshakesInTurn = 0;
    for (const id of active) {
      try {
        this.connections.get(id)?.turn();
      } catch (error) {
        this.fail(id, error);
      }
    }
    this.setTimer(quic.call((each) => each.flush(), -1));
    let hasClosed = false;
    for (const id of active) {
      try {
        if (this.connections.get(id)?.afterTurn() !== true) continue;
      } catch (error) {
        this.fail(id, error);
        continue;
      }
      hasClosed = this.connections.delete(id);
      this.deps.add('connections', -1);
    }
    this.setPending(Math.max(0, quic.call((each) => each.connections()) - this.connections.size));
    if (hasClosed && this.connections.size === 0) this.deps.onEmpty();
  };

  /** The fault boundary of a connection. The next turn reports its end. */
  private fail(id: number, error: unknown): void {
    containBug(connectionOwner, error);
    this.reject(id, errorCode.internalError);
    contain(connectionOwner, () => this.connections.get(id)?.onLost('internal error'));
    this.active.add(id);
  }

  private onEvent(kind: number, id: number, stream: number): void {
    if (kind === event.connected) return this.establish(id);
    const connection = this.connections.get(id);
    if (kind === event.closed) this.handshakes.delete(id);
    if (connection === undefined) return;
    if (kind === event.closed) connection.onLost('the QUIC connection was closed');
    else if (kind === event.opened) connection.onOpened(stream);
    else if (kind === event.readable) connection.onReadable(stream);
    else if (kind === event.writable) connection.onWritable(stream);
    else if (kind === event.stopped) connection.onStopped(stream);
    else connection.onFinished(stream);
  }

  private establish(id: number): void {
    const { owner, add } = this.deps;
    const handshake = this.handshakes.get(id);
    if (handshake === undefined) return;
    // The policy for clients may have changed during the handshake.
    if (this.tls === null || handshake.context !== owner.context) return this.reject(id, errorCode.noError);
    const quic = new ModuleConnection(this.quic, id, () => {
      this.active.add(id);
      this.wake();
    });
    const connection = owner.adopt(handshake.address, () => new Http3Connection(quic, owner.context, handshake.peer()));
    if (connection === null) return this.reject(id, errorCode.excessiveLoad);
    this.handshakes.delete(id);
    this.connections.set(id, connection);
    add('connections', 1);
    add('connections_total', 1);
  }

  private reject(id: number, code: number): void {
    this.handshakes.delete(id);
    this.quic.call((quic) => quic.close(id, code, 0));
    this.wake();
  }

  private setPending(count: number): void {
    if (count === this.pending) return;
    memoryBudget.connections += (count - this.pending) * bytesOfHandshake;
    this.deps.add('handshakes', count - this.pending);
    this.pending = count;
  }

  /** A timer that fires early only costs a turn, so a running timer is never postponed. */
  private setTimer(at: number): void {
    if (at < 0 || at >= this.timerAt) return;
    const left = at - performance.now();
    if (left <= 0) return this.wake();
    clearTimeout(this.timer);
    this.timerAt = at;
    this.timer = setTimeout(this.onTimer, Math.ceil(left)).unref();
  }

  private readonly onTimer = (): void => {
    this.timerAt = Number.POSITIVE_INFINITY;
    this.wake();
  };
}
