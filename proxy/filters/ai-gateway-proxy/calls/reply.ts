// The response to the client. It outlives the attempts at providers, because keep-alive comments can start an event
// stream before any provider has answered.

import type { Deferred, FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { noBody } from '#proxy/protocols/exchange/body-relay.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { maxRetryWaitMs } from '#proxy/toolkit/consumers/refusals.ts';
import { baseOf, UpstreamResponse } from '#proxy/toolkit/pools/upstream-response.ts';
import { type Api, type ApiError, errorBody, errorEvents } from '../formats/apis.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';
import type { expandedAiGatewaySchema } from '../schema.ts';

type Result = ResultOf<typeof expandedAiGatewaySchema>;

const comment = Buffer.from(': keep-alive\n\n');

export class Reply implements Body {
  readonly length = -1;
  /** The status that was sent; 0 until then. */
  status = 0;
  private readonly ctx: RequestContext;
  private readonly deferred: Deferred;
  private readonly onCancel: (cause: ProxyError | null) => void;
  private isEventStream = false;
  private sink: BodySink | null = null;
  private source = noBody;
  private paused = false;
  /** The chunks, or the error, that wait for the client. Null marks the end of the body. */
  private readonly queue: (Buffer | ProxyError | null)[] = [];
  private wroteAt = 0;
  private stopKeepAlive = (): void => {};

  constructor(ctx: RequestContext, onCancel: (cause: ProxyError | null) => void) {
    this.ctx = ctx;
    this.onCancel = onCancel;
    this.deferred = ctx.defer({
      aborted: (cause) => {
        this.cancel(cause);
        return 'clientError';
      },
    });
    ctx.onDone(() => this.cancel(null));
  }

  sendWhole(status: number, headers: HeaderList, body: Buffer, result: Result = ''): void {
    this.stopKeepAlive();
    this.respond(status, headers, new BufferBody(body), result);
  }

  /** Sends an error response. If the response has begun, an event stream gets an error event, and any other body is aborted. */
  fail(api: Api, error: ApiError, cause: ProxyError, result: Result): void {
    if (error.events !== '') this.openEvents();
    if (this.status !== 0) {
      if (this.isEventStream) this.push(Buffer.from(error.events || errorEvents(api, error)));
      return this.push(this.isEventStream ? null : cause);
    }
    const headers = jsonHeaders();
    if (error.retryAfterMs > 0) headers.set('Retry-After', String(Math.ceil(error.retryAfterMs / 1000)));
    // SDKs would otherwise sleep until the end of the month.
    if (error.retryAfterMs > maxRetryWaitMs) headers.set('X-Should-Retry', 'false');
    if (error.status === 401) headers.set('WWW-Authenticate', 'Bearer');
    if (error.status === 405) headers.set('Allow', api.method);
    this.ctx.fail(cause);
    this.sendWhole(error.status, headers, Buffer.from(JSON.stringify(errorBody(api, error))), result);
  }

  /** Starts the response if that has not happened yet. `source` gets the back-pressure. */
  open(headers: HeaderList, source: Body, isEventStream: boolean): void {
    this.source = source;
    if (this.status !== 0) return;
    this.isEventStream = isEventStream;
    this.respond(200, headers, this, '');
  }

  /** Sends a comment whenever the stream has been idle for `intervalMs`. */
  keepAlive(scope: Pick<FilterScope, 'timer'>, intervalMs: number, inMs = intervalMs): void {
    this.stopKeepAlive = scope.timer(inMs, () => {
      const left = this.wroteAt + intervalMs - performance.now();
      this.keepAlive(scope, intervalMs, left > 0 ? left : intervalMs);
      if (left > 0 || this.queue.length > 0) return;
      this.openEvents();
      this.push(comment);
    });
  }

  push(item: Buffer | ProxyError | null): void {
    if (Buffer.isBuffer(item)) this.wroteAt = performance.now();
    else this.stopKeepAlive();
    this.queue.push(item);
    if (!this.flush()) this.source.pause();
  }

  start(sink: BodySink): void {
    this.sink = sink;
    if (this.flush()) this.source.resume();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    if (this.flush()) this.source.resume();
  }

  cancel(cause: ProxyError | null): void {
    this.stopKeepAlive();
    this.sink = null;
    this.onCancel(cause);
  }

  private openEvents(): void {
    this.open(HeaderList.of(['Content-Type', 'text/event-stream']), this.source, true);
  }

  /** Returns whether the sink takes more. */
  private flush(): boolean {
    while (this.sink !== null && !this.paused) {
      const item = this.queue.shift();
      if (item === undefined) return true;
      if (item === null) this.sink.end(null);
      else if (Buffer.isBuffer(item)) this.sink.chunk(item);
      else this.sink.error(item);
    }
    return false;
  }

  private respond(status: number, headers: HeaderList, body: Body, result: Result): void {
    this.status = status;
    // A cache key has neither the prompt nor the consumer, so the response must not be stored.
    headers.appendValid('Cache-Control', 'no-store');
    this.ctx.response = new UpstreamResponse({ status, reason: '', headers }, body, baseOf(this.ctx.response));
    this.deferred.complete(result);
  }
}

export function jsonHeaders(): HeaderList {
  return HeaderList.of(['Content-Type', 'application/json']);
}
