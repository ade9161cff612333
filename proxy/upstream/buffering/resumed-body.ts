// A request body that could not be buffered to its end. Its reader first gets the part that was collected, and then the
// rest as the client sends it.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { StoredBody } from './stored-body.ts';

export class ResumedBody extends BodyRelay {
  private readonly collected: StoredBody;
  /**
   * Deliveries that the source has made although it is paused. They wait until the collected part has been sent, and
   * the list is null from then on.
   */
  private early: (() => void)[] | null = [];
  private failure: ProxyError | null = null;
  private isPaused = false;

  /** `source` is started and paused, and its former sink passes all calls on to this object. */
  constructor(collected: StoredBody, source: Body) {
    super(source);
    this.collected = collected;
  }

  override start(sink: BodySink): void {
    this.sink = sink;
    if (this.failure !== null) return sink.error(this.failure);
    this.collected.start({
      chunk: (data) => super.chunk(data),
      end: () => this.continueWithSource(),
      error: (cause) => this.breakOff(cause),
    });
    this.collected.release();
  }

  override pause(): void {
    this.isPaused = true;
    if (this.early === null) super.pause();
    else this.collected.pause();
  }

  override resume(): void {
    this.isPaused = false;
    if (this.early === null) super.resume();
    else this.collected.resume();
  }

  override cancel(cause: ProxyError | null): void {
    this.collected.cancel(cause);
    this.collected.release();
    super.cancel(cause);
  }

  override chunk(data: Buffer): void {
    if (this.early === null) super.chunk(data);
    else this.early.push(() => super.chunk(data));
  }

  override end(trailers: HeaderList | null): void {
    if (this.early === null) super.end(trailers);
    else this.early.push(() => super.end(trailers));
  }

  override error(cause: ProxyError): void {
    this.failure = cause;
    this.collected.cancel(cause);
    super.error(cause);
  }

  private continueWithSource(): void {
    const early = this.early ?? [];
    this.early = null;
    for (const deliver of early) deliver();
    if (!this.isPaused) super.resume();
  }
}
