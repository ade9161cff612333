// The datagrams between one client and one endpoint. The flow has a connected socket of its own, so only that endpoint can
// answer. It ends when it is idle, when the endpoint's port is closed, or when the endpoint no longer serves.

import { createSocket, type Socket } from 'node:dgram';
import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { maxQueuedBytes, noLookup } from '#proxy/listeners/udp/udp-sockets.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { clock } from '#proxy/protocols/http/clock.ts';
import type { ServedConnection } from '#proxy/protocols/http/server-context.ts';
import type { Backends } from '#proxy/runtime/worker/thread-feature.ts';
import { type Endpoint, Session } from './session.ts';

interface FlowDeps {
  readonly peer: Peer;
  readonly backends: Backends;
  /** Returns false if the datagram was dropped. */
  readonly reply: (data: Buffer) => boolean;
  readonly dropped: () => void;
  readonly closed: (flow: UdpFlow) => void;
}

/** Datagrams that wait while the socket connects, which takes one turn of the event loop. */
export const maxEarly = 64;
/** The idle timeout on a port that is closing: enough for an answer that is on its way. */
const closingIdleMs = 2000;

export class UdpFlow implements ServedConnection {
  readonly madeAt: number = Number.POSITIVE_INFINITY;
  readonly buffered = 0;
  readonly memory = null;
  private readonly session: Session;
  private readonly endpoint: Endpoint;
  private readonly deps: FlowDeps;
  private readonly socket: Socket;
  private early: Buffer[] | null = [];
  private idleTimeout: number;
  private usedAt = clock.now;
  /** The version of the Service's endpoints that isListed() has last searched. */
  private listed: EndpointsContent | null = null;
  private bytesIn = 0;
  private bytesOut = 0;
  private sent = 0;
  private received = 0;
  private ended = false;

  constructor(session: Session, endpoint: Endpoint, deps: FlowDeps) {
    this.session = session;
    this.endpoint = endpoint;
    this.deps = deps;
    this.idleTimeout = session.stream?.idleTimeout || Number.POSITIVE_INFINITY;
    session.endpoint = endpoint;
    session.end = () => this.destroy();
    this.socket = createSocket({ type: endpoint.host.includes(':') ? 'udp6' : 'udp4', lookup: noLookup });
    this.socket.on('message', (data) => {
      this.usedAt = clock.now;
      this.received++;
      if (deps.reply(data)) this.bytesOut += data.length;
      else deps.dropped();
    });
    // Deferred, because the socket can fail before the port knows the flow.
    this.socket.on('error', (error) => queueMicrotask(() => this.end(new ProxyError('ConnectFailed', codeOf(error)))));
    this.socket.once('connect', () => {
      for (const data of this.early ?? []) this.socket.send(data);
      this.early = null;
    });
    this.socket.connect(endpoint.port, endpoint.host);
  }

  get idleMs(): number {
    return clock.now - this.usedAt;
  }

  /** Whether it looks like a finished DNS lookup, which has one query for each address family. */
  get isAnswered(): boolean {
    return this.sent <= 2 && this.received === this.sent;
  }

  forward(data: Buffer): void {
    this.usedAt = clock.now;
    this.bytesIn += data.length;
    this.sent++;
    if (this.early === null && this.socket.getSendQueueSize() < maxQueuedBytes) this.socket.send(data);
    else if (this.early !== null && this.early.length < maxEarly) this.early.push(data);
    else this.deps.dropped();
  }

  sweep(): boolean {
    if (this.idleMs > this.idleTimeout || !this.isListed()) this.destroy();
    return false;
  }

  close(): void {
    this.idleTimeout = Math.min(this.idleTimeout, closingIdleMs);
  }

  leaveTunnel(): void {
    this.destroy();
  }

  countCut(cut: Cut): void {
    cut.tunnels++;
  }

  dropHead(): number {
    return 0;
  }

  destroy(): void {
    this.end(null);
  }

  /** A client that keeps sending would otherwise stay with a Pod that is gone or not ready. */
  private isListed(): boolean {
    const current = this.deps.backends.endpointsOf(this.session.backend);
    // If the endpoints unit is gone, the route has changed. The flow then ends after the drain time, like a tunnel.
    if (current === null || current === this.listed) return true;
    this.listed = current;
    return current.addresses.some(
      ({ ip, port, ready, terminating }) =>
        (ready || terminating) && ip === this.endpoint.ip && port === this.endpoint.port,
    );
  }

  private end(error: ProxyError | null): void {
    if (this.ended) return;
    this.ended = true;
    this.early = [];
    this.socket.close();
    this.session.count(error);
    this.session.finish(this.deps.peer, { bytesIn: this.bytesIn, bytesOut: this.bytesOut, error });
    this.deps.closed(this);
  }
}
