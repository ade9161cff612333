// Connects a TCP or TLS connection to an endpoint of its route. If that fails, it tries another one of the same Service.
// Endpoints that are silent or have left the Service are handled as for HTTP, by proxy/upstream/health.

import type { SecureContext } from 'node:tls';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { StreamConnection, type StreamRoute } from '#proxy/listeners/stream-connection.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Outcome, Peer } from '#proxy/protocols/exchange/exchange.ts';
import type { Backends } from '#proxy/runtime/worker/thread-feature.ts';
import { connect, tlsContext, TlsTarget } from '#proxy/upstream/connections/connect.ts';
import { relayHeader } from '#proxy/upstream/connections/relay-header.ts';
import type { AwaitedCalls, AwaitingCall, Withdrawal } from '#proxy/upstream/health/awaited.ts';
import { isUnanswered } from '#proxy/upstream/health/silent.ts';
import { type CallHolder, shedCall } from '#proxy/upstream/resilience/shedding.ts';
import { type Endpoint, maxAttempts, nameOf, Session } from './session.ts';

/**
 * Caches one context for the TLS settings of each backend. An entry lives as long as the owner unit that has those
 * settings.
 */
const secureContexts = new WeakMap<object, SecureContext>();

/** The open connections of this thread to each backend that has any, by the name of its endpoints. */
const loads = new Map<string, CallHolder & { active: number }>();

function loadOf(name: string): CallHolder & { active: number } {
  return loads.get(name) ?? { name, title: name, content: { endpoints: name }, active: 0 };
}

export class TcpRoute implements StreamRoute, AwaitingCall {
  earlier: AwaitingCall | null = null;
  later: AwaitingCall | null = null;
  withdrawal: Withdrawal | null = null;
  endpoint = '';
  readonly terminates: boolean;
  readonly idleTimeout: number | undefined;
  private readonly session: Session;
  private readonly backends: Backends;
  private readonly tried: string[] = [];
  private connection: StreamConnection | null = null;
  private awaited: AwaitedCalls | null = null;
  private cancel: (() => void) | null = null;
  /** The protocol that was agreed with the client. */
  private protocol: string | undefined = undefined;

  constructor(session: Session, backends: Backends) {
    this.session = session;
    this.backends = backends;
    this.terminates = session.stream?.mode === 'terminate';
    this.idleTimeout = session.stream?.idleTimeout;
  }

  /** If the Service declares no protocol, ALPN is only answered for clients that require it: gRPC and PostgreSQL. */
  chooseProtocol(offered: readonly string[]): string | undefined {
    const { alpn } = this.session;
    const required = offered.includes('http/1.1') ? [] : ['h2', 'postgresql'];
    this.protocol = offered.find((name) => (alpn === undefined ? required.includes(name) : name === alpn));
    return this.protocol;
  }

  open(connection: StreamConnection): void {
    this.session.end = () => connection.leaveTunnel('route');
    const endpoints = this.session.admit(connection.peer.address);
    if (endpoints instanceof ProxyError) return connection.failed(endpoints);
    const load = loadOf(this.session.backend);
    // A route that has a port to itself may fill that port, because no other host would gain from a refusal.
    const refusal = shedCall(load, this.session.sharesPort ? { client: connection.peer } : {}, true);
    if (refusal !== null) return connection.failed(refusal);
    load.active++;
    loads.set(load.name, load);
    this.connection = connection;
    this.awaited = this.backends.streamsTo(this.session.backend);
    this.awaited.add(this);
    this.attempt(endpoints[0]);
  }

  close(peer: Peer, outcome: Omit<Outcome, 'status'>): void {
    this.cancel?.();
    this.awaited?.remove(this);
    const load = loadOf(this.session.backend);
    if (this.connection !== null && --load.active === 0) loads.delete(load.name);
    this.session.finish(peer, outcome);
  }

  get connecting(): boolean {
    return this.cancel !== null;
  }

  /**
   * A connection to a withdrawn endpoint is closed if this number stops changing. It is the bytes from the backend, or the
   * current time while no bytes can be expected: the client does not read, or it has sent nothing new and the Pod is only
   * unready. TCP keep-alive covers such idle connections.
   */
  get progress(): number {
    const { connection, session } = this;
    if (connection === null) return 0;
    const addresses = this.backends.endpointsOf(session.backend)?.addresses ?? [];
    const isIdle = !connection.clientSentLast && addresses.some((each) => nameOf(each) === this.endpoint);
    return isIdle || connection.backend?.isPaused() === true ? session.now() : (connection.backend?.bytesRead ?? 0);
  }

  abandonConnect(why: string): void {
    this.cancel?.();
    this.connectFailed(new ProxyError('ConnectFailed', why));
  }

  abandonAnswer(why: string): void {
    this.connection?.failed(new ProxyError('UpstreamTimeout', why));
  }

  moveIfSafe(why: string): void {
    if (this.connecting) this.abandonConnect(why);
  }

  private attempt(endpoint: Endpoint | undefined): void {
    const { connection, session } = this;
    if (endpoint === undefined || connection === null) return;
    const { silent } = this.backends.queues;
    const { host: address, port, outside = false, meshId } = endpoint;
    const version = session.stream?.proxyProtocol;
    const relay = version === undefined ? {} : { relay: relayHeader(version, connection.peer) };
    const tls = this.tlsTarget();
    if (tls instanceof ProxyError) return connection.failed(tls);
    const alpn = this.protocol === undefined ? [] : [this.protocol];
    const target = { address, port, outside, meshId, isOpaque: true, tls, alpn, protocol: 'http1', ...relay } as const;
    session.endpoint = endpoint;
    this.endpoint = nameOf(endpoint);
    this.cancel = connect(target, meshId === undefined ? connection.onread : null, this.backends.connectDeps, {
      connected: (socket) => {
        this.cancel = null;
        silent.answered(this.endpoint);
        session.count(null);
        connection.connected(socket);
      },
      failed: (error) => this.connectFailed(error),
    });
  }

  /** The TLS settings for the connection to the backend. Null if the gateway does not encrypt that connection. */
  private tlsTarget(): TlsTarget | ProxyError | null {
    const { tls } = this.session;
    if (tls === undefined) return null;
    try {
      const context = secureContexts.get(tls) ?? tlsContext(tls);
      secureContexts.set(tls, context);
      return new TlsTarget(context, tls.serverName ?? '', tls.verify, tls.subjectAltNames);
    } catch (error) {
      return new ProxyError('RouteUnavailable', `the backend's TLS settings are unusable: ${messageOf(error)}`);
    }
  }

  private connectFailed(error: ProxyError): void {
    const { session, endpoint, tried } = this;
    this.cancel = null;
    session.count(error);
    tried.push(endpoint);
    if (isUnanswered(error)) this.backends.queues.silent.avoid(endpoint, session.now());
    const other = session.candidates().find((each) => !tried.includes(nameOf(each)));
    if (other === undefined || tried.length === maxAttempts) return this.connection?.failed(error);
    this.attempt(other);
    if (isUnanswered(error)) this.awaited?.endpointSilent(endpoint);
  }
}
