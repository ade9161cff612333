// Replaces a body that is no longer available, because it was already sent or reading it failed. Starting it yields the
// error, so that no later filter mistakes a partial or missing body for the whole.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';

export class BrokenBody implements Body {
  readonly length: number;
  private readonly cause: ProxyError;

  constructor(length: number, cause: ProxyError) {
    this.length = length;
    this.cause = cause;
  }

  start(sink: BodySink): void {
    sink.error(this.cause);
  }

  pause(): void {}
  resume(): void {}
  cancel(): void {}
}
