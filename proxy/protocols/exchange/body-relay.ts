// A body that forwards another one. Classes that limit, transform or copy a body extend it and override what they do
// differently; back-pressure, trailers and the rule that nothing follows the end are handled here.

import type { ProxyError } from './error.ts';
import type { Body, BodySink } from './exchange.ts';
import type { HeaderList } from './headers.ts';
import type { BodyAccount } from './memory-budget.ts';

/** Placeholder for a source that is set later. */
export const noBody: Body = { length: 0, start() {}, pause() {}, resume() {}, cancel() {} };

export class BodyRelay implements Body, BodySink {
  protected source: Body;
  protected sink: BodySink | null = null;
  /** Ended, failed or cancelled. Nothing is forwarded any more, in either direction. */
  protected over = false;

  constructor(source: Body) {
    this.source = source;
  }

  get length(): number {
    return this.source.length;
  }

  get account(): BodyAccount | null {
    return this.source.account ?? null;
  }

  // ── towards the source ──

  start(sink: BodySink): void {
    this.sink = sink;
    this.source.start(this);
  }

  pause(): void {
    if (!this.over) this.source.pause();
  }

  resume(): void {
    if (!this.over) this.source.resume();
  }

  cancel(cause: ProxyError | null): void {
    if (this.over) return;
    this.over = true;
    this.source.cancel(cause);
  }

  // ── towards the reader ──

  chunk(data: Buffer): void {
    if (!this.over) this.sink?.chunk(data);
  }

  end(trailers: HeaderList | null): void {
    if (this.over) return;
    this.over = true;
    this.sink?.end(trailers);
  }

  error(cause: ProxyError): void {
    if (this.over) return;
    this.over = true;
    this.sink?.error(cause);
  }

  /** Cancels the source and reports `cause` to the reader. */
  protected breakOff(cause: ProxyError): void {
    if (this.over) return;
    this.over = true;
    this.source.cancel(cause);
    this.sink?.error(cause);
  }
}
