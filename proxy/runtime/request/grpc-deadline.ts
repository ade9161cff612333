// Enforces the deadline of a gRPC call (grpc-timeout), in case the upstream server ignores it or hangs. Before the response
// head, the request ends like one that exceeds a limit. After it, this object relays the response body and ends it with the
// status in trailers. The client has its own timer; it only gets the status for its log.

import { contain } from '#proxy/common/process/contain.ts';
import { BodyRelay, noBody } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { grpcTrailers } from '#proxy/protocols/exchange/grpc.ts';
import { maxTimerMs } from '#proxy/common/process/timers.ts';

export class GrpcDeadline extends BodyRelay {
  private readonly passed: (cause: ProxyError) => void;
  private timer: NodeJS.Timeout | null = null;

  /** Calls `passed` before it aborts anything. */
  constructor(ms: number, passed: (cause: ProxyError) => void) {
    super(noBody);
    this.passed = passed;
    if (ms <= maxTimerMs) this.timer = setTimeout(() => contain({ work: 'request' }, this.expire), ms);
  }

  /** Becomes the body of the response. */
  wrap(source: Body): Body {
    this.source = source;
    return this;
  }

  /** The call has ended. */
  stop(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  private readonly expire = (): void => {
    this.timer = null;
    if (this.over) return;
    const cause = new ProxyError('DeadlineExceeded', 'the deadline of grpc-timeout has passed');
    this.passed(cause);
    const { source, sink } = this;
    if (sink === null) return;
    this.over = true;
    source.cancel(cause);
    // A response with a declared length cannot end early.
    if (source.length >= 0) sink.error(cause);
    else sink.end(grpcTrailers(cause.code));
  };
}
