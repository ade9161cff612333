// The listeners of a data thread. Ports are bound while a change is prepared, so that a failure rejects the unit in time.
// Requests that arrive before the commit wait. A removed listener answers 404 and closes connections during the grace
// period; if its unit comes back meanwhile, it reopens at once.
//
//   preparing ── commit ─▶ open ── removed ─▶ retired ── grace over ─▶ closed
//                            ▲────── unit came back ────────┘

import type { Rejection } from '#proxy/common/contract/messages.ts';
import type { ListenerContent, Unit } from '#proxy/common/contract/units/units.ts';
import type { StreamRoute } from '#proxy/listeners/stream-connection.ts';
import { sumOfCuts, type Cut } from '#proxy/protocols/exchange/cut.ts';
import type { Exchange, ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { connectionLimits, type ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import type { TunnelEnd } from '#proxy/protocols/http/server-context.ts';
import type { AddressSlots } from '#proxy/listeners/address-slots.ts';
import type { ClientSlots } from '#proxy/listeners/client-slots.ts';
import { statsOf, RequestCount } from '#proxy/listeners/stats.ts';
import { openListener, type Listener } from '#proxy/listeners/listener.ts';
import type { Backlog } from '#proxy/listeners/overload/backlog.ts';
import type { HandshakeScheduler } from '#proxy/listeners/overload/handshake-scheduler.ts';
import type { RawService } from '#proxy/listeners/raw-connection.ts';
import type { HostTlsSource } from '#proxy/listeners/tls/tls-dispatcher.ts';
import type { Transport, TransportOwner } from '#proxy/listeners/transport.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { type AddressTrust, addressTrustOf } from '#proxy/router/clients/real-ip.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import type { CallJudge, DescribeFailure, PortState, ShedRequest } from '#proxy/runtime/request/listener-runtime.ts';
import { createRequestHandler } from '#proxy/runtime/request/request.ts';
import type { Tunnels } from '#proxy/runtime/request/tunnels.ts';
import type { PipelineSlot } from '#proxy/router/pipeline-slot.ts';
import { bindRejection } from '#proxy/runtime/threads/bind-rejection.ts';
import { blockOf, connectionsKey } from '#proxy/runtime/threads/shared-memory.ts';
import type { BindAddress, SharedBlock } from '#proxy/runtime/threads/thread-messages.ts';
import type { Tracing } from '#proxy/telemetry/tracing/tracing.ts';
import type { Certificates } from './certificates.ts';
import { Challenges } from './challenges.ts';
import { connectionRecord } from './connection-record.ts';
import type { PortTls } from './port-tls.ts';
import type { Hosts } from './routes.ts';
import type { Staged } from './staged.ts';
import type { ListenerOptions } from '#proxy/listeners/listener-options.ts';
import type { Timer } from '#proxy/common/process/clock.ts';

/** Returns a handler that sees the requests of a listener before the router does. */
export type AroundHandler = (listener: string, next: ExchangeHandler, hosts: Hosts) => ExchangeHandler;

/** Called for errors outside of requests: slow heads, clients that stop reading, and lack of memory. */
export type Shed = ShedRequest | 'head' | 'reader' | 'greedy';

export interface PortDeps {
  /** Index of the data thread. Thread 0 has the listeners that cannot be shared. */
  readonly index: number;
  readonly reusePort: boolean;
  readonly observer: RequestObserver;
  readonly tracing?: Tracing;
  readonly http2?: ListenerOptions['http2'];
  readonly around?: AroundHandler | undefined;
  readonly failuresOf?: ((listener: string) => DescribeFailure) | undefined;
  readonly judgeOf?: ((listener: string, hosts: Hosts) => CallJudge | undefined) | undefined;
  readonly interceptOf?: ((listener: string) => ListenerOptions['intercept']) | undefined;
  readonly trustedPeers: CidrSet;
  readonly addressTrust?: AddressTrust | null;
  /** Default: true. */
  readonly requestIds?: boolean;
  /** Peers whose connections start with a PROXY protocol header. */
  readonly relays?: CidrSet;
  readonly optionalRelays?: CidrSet;
  readonly addressSlots?: AddressSlots;
  readonly clients?: ClientSlots;
  readonly backlog?: Backlog;
  readonly handshakes?: HandshakeScheduler;
  /** Called when load is shed. */
  readonly onShed?: (what: Shed) => void;
  readonly graceMs: number;
  /** Milliseconds until tunnels close after their route was removed. */
  readonly drainMs?: number;
  readonly onTunnelEnded?: (reason: TunnelEnd) => void;
  readonly limits?: Partial<ConnectionLimits>;
  readonly tls: PortTls;
  readonly log: Log;
  readonly timer: Timer;
}

/** The parts of the data plane that ports use. */
export interface PortScope {
  hosts(listener: string): Hosts;
  pipeline(name: string): PipelineSlot<PipelineInstance> | undefined;
  readonly certificates: Certificates;
  readonly tunnels: Tunnels;
  readonly challenges: Challenges;
  serviceOf(listener: string, content: ListenerContent): RawService | undefined;
  transportOf(content: ListenerContent, owner: TransportOwner, listener: string): Transport | undefined;
  streamOf(listener: string, content: ListenerContent, host: string): StreamRoute | undefined;
}

export class Ports {
  private readonly deps: PortDeps;
  private readonly scope: PortScope;
  private readonly ports = new Map<string, Port>();
  private readonly closing = new Set<Promise<void>>();

  constructor(deps: PortDeps, scope: PortScope) {
    this.deps = deps;
    this.scope = scope;
  }

  async prepare(
    unit: Unit<'listener'>,
    address: BindAddress,
    shared: readonly SharedBlock[],
  ): Promise<Staged | Rejection> {
    const { name, content } = unit;
    const present = this.ports.get(name);
    if (present !== undefined) return { commit: () => present.open(content), discard: () => undefined };
    if (content.placement === 'one' && this.deps.index > 0) return nothing;
    const block = blockOf(shared, connectionsKey + name);
    if (block === null) throw new Error(`no counter of connections for ${name}`);
    const {
      relays,
      optionalRelays = CidrSet.empty,
      addressTrust = null,
      addressSlots,
      clients,
      onShed,
      index,
    } = this.deps;
    const words = new Int32Array(block);
    const usual = { requests: new RequestCount(words, index), trustedPeers: this.deps.trustedPeers, addressTrust };
    const port: Port = new Port(name, (made) => this.handlerOf(made), usual);
    const tls = this.deps.tls.depsOf(name, this.scope.certificates.source(name));
    const alpn = this.scope.serviceOf(name, content)?.alpn;
    try {
      const listener = await openListener({
        ...(relays === undefined ? {} : { relays }),
        optionalRelays,
        // The sender of a datagram can be forged, and would use up the connections of that address.
        ...(addressSlots === undefined || content.streams === 'udp' ? {} : { addressSlots }),
        ...(clients === undefined ? {} : { clients }),
        ...(this.deps.http2 === undefined ? {} : { http2: this.deps.http2 }),
        backlog: this.deps.backlog,
        onHeadDropped: () => onShed?.('head'),
        onTunnelEnded: (reason) => this.deps.onTunnelEnded?.(reason),
        onReaderDropped: () => onShed?.('reader'),
        onGreedyEnded: () => onShed?.('greedy'),
        trustedPeers: this.deps.trustedPeers,
        content: { ...content, address: address.host, port: address.port },
        handler: port.handle,
        handshakes: this.deps.handshakes,
        intercept: this.deps.interceptOf?.(name),
        limits: { ...connectionLimits, ...this.deps.limits },
        reusePort: this.deps.reusePort,
        connections: words,
        share: 1 + index,
        stats: statsOf(words, index),
        log: this.deps.log,
        tls: alpn === undefined ? tls : { ...tls, alpn },
        serviceOf: (current) => this.scope.serviceOf(name, current),
        transportOf: (current, owner) => this.scope.transportOf(current, owner, name),
        hostTls: this.hostTlsOf(port),
        onRefused: (cause, peer) => this.deps.observer.done(connectionRecord(name, cause, peer)),
      });
      port.listener = listener;
    } catch (error) {
      return bindRejection(unit, address, error);
    }
    return {
      commit: () => {
        this.ports.set(name, port);
        port.open(content);
      },
      discard: () => this.track(port.listener?.close()),
    };
  }

  /** Must be called after a change of routes. */
  routesChanged(): void {
    for (const port of this.ports.values()) {
      const hasHostTls = this.scope.hosts(port.name).withTls > 0;
      if (hasHostTls || port.hadHostTls) port.listener?.hostsChanged();
      port.hadHostTls = hasHostTls;
    }
  }

  remove(name: string): void {
    const port = this.ports.get(name);
    if (port === undefined) return;
    const cancel = this.deps.timer(this.deps.graceMs, () => {
      this.ports.delete(name);
      this.track(port.listener?.retire(0));
    });
    port.retire(cancel, this.successorOf(port));
  }

  /** Finds a new listener for all addresses on the same port. The old one accepts for it until it closes. */
  private successorOf(port: Port): Port | null {
    for (const other of this.ports.values()) {
      if (other !== port && other.takesAll && other.listener?.port === port.listener?.port) return other;
    }
    return null;
  }

  async drain(graceMs: number, deadlineMs: number): Promise<Cut> {
    const draining = [...this.ports.values()].map((port) => port.listener?.drain(graceMs, deadlineMs));
    const cuts = await Promise.all(draining.filter((each) => each !== undefined));
    await Promise.all(this.closing);
    return sumOfCuts(cuts);
  }

  private track(closing: Promise<void> | undefined): void {
    if (closing === undefined) return;
    const tracked = closing.finally(() => this.closing.delete(tracked));
    this.closing.add(tracked);
  }

  private hostTlsOf(port: Port): HostTlsSource {
    const { challenges } = this.scope;
    const hosts = this.scope.hosts(port.name);
    return {
      any: () => hosts.withTls > 0 || port.content?.streams !== undefined || challenges.hasTlsChallenge,
      of: (host) => hosts.choose(host)?.content.tls,
      patternOf: (host) => hosts.patternOf(host),
      streamOf: (host) => (port.content === null ? null : (this.scope.streamOf(port.name, port.content, host) ?? null)),
      challengeOf: (host) => challenges.certificateOf(port.content?.gateway ?? '', host),
    };
  }

  private handlerOf(port: Port): ExchangeHandler {
    const { certificates } = this.scope;
    const { name } = port;
    const handler = createRequestHandler({
      certificateOf: (host) => certificates.table(name).select(host) ?? port.defaultCertificate,
      challengeOf: (host, target) => this.scope.challenges.answerOf(port.content?.gateway ?? '', host, target),
      name,
      port,
      requestIds: this.deps.requestIds ?? true,
      hosts: this.scope.hosts(name),
      tunnels: this.scope.tunnels,
      slot: (pipeline) => this.scope.pipeline(pipeline),
      observer: this.deps.observer,
      tracing: this.deps.tracing,
      backlog: this.deps.backlog,
      onShed: (what) => this.deps.onShed?.(what),
      describeFailure: this.deps.failuresOf?.(name),
      judgeCall: this.deps.judgeOf?.(name, this.scope.hosts(name)),
      now: () => performance.now(),
      wallClock: () => Date.now(),
    });
    return this.deps.around?.(name, handler, this.scope.hosts(name)) ?? handler;
  }
}

/** Requests that arrive between bind and commit wait here. */
const maxParked = 1024;

class Port implements PortState {
  readonly name: string;
  readonly requests: RequestCount;
  maxInFlight = 0;
  hadHostTls = false;
  trustedPeers: CidrSet;
  addressTrust: AddressTrust | null = null;
  private readonly usualTrust: CidrSet;
  private readonly usualAddressTrust: AddressTrust | null;
  listener: Listener | null = null;
  content: ListenerContent | null = null;
  transport: Transport | undefined = undefined;
  readonly handle: ExchangeHandler;
  private readonly serve: ExchangeHandler;
  private parked: Set<Exchange> | null = new Set();
  private current: ExchangeHandler;
  private cancelRetire: (() => void) | null = null;

  constructor(
    name: string,
    serve: (port: Port) => ExchangeHandler,
    { requests, trustedPeers, addressTrust = null }: Pick<PortState, 'requests' | 'trustedPeers' | 'addressTrust'>,
  ) {
    this.name = name;
    this.requests = requests;
    this.usualTrust = trustedPeers;
    this.usualAddressTrust = addressTrust;
    this.trustedPeers = trustedPeers;
    this.serve = serve(this);
    this.current = (exchange) => this.park(exchange);
    this.handle = (exchange) => this.current(exchange);
  }

  open(content: ListenerContent): void {
    this.cancelRetire?.();
    this.cancelRetire = null;
    this.current = this.serve;
    this.content = content;
    this.maxInFlight = content.limits?.requestsInFlight ?? 0;
    this.trustedPeers = content.trustedPeers === undefined ? this.usualTrust : new CidrSet(content.trustedPeers);
    this.addressTrust = content.realIpFrom === undefined ? this.usualAddressTrust : addressTrustOf(content);
    this.listener?.update(content);
    this.transport = this.listener?.transport;
    const waiting = this.parked;
    this.parked = null;
    for (const exchange of waiting ?? []) {
      exchange.onAbort = null;
      this.serve(exchange);
    }
  }

  get defaultCertificate(): string | null {
    return this.content?.tls?.defaultCertificate ?? null;
  }

  get takesAll(): boolean {
    return this.cancelRetire === null && this.content?.address === '' && this.content.streams === undefined;
  }

  /** `cancel` prevents the pending close. */
  retire(cancel: () => void, successor: Port | null): void {
    this.cancelRetire?.();
    this.cancelRetire = cancel;
    if (this.content !== null) this.listener?.update({ ...this.content, keepAlive: false });
    this.current =
      successor?.handle ??
      ((exchange) => exchange.respond({ status: 404, reason: '', headers: new HeaderList() }, null));
  }

  private park(exchange: Exchange): void {
    const { parked } = this;
    if (parked === null || parked.size >= maxParked) {
      exchange.respond({ status: 503, reason: '', headers: new HeaderList() }, null);
      return;
    }
    parked.add(exchange);
    exchange.onAbort = () => parked.delete(exchange);
  }
}

const nothing: Staged = { commit: () => undefined, discard: () => undefined };
