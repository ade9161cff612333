// A response body that is aborted when its call times out.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { BodySink } from '#proxy/protocols/exchange/exchange.ts';

export class TimedBody extends BodyRelay {
  private cause: ProxyError | null = null;

  override start(sink: BodySink): void {
    if (this.cause === null) super.start(sink);
    else sink.error(this.cause);
  }

  cutOff(cause: ProxyError): void {
    if (this.over) return;
    this.cause = cause;
    this.breakOff(cause);
  }
}
