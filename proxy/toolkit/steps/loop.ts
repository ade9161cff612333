// The calls of a step with `each`. A loop keeps up to `concurrency` calls in flight, reads their bodies, and joins them
// into one JSON list in the order of the items. The bodies are kept as text, so numbers keep their digits.
//
// The first failure starts no further calls. Safe calls in flight are cancelled. Unsafe calls are awaited, so that a later
// step which undoes them cannot overtake them.

import { stepLimits } from '#proxy/common/contract/units/flow.ts';
import { jsonSize } from '#proxy/common/primitives/schema/json-size.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { maxBuiltBytes, refusalToKeep } from '#proxy/pipeline/assembly/built-memory.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { type HeldBytes, holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import { type CallOutcome, type Cancel, failedCall, readFailure } from './call.ts';
import { inheritCaching, jsonProblemOf, jsonTextOf } from './combining.ts';

export interface LoopParts {
  readonly count: number;
  readonly concurrency: number;
  readonly isSafe: boolean;
  /** Starts the call for an item. */
  readonly call: (index: number, done: (outcome: CallOutcome) => void) => Cancel;
  /** Called once, with the list or with the first failure and the index of its item. */
  readonly done: (outcome: CallOutcome, index: number | null) => void;
}

const tooLarge = `the list of responses exceeds ${sizeText(stepLimits.listBytes)}`;

export class Loop {
  private readonly ctx: Context;
  private readonly parts: LoopParts;
  private readonly headers = HeaderList.of(['Content-Type', 'application/json']);
  private readonly held: HeldBytes;
  /** The calls in flight, by the index of their item. The value is null while a call is being started. */
  private readonly running = new Map<number, Cancel | null>();
  private texts: string[] = [];
  private next = 0;
  private failure: { readonly outcome: CallOutcome; readonly index: number } | null = null;
  /** A cache responds before call() returns. This flag keeps such calls from nesting. */
  private isStarting = false;
  private isOver = false;

  constructor(ctx: Context, parts: LoopParts) {
    this.ctx = ctx;
    this.parts = parts;
    const held = holdBytes(ctx, ctx.peer.memory ?? null);
    // The opening bracket. Each item adds a comma or the closing bracket.
    held.add(1);
    ctx.onDone(() => held.release());
    this.held = held;
  }

  /** Starts as many calls as may run, or ends the loop. */
  advance(): void {
    if (this.isStarting || this.isOver) return;
    const { count, concurrency, call, done } = this.parts;
    this.isStarting = true;
    while (!this.isOver && this.failure === null && this.next < count && this.running.size < concurrency) {
      const index = this.next++;
      this.running.set(index, null);
      const cancel = call(index, (outcome) => this.receive(index, outcome));
      if (this.running.get(index) === null) this.running.set(index, cancel);
    }
    this.isStarting = false;
    if (this.running.size > 0 || this.isOver) return;
    this.isOver = true;
    if (this.failure !== null) return done(this.failure.outcome, this.failure.index);
    const body = new BufferBody(Buffer.from(`[${this.texts.join(',')}]`));
    this.texts = [];
    done({ result: '', response: { status: 200, reason: '', headers: this.headers, body }, error: null }, null);
  }

  /** Ends the loop without calling `done`. */
  cancel(cause: ProxyError): void {
    this.isOver = true;
    this.cancelCalls(cause);
    this.failure?.outcome.response.body?.cancel(cause);
  }

  private cancelCalls(cause: ProxyError): void {
    const cancels = [...this.running.values()];
    this.running.clear();
    for (const cancel of cancels) cancel?.(cause);
  }

  private receive(index: number, outcome: CallOutcome): void {
    const { result, response } = outcome;
    if (!this.running.has(index) || this.failure !== null) {
      response.body?.cancel(null);
      return this.settle(index, null);
    }
    if (result !== '') return this.settle(index, outcome);
    inheritCaching(this.headers, response.headers);
    if (response.isAccepted === true) {
      response.body?.cancel(null);
      return this.settle(index, this.addText(index, 'null'));
    }
    this.running.set(index, (cause) => response.body?.cancel(cause));
    wholeResponse(response, (error, data) => {
      if (this.running.has(index))
        this.settle(index, error === null ? this.addBody(index, response, data) : readFailure(error));
    });
  }

  /** Returns the failure, if the body cannot join the list. */
  private addBody(index: number, response: PipelineResponse, data: Buffer): CallOutcome | null {
    let text: string;
    try {
      text = jsonTextOf(response.headers, data).trim() || 'null';
      if (jsonSize(text) > maxBuiltBytes(new Map([[response, data]]))) return unusable(response, 'too many values');
      JSON.parse(text);
    } catch (error) {
      return unusable(response, jsonProblemOf(error));
    }
    return this.addText(index, text);
  }

  /** Returns the failure, if the list or the client's memory has no room for `text`. */
  private addText(index: number, text: string): CallOutcome | null {
    const { ctx, held } = this;
    const bytes = Buffer.byteLength(text) + 1;
    if (held.bytes + bytes > stepLimits.listBytes)
      return failedCall('internalError', new ProxyError('UpstreamTooLarge', tooLarge));
    const refusal = refusalToKeep(ctx, held.bytes + bytes);
    if (refusal !== null) return failedCall('internalError', refusal);
    held.add(bytes);
    this.texts[index] = text;
    return null;
  }

  /** Ends the call of an item, and starts the next call. */
  private settle(index: number, failure: CallOutcome | null): void {
    if (!this.running.delete(index)) return;
    if (failure !== null && this.failure === null) {
      this.failure = { outcome: failure, index };
      this.texts = [];
      if (this.parts.isSafe) this.cancelCalls(new ProxyError('ClientAbort', 'another call of the loop has failed'));
    }
    this.advance();
  }
}

function unusable(response: PipelineResponse, what: string): CallOutcome {
  return { result: 'failureCode', response, error: new ProxyError('UpstreamProtocol', `the response has ${what}`) };
}
