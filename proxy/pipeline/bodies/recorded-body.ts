// A response body that a later route of the request may need again. Each reader gets the bytes as they arrive, so streams
// and downloads pass as usual. The first 4 MiB are kept on the way, and a body that nobody has read stays open.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, RepeatableBody } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { repeatable } from '#proxy/protocols/exchange/repeatable-body.ts';
import { maxWholeBody } from './whole-body.ts';

export class RecordedBody {
  private readonly kept: RepeatableBody;
  /** The creator, and each copy that has not ended. */
  private holders = 1;

  constructor(source: Body) {
    this.kept = repeatable(source, maxWholeBody);
  }

  /** False once the body has failed, or more of it has been read than could be kept. */
  get isRepeatable(): boolean {
    return this.kept.repeatable;
  }

  /** Only one copy may be read at a time. */
  copy(): Body {
    this.holders++;
    return new Copy(this.kept.copy(), this);
  }

  /** Each holder calls this once. The last call frees the kept bytes, and cancels the source if it is still open. */
  release(cause: ProxyError | null): void {
    if (--this.holders === 0) this.kept.cancel(cause);
  }
}

class Copy extends BodyRelay {
  private readonly recorded: RecordedBody;

  constructor(source: Body, recorded: RecordedBody) {
    super(source);
    this.recorded = recorded;
  }

  override cancel(cause: ProxyError | null): void {
    if (this.over) return;
    super.cancel(cause);
    this.recorded.release(cause);
  }

  override end(trailers: HeaderList | null): void {
    if (this.over) return;
    super.end(trailers);
    this.recorded.release(null);
  }

  override error(cause: ProxyError): void {
    if (this.over) return;
    super.error(cause);
    this.recorded.release(cause);
  }
}
