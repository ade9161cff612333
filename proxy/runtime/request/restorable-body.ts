// The body that the filters of a listener get. If those filters are edited while they run, the request begins again, and
// the new filters need the body that the client sent. Up to 64 KiB of what the former filters have read are kept for that.

import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { Body, RepeatableBody } from '#proxy/protocols/exchange/exchange.ts';
import { repeatable } from '#proxy/protocols/exchange/repeatable-body.ts';

export class RestorableBody extends BodyRelay {
  private readonly original: Body;
  private readonly kept: RepeatableBody;

  constructor(original: Body) {
    const kept = repeatable(original);
    super(kept.copy());
    this.original = original;
    this.kept = kept;
  }

  /** Undoes what filters have done to the body of `request`. Returns false if they have read more than is kept. */
  restore(request: PipelineRequest): boolean {
    if (!this.kept.repeatable) return false;
    request.body?.cancel(null);
    this.cancel(null);
    request.body = this.kept;
    return true;
  }

  /** Call it if the request will not begin again. A body that no filter has touched then needs no relay. */
  unwrap(request: PipelineRequest): void {
    if (request.body === this && this.sink === null) request.body = this.original;
    this.release();
  }

  release(): void {
    if (this.over) this.kept.cancel(null);
    else this.kept.release(null);
  }
}
