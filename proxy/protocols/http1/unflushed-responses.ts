// Responses that are completely queued, but that the kernel may not have accepted yet. They are reported to log and metrics
// once it has, or when the connection is lost.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { ServerExchange } from './server-exchange.ts';

export class UnflushedResponses {
  private exchanges: ServerExchange[] | null = null;

  add(exchange: ServerExchange): void {
    (this.exchanges ??= []).push(exchange);
  }

  settle(): void {
    const { exchanges } = this;
    if (exchanges === null) return;
    this.exchanges = null;
    for (const exchange of exchanges) exchange.settle();
  }

  /** Reports the responses of a closed connection. `cause` is null if no data was lost. */
  lose(cause: ProxyError | null): void {
    if (cause !== null && this.exchanges !== null) for (const exchange of this.exchanges) exchange.failure ??= cause;
    this.settle();
  }
}
