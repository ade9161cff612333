// The context that custom filters get (public-types.ts), as a view of the pipeline's own.

import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { bytesOf } from './own-fields.ts';
import { bufferOf, checkStatus, FinalResponse, OwnRequest, OwnResponse } from './own-messages.ts';
import type { Context, Response } from './public-types.ts';

export type ResponseFunction = Parameters<Context['onResponse']>[0];

/** The filter instance, which runs the functions for `onResponse` with its timeout. */
export interface HookRunner {
  addHook(own: OwnContext, change: ResponseFunction): void;
}

export class OwnContext implements Context {
  readonly request: OwnRequest;
  readonly ctx: RequestContext;
  hasResponded = false;
  /** The time at which the functions for `onResponse` must have finished. Null until one has returned a promise. */
  hookDeadline: number | null = null;
  private readonly runner: HookRunner;
  private lastResponse: OwnResponse | null = null;
  private isAbandoned = false;

  constructor(ctx: RequestContext, request: PipelineRequest, runner: HookRunner) {
    this.ctx = ctx;
    this.runner = runner;
    this.request = new OwnRequest(request);
  }

  get response(): Response | null {
    if (this.lastResponse instanceof FinalResponse) return this.lastResponse;
    const { response } = this.ctx;
    if (response === null) return null;
    if (this.lastResponse?.message !== response) this.lastResponse = new OwnResponse(response);
    return this.lastResponse;
  }

  get clientAddress(): string {
    return this.ctx.realIp;
  }

  get requestId(): string {
    return this.ctx.requestId;
  }

  get traceId(): string {
    return this.ctx.trace?.traceId ?? '';
  }

  get sentTarget(): string {
    return this.ctx.sentTarget;
  }

  get claims(): Readonly<Record<string, unknown>> {
    return this.ctx.readClaims()?.parse() ?? {};
  }

  get data(): Record<string, unknown> {
    return this.ctx.data;
  }

  respond({ status = 200, headers = {}, body = '' }: Parameters<Context['respond']>[0]): 'responded' {
    checkStatus(status);
    const list = new HeaderList();
    for (const [name, value] of Object.entries(headers)) list.append(name, bytesOf(value));
    const data = bufferOf(body);
    if (this.lastResponse instanceof FinalResponse) {
      // The other hooks and the listener already hold this response, so it is changed in place.
      const { message } = this.lastResponse;
      message.body?.cancel(null);
      const content = data.length === 0 ? null : new BufferBody(data);
      Object.assign(message, { status, reason: '', headers: list, body: content, upstream: undefined });
      this.beginHook(message);
    } else if (!this.isAbandoned) {
      answerWith(this.ctx, status, data, list);
      this.lastResponse = null;
    }
    this.request.readFailure = null;
    this.hasResponded = true;
    return 'responded';
  }

  onResponse(change: ResponseFunction): void {
    this.runner.addHook(this, change);
  }

  /** A module in plain JavaScript can pass anything, and an object must not pass for a diagnosis. */
  tag(text: unknown): void {
    this.ctx.addTag(String(text));
  }

  // ── for the filter instance ──

  /** From now on, `response` and respond() refer to the response that the client is about to get. */
  beginHook(response: PipelineResponse): FinalResponse {
    // The response is already there, so an earlier failure to read the request's body no longer matters.
    this.request.readFailure = null;
    return (this.lastResponse = new FinalResponse(response, this.request.method));
  }

  /** Called when `handle` has failed or timed out. `handle` may still be running, but must not replace the error response. */
  abandon(): void {
    this.isAbandoned = true;
  }

  /** A read of a body that the filter has not awaited. The request or response cannot be sent before that read ends. */
  get pendingRead(): Promise<unknown> | null {
    return this.lastResponse?.reading ?? (this.hasResponded ? null : this.request.reading);
  }

  get responseFailure(): Error | null {
    return this.lastResponse?.readFailure ?? null;
  }
}
