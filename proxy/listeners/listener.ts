// A port on one thread: serves each connection that admission.ts lets in with TLS and the right protocol, and drains them
// at the end. Handler, settings and limits can change while it stays open. It closes only if its unit is removed or the
// process ends. Routes and pipelines are behind the handler.

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ListenerContent, TlsContent } from '#proxy/common/contract/units/units.ts';
import { nothingCut, type Cut } from '#proxy/protocols/exchange/cut.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { unwatchClock, watchClock, type Swept } from '#proxy/protocols/http/clock.ts';
import { copyClientAddress, type ServedConnection, type ServerContext } from '#proxy/protocols/http/server-context.ts';
import { readCheaply } from '#proxy/protocols/http/socket-events.ts';
import { startTimer, sleep } from '#proxy/common/process/timers.ts';
import { Admission, type AdmissionOwner, type ListenerCounters } from './admission.ts';
import { PendingConnection } from './pending-connection.ts';
import { type ListenAddress, ListenSockets } from './listen-sockets.ts';
import type { ListenerOptions } from './listener-options.ts';
import { MemorySweep } from './memory-sweep.ts';
import type { HandshakeSteps } from './overload/handshake-scheduler.ts';
import { StreamConnection, type StreamRoute } from './stream-connection.ts';
import { CertifiedConnections, isLasting } from './tls/certified-connections.ts';
import { closeAtExpiry, MeshAcceptor } from './tls/mesh-acceptor.ts';
import { limitsOf, policyOf, transportPolicyOf } from './port-policy.ts';
import { protocolOf, type ProtocolName, protocols } from './protocols.ts';
import type { ProxyHeaderAddresses } from './proxy-header.ts';
import { RawConnection, type RawService } from './raw-connection.ts';
import { type DispatcherOwner, TlsDispatcher } from './tls/tls-dispatcher.ts';
import type { Transport, TransportOwner } from './transport.ts';

export interface Listener {
  readonly port: number;
  readonly transport: Transport | undefined;
  readonly counters: ListenerCounters;
  update(content: ListenerContent): void;
  /** Connections whose host now has other TLS settings close after their current requests. */
  hostsChanged(): void;
  /** For a removed unit: answers 404 and closes for `graceMs`, then stops accepting. Running requests go on. */
  retire(graceMs: number): Promise<void>;
  /** Accepts connections for `graceMs`, then closes each after its next response, and all at `deadlineMs`. */
  drain(graceMs: number, deadlineMs: number): Promise<Cut>;
  close(): Promise<void>;
}

/** Tunnels are asked to close when a quarter of the drain time is left, or this much if that is less. */
const maxDisconnectMs = 5_000;
/** Shorter than the timeout for request heads, which may be typed by hand. */
export const maxHandshakeMs = 10_000;

/** Rejects with the system error if the address cannot be bound. */
export async function openListener(options: ListenerOptions): Promise<Listener> {
  const listener = new OpenListener(options);
  await listener.listen();
  return listener;
}

class OpenListener implements Listener, Swept, AdmissionOwner, DispatcherOwner, TransportOwner {
  port = 0;
  transport: Transport | undefined;
  readonly handshakeTimeout: number;
  readonly counters: ListenerCounters;
  readonly options: ListenerOptions;
  context: ServerContext;
  private readonly sockets: ListenSockets;
  private acceptor: TlsDispatcher | null = null;
  /** Set if the port does not speak HTTP. */
  private service: RawService | undefined;
  private isTcp = false;
  private readonly mesh: MeshAcceptor;
  /** Raw sockets during their TLS handshake. */
  private readonly handshakes = new Map<Socket, PendingConnection>();
  /** The TLS routes of sockets that are relayed as plain TCP after their handshake. */
  private readonly terminating = new WeakMap<Socket, StreamRoute>();
  private accepting = true;
  private content: ListenerContent;
  readonly open = new Set<ServedConnection>();
  private readonly certified: CertifiedConnections;
  private readonly admission: Admission;
  private readonly memory: MemorySweep;
  private onEmpty: (() => void) | null = null;

  constructor(options: ListenerOptions) {
    this.options = options;
    const { content, limits } = options;
    this.handshakeTimeout = Math.min(maxHandshakeMs, limits.headerTimeout);
    this.mesh = new MeshAcceptor(options.tls, this);
    this.mesh.mode = content.meshTls;
    this.content = content;
    // A service such as the MQTT broker logs the connections that it closes, so its port needs no second log line.
    this.certified = new CertifiedConnections(this.open, options.serviceOf?.(content) ? undefined : options.log);
    this.admission = new Admission(options, this);
    this.counters = this.admission.counters;
    this.memory = new MemorySweep(this.open, options);
    this.context = this.contextFor(content);
    this.updateLimits(content);
    this.sockets = new ListenSockets(
      (socket) => this.admission.accept(socket),
      // The loop continues with the next connection after any error. A lack of file descriptors is not reported here,
      // because libuv closes such connections itself (proxy/common/process/descriptors.ts).
      () => {},
    );
  }

  async listen(): Promise<void> {
    const { content, reusePort } = this.options;
    if (content.streams === 'udp') {
      this.transport = this.options.transportOf?.(content, this);
      await this.transport?.listen?.(content);
    } else await this.sockets.listen({ host: content.address, port: content.port, reusePort });
    this.port = this.sockets.port || content.port;
    watchClock(this);
  }

  get address(): ListenAddress {
    return { host: this.sockets.host, port: this.port, reusePort: this.options.reusePort };
  }

  get hasRelays(): boolean {
    return this.admission.hasRelays;
  }

  update(content: ListenerContent): void {
    if (policyOf(content) !== policyOf(this.content)) this.changePolicy(content);
    this.content = content;
    this.context.keepAlive = content.keepAlive;
    this.context.keepAliveTimeout = content.keepAliveTimeout;
    this.updateLimits(content);
    this.service = this.options.serviceOf?.(content);
    this.isTcp = content.streams === 'tcp';
    if (content.tls !== undefined) this.secure(content.tls);
    this.mesh.mode = content.meshTls;
    for (const connection of this.open) if (this.mesh.forbids(connection)) connection.close();
    this.transport ??= this.options.transportOf?.(content, this);
    this.transport?.update(content);
    this.admission.start();
  }

  /**
   * Closes the connections that were accepted under the former policy. If only the settings for client certificates
   * have changed, connections that do not speak HTTP stay open, and their certificates are checked again.
   */
  private changePolicy(content: ListenerContent): void {
    const keepsLasting = transportPolicyOf(content) === transportPolicyOf(this.content);
    this.context.closing = true;
    for (const connection of this.open) {
      if (keepsLasting && isLasting(connection)) continue;
      connection.close();
      if (connection instanceof StreamConnection) connection.leaveTunnel('route');
    }
    this.certified.update(content.tls);
    this.context = this.contextFor(content);
    this.acceptor?.dispose();
    this.acceptor = null;
  }

  hostsChanged(): void {
    for (const connection of this.open) this.closeIfOutdated(connection);
  }

  private closeIfOutdated(connection: ServedConnection): void {
    const tls = connection.peer?.tls;
    if (tls !== undefined && this.acceptor?.isOutdated(tls) === true) connection.close();
  }

  /** The limits of requests also apply to open connections, from their next request on. */
  private updateLimits(content: ListenerContent): void {
    this.admission.update(content);
    this.context.limits = limitsOf(this.options.limits, content.limits ?? {});
  }

  private secure(content: TlsContent): void {
    const { tls } = this.options;
    if (tls === undefined) throw new Error('the listener was opened without TLS settings');
    this.acceptor ??= new TlsDispatcher(content, tls, this, this.options.hostTls);
    this.acceptor.setDefault(content.defaultCertificate);
  }

  private contextFor(content: ListenerContent): ServerContext {
    const { handler, limits, onRefused = ignoreRefusal } = this.options;
    return {
      handler,
      scheme: content.protocol,
      limits,
      keepAlive: content.keepAlive,
      keepAliveTimeout: content.keepAliveTimeout,
      closing: false,
      clientOf: (address) => this.admission.clientOf(address),
      onRefused,
      onClosed: (connection) => this.onClosed(connection),
      onTunnelEnded: this.options.onTunnelEnded,
    };
  }

  async retire(graceMs: number): Promise<void> {
    this.context.handler = answerNotFound;
    this.context.closing = true;
    this.closeGracefully();
    await sleep(graceMs);
    this.stopAccepting();
  }

  async drain(graceMs: number, deadlineMs: number): Promise<Cut> {
    let cut = nothingCut();
    await sleep(graceMs);
    const disconnectMs = Math.min(maxDisconnectMs, deadlineMs / 4);
    const disconnect = startTimer(() => this.leaveTunnels(), deadlineMs - disconnectMs);
    const deadline = startTimer(() => (cut = this.destroyAll()), deadlineMs);
    this.context.closing = true;
    // Runs right after the loop has polled, so that connections already in the kernel's queue are accepted and not reset.
    await new Promise((resolve) => setImmediate(resolve));
    this.stopAccepting();
    this.closeGracefully();
    await this.empty();
    clearTimeout(disconnect);
    clearTimeout(deadline);
    return cut;
  }

  async close(): Promise<void> {
    this.stopAccepting();
    this.destroyAll();
    await this.empty();
  }

  sweep(now: number): void {
    this.memory.run(now, this.context.limits);
    this.acceptor?.forgetOldKeys();
    this.admission.sweep(now);
  }

  onStarted(pending: PendingConnection, protocol: ProtocolName, first: Buffer): void {
    if (this.mesh.refusesCleartext(pending)) return;
    this.open.delete(pending);
    this.serve(pending.socket, protocol).receive(first);
  }

  onTls(pending: PendingConnection, hello: Buffer): void {
    const refuse = (): void => this.admission.refuse(pending.socket, 'cpu');
    this.beginHandshake(pending, { begin: () => this.mesh.accept(pending, hello), refuse });
  }

  private beginHandshake(pending: PendingConnection, steps: HandshakeSteps): void {
    if (this.handshakes.size >= (pressure.memory?.maxHandshakes ?? Number.POSITIVE_INFINITY)) {
      // A stalled handshake gives up its place. Otherwise a few silent connections would close the port for everybody.
      const [oldest] = this.handshakes.values();
      if (oldest?.isHandshakeStalled !== true) return this.admission.refuse(pending.socket, 'memory');
      this.handshakes.delete(oldest.socket);
      this.admission.refuse(oldest.socket, 'memory');
    }
    pending.noteHandshake();
    this.handshakes.set(pending.socket, pending);
    if (this.options.handshakes === undefined) steps.begin();
    else this.options.handshakes.add(pending.socket, steps);
  }

  onSecure(raw: Socket, socket: TLSSocket): void {
    const pending = this.handshakes.get(raw);
    if (pending === undefined) {
      socket.destroy();
      return;
    }
    this.handshakes.delete(raw);
    pending.handedOver();
    this.open.delete(pending);
    copyClientAddress(socket, raw);
    const route = this.terminating.get(raw);
    if (route !== undefined) return this.relay(socket.pause(), route);
    if (this.service !== undefined) return void this.open.add(new RawConnection(socket, this.context, this.service));
    const connection = this.serve(socket, protocolOf(socket.alpnProtocol));
    closeAtExpiry(connection, socket);
    // The settings may have changed during the handshake.
    if (connection.peer?.tls?.clientPolicy !== undefined) this.closeIfOutdated(connection);
  }

  onStream(pending: PendingConnection, route: StreamRoute, rest: Buffer | null): void {
    pending.secure(rest);
    this.handshakes.delete(pending.socket);
    this.open.delete(pending);
    this.relay(pending.socket, route);
  }

  willTerminate(raw: Socket, route: StreamRoute): void {
    this.terminating.set(raw, route);
  }

  private relay(socket: Socket, route: StreamRoute): void {
    const connection = new StreamConnection(socket, this.context, route);
    this.open.add(connection);
    route.open(connection);
  }

  private serve(socket: Socket, protocol: ProtocolName): ReturnType<(typeof protocols)[ProtocolName]['serve']> {
    const connection = protocols[protocol].serve(socket, this.context, this.options);
    readCheaply(socket);
    this.open.add(connection);
    return connection;
  }

  onClosed(connection: ServedConnection): void {
    connection.memory?.close();
    if (connection instanceof PendingConnection) this.handshakes.delete(connection.socket);
    this.admission.release(connection);
    if (this.counters.open === 0) this.onEmpty?.();
    this.stopClock();
  }

  adopt<T extends ServedConnection>(address: string, create: () => T): T | null {
    const connection = this.admission.adopt(address, create);
    if (connection !== null) this.closeIfOutdated(connection);
    return connection;
  }

  onRelayed(pending: PendingConnection, relayed: ProxyHeaderAddresses | null, rest: Buffer): void {
    this.admission.onRelayed(pending, relayed, rest);
  }

  onUnrelayed(): void {
    this.admission.countRefused('header');
  }

  /** Starts to serve an admitted connection. `rest`: data that was already read, or null. */
  begin(pending: PendingConnection, rest: Buffer | null): void {
    if (this.options.intercept !== undefined) return this.options.intercept(pending, this);
    const { acceptor } = this;
    const route = this.isTcp ? (this.options.hostTls?.streamOf('') ?? null) : null;
    if (route !== null) return this.onStream(pending, route, rest);
    if (acceptor === null && this.service !== undefined) {
      pending.secure(rest);
      this.open.delete(pending);
      this.open.add(new RawConnection(pending.socket, this.context, this.service));
      return;
    }
    if (acceptor === null) {
      pending.admit(this.context.keepAliveTimeout);
      if (rest !== null && rest.length > 0) pending.receive(rest);
      return;
    }
    // A change of the port's policy closes the pending connections, so this acceptor cannot serve under an outdated one.
    const steps = acceptor.handshakeOf(pending, rest, () => this.admission.refuse(pending.socket, 'cpu'));
    this.beginHandshake(pending, steps);
  }

  private stopAccepting(): void {
    this.accepting = false;
    this.sockets.close();
    this.transport?.stop();
    for (const pending of this.admission.waiting) pending.close();
    this.stopClock();
  }

  private stopClock(): void {
    if (this.counters.open > 0 || this.accepting) return;
    unwatchClock(this);
    pressure.ports.delete(this.port);
    this.memory.keep(0);
    this.mesh.dispose();
    this.acceptor?.dispose();
  }

  /** Asks every connection to close after its current requests. */
  private closeGracefully(): void {
    for (const connection of this.open) connection.close();
  }

  private leaveTunnels(): void {
    for (const connection of this.open) connection.leaveTunnel?.('shutdown');
  }

  private destroyAll(): Cut {
    const cut = { ...nothingCut(), connections: this.counters.open };
    for (const pending of this.admission.waiting) pending.destroy();
    for (const connection of this.open) {
      connection.countCut(cut);
      connection.destroy();
    }
    return cut;
  }

  private async empty(): Promise<void> {
    if (this.counters.open === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.onEmpty = resolve;
    await promise;
  }
}

function ignoreRefusal(): void {}

function answerNotFound(exchange: Exchange): void {
  exchange.respond({ status: 404, reason: '', headers: new HeaderList() }, null);
}
