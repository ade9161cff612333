// A request that waits in the thread's backlog, because the current turn of the event loop has begun enough work. It has
// no route, ID or record yet, so refusing it costs a small part of what serving it would.

import type { HostQueue, Work } from '#proxy/listeners/overload/host-queue.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Exchange, ExchangeHandler, Outcome } from '#proxy/protocols/exchange/exchange.ts';
import { overloadedHead } from '#proxy/protocols/exchange/overloaded.ts';

/** What can happen to a queued request. These handlers of request.ts also create its record for the log and the metrics. */
export interface RequestOutcomes {
  readonly serve: ExchangeHandler;
  readonly refuse: ExchangeHandler;
  /** The client has left while the request was waiting. */
  readonly abandon: ExchangeHandler;
}

/** The size of one in this many responses corrects the estimated cost of its host. */
const sampleEvery = 8;

export class QueuedRequest implements Work {
  readonly since: number;
  isGone = false;
  private readonly exchange: Exchange;
  private readonly outcomes: RequestOutcomes;

  constructor(exchange: Exchange, outcomes: RequestOutcomes) {
    this.since = exchange.startedAt;
    this.exchange = exchange;
    this.outcomes = outcomes;
    exchange.onAbort = this.onAbort;
  }

  private readonly onAbort = (): void => {
    this.isGone = true;
    this.outcomes.abandon(this.exchange);
  };

  begin(queue: HostQueue): void {
    const { exchange } = this;
    this.outcomes.serve(exchange);
    if (queue.begun % sampleEvery === 0 && exchange.onDone !== null) exchange.onDone = sampling(queue, exchange.onDone);
  }

  /** Only the first refusal of a host in each second is logged, because a record costs more than the refusal. */
  refuse(queue: HostQueue): void {
    const { exchange } = this;
    if (queue.refused === 1) return this.outcomes.refuse(exchange);
    exchange.onAbort = null;
    exchange.respond(overloadedHead(exchange.head, exchange.version), null);
  }

  abort(): void {
    this.exchange.abort(new ProxyError('Internal', 'the request could not be started'));
  }
}

function sampling(queue: HostQueue, done: (outcome: Outcome) => void): (outcome: Outcome) => void {
  return (outcome) => {
    queue.noteSize(outcome.bytesIn + outcome.bytesOut);
    done(outcome);
  };
}
