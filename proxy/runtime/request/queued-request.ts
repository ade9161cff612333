// A request that waits in the thread's backlog, because the current turn of the event loop has begun enough work. It has
// no route, ID or record yet, so refusing it costs a small part of what serving it would. Once it has begun, it is
// the account that its CPU time is charged to.

import type { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { type HostQueue, unroutedHost } from '#proxy/listeners/overload/host-queue.ts';
import type { Work } from '#proxy/listeners/overload/wait-queue.ts';
import { chargeTo, type CpuAccount } from '#proxy/protocols/exchange/cpu-meter.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type {
  Exchange,
  ExchangeHandler,
  Outcome,
  RequestHead,
  ResponseHead,
} from '#proxy/protocols/exchange/exchange.ts';
import { grpcAnswer, isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { ListenerRuntime } from './listener-runtime.ts';
import { isPlainChallenge } from './acme-challenges.ts';

/** What can happen to a queued request. These handlers of request.ts also create its record for the log and the metrics. */
export interface RequestOutcomes {
  readonly serve: ExchangeHandler;
  readonly refuse: ExchangeHandler;
  /** The client has left while the request was waiting. */
  readonly abandon: ExchangeHandler;
}

/** Writes and their encryption are batched for many requests, so their time is estimated from their size. */
const msPerByte = 2e-6;
const refusal: ResponseHead = { status: 503, reason: '', headers: HeaderList.of(['Retry-After', '1']) };
const grpcRefusal = grpcAnswer('Overloaded', refusal.status, refusal.headers);
const withoutHostName = /^(?:\[|[\d.:]*$)/;

/** A load balancer's checks by IP address, and challenges for solvers such as cert-manager, do not wait behind a rush. */
export function queueFor(backlog: Backlog, { hosts, name }: ListenerRuntime, head: RequestHead): HostQueue {
  const authority = head.destination ?? head.authority;
  const host = hosts.patternOf(authority);
  if (isPlainChallenge(head.target)) return backlog.queueOf(host, `challenges for ${host}`);
  if (host !== '*' && host !== unroutedHost) return backlog.queueOf(host);
  if (withoutHostName.test(authority)) return backlog.queueOf(host, `addresses of ${name}`);
  // Servers for any host are different sites if their ports differ.
  return backlog.queueOf(host, host === '*' ? name : host);
}

export class QueuedRequest implements Work, CpuAccount {
  readonly since: number;
  older: Work | null = null;
  newer: Work | null = null;
  private readonly exchange: Exchange;
  private readonly queue: HostQueue;
  private readonly owner: RequestOutcomes & { readonly backlog: Backlog };
  private usedMs = 0;

  constructor(exchange: Exchange, queue: HostQueue, owner: RequestOutcomes & { readonly backlog: Backlog }) {
    this.since = exchange.startedAt;
    this.exchange = exchange;
    this.queue = queue;
    this.owner = owner;
    exchange.onAbort = this.onAbort;
  }

  private readonly onAbort = (): void => {
    this.queue.remove(this);
    this.queue.departures++;
    this.owner.abandon(this.exchange);
  };

  begin(): void {
    const { exchange } = this;
    exchange.onAbort = null;
    chargeTo(this);
    this.owner.serve(exchange);
    if (exchange.onDone !== null) exchange.onDone = this.onDone.bind(this, exchange.onDone, performance.now());
  }

  charge(ms: number): void {
    this.usedMs += ms;
    this.owner.backlog.charge(this.queue, ms);
  }

  /** Only the first refusal of a host in each second is logged, because a record costs more than the refusal. */
  refuse(): void {
    const { exchange } = this;
    exchange.onAbort = null;
    if (this.queue.refused === 1) return this.owner.refuse(exchange);
    const { head, version } = exchange;
    const isGrpcCall = head.method === 'POST' && (version === '2' || version === '3') && isGrpc(head.headers);
    exchange.respond(isGrpcCall ? grpcRefusal : refusal, null);
  }

  abort(): void {
    this.exchange.abort(new ProxyError('Internal', 'the request could not be started'));
  }

  private onDone(record: (outcome: Outcome) => void, begunAt: number, outcome: Outcome): void {
    this.charge((outcome.bytesIn + outcome.bytesOut) * msPerByte);
    if (outcome.status !== 0) this.queue.noteCost(this.usedMs);
    // A client that has spent most of its time in the queue has given up on the proxy, and not on a slow backend.
    else if (performance.now() - begunAt < begunAt - this.since) this.queue.departures++;
    record(outcome);
  }
}
