// The token that ctx.defer() returns, which lets a filter end its node later. The context decides whether it is still
// valid, so a stale token costs nothing and has no effect.

import { asError } from '#proxy/common/primitives/errors.ts';
import type { AbortListener, Deferred } from './filter.ts';

/** The parts of the context that a token needs. */
export interface DeferringContext {
  complete(token: DeferredNode, result: string): void;
  completeFailed(token: DeferredNode, error: Error): void;
}

export class DeferredNode implements Deferred {
  listener: AbortListener | null;
  private readonly context: DeferringContext;

  constructor(context: DeferringContext, listener: AbortListener | null) {
    this.context = context;
    this.listener = listener;
  }

  complete(result: string): void {
    this.context.complete(this, result);
  }

  fail(error: unknown): void {
    this.context.completeFailed(this, asError(error));
  }
}
