// Waits for the body of a step's response. A body that breaks then fails its own step instead of a later node, and the
// call frees its place in the pool before the next call begins. A stream or a body over 4 MiB is left to its reader.

import { HeldBody } from '#proxy/pipeline/bodies/held-body.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import type { FilterScope, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { mayBeEndless } from '#proxy/protocols/exchange/stream-types.ts';

export interface BodyWait {
  readonly ctx: Pick<RequestContext, 'isInBegunWorkflow' | 'onDone'>;
  readonly clock: Pick<FilterScope, 'now' | 'timer'>;
  /** The time for the whole body, or Infinity. */
  readonly totalMs: number;
}

/** `done` is called once, possibly before this returns. Cancelling the response's body ends the wait with an error. */
export function awaitBody(response: PipelineResponse, wait: BodyWait, done: (error: ProxyError | null) => void): void {
  const { body, headers, upstream } = response;
  if (body === null || body instanceof BufferBody || body.length > maxWholeBody) return done(null);
  if (body.length < 0 && mayBeEndless(headers)) return done(null);
  const arriving = new ArrivingBody(body, wait, upstream?.content?.timeout || Infinity);
  response.body = arriving;
  arriving.read(maxWholeBody, (outcome, trailers) => {
    arriving.stopTimer?.();
    if (outcome instanceof ProxyError) return done(outcome);
    if (outcome.length > maxWholeBody) wait.ctx.onDone(() => arriving.releaseMemory());
    else {
      arriving.releaseMemory();
      response.body = new BufferBody(outcome, trailers);
    }
    done(null);
  });
}

class ArrivingBody extends HeldBody {
  stopTimer: (() => void) | null = null;
  private readonly wait: BodyWait;
  private lastChunkAt = 0;

  /** `idleMs` is the longest pause within the body, or Infinity. */
  constructor(source: Body, wait: BodyWait, idleMs: number) {
    super(source);
    this.wait = wait;
    const { clock, totalMs } = wait;
    if (idleMs === Infinity && totalMs === Infinity) return;
    this.lastChunkAt = clock.now();
    const deadline = this.lastChunkAt + totalMs;
    const check = (): void => {
      const left = Math.min(deadline, this.lastChunkAt + idleMs) - clock.now();
      if (left > 0) this.stopTimer = clock.timer(Math.ceil(left), check);
      else this.cancel(new ProxyError('UpstreamTimeout', 'the body took too long'));
    };
    this.stopTimer = clock.timer(Math.min(idleMs, totalMs), check);
  }

  /** A begun workflow is never refused, because its next step may have to undo an earlier one. */
  protected override get isOverShare(): boolean {
    return super.isOverShare && !this.wait.ctx.isInBegunWorkflow;
  }

  override chunk(data: Buffer): void {
    if (this.stopTimer !== null) this.lastChunkAt = this.wait.clock.now();
    super.chunk(data);
  }

  override cancel(cause: ProxyError | null): void {
    super.cancel(cause);
    this.error(cause ?? new ProxyError('Internal', 'the body was abandoned'));
  }
}
