// RemoteFilter: sends the request and response to a server, which returns their modified versions. Without a valid
// reply in time, the client gets 503, because that server may be protecting the backends.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { hasRefused, isBlank, reject, rejection } from '#proxy/pipeline/answers.ts';
import {
  defineFilter,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { wholeRequest, wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { applyReply, remoteMessage, readReply } from './messages.ts';
import { remoteFilterSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';
import { startTimer } from '#proxy/common/process/timers.ts';

type Result = ResultOf<typeof remoteFilterSchema>;

/** As in Easegress. */
const maxBodyBytes = 64 * 1024;
const maxReplyBytes = 3 * maxBodyBytes;
/** The limit per filter and thread. More requests would only wait for an overloaded server. */
const maxWaiting = 1000;
const usualTimeoutMs = 30_000;

export const remoteFilter = defineFilter({
  schema: remoteFilterSchema,
  create(spec, scope) {
    const remote = new Remote(
      spec.url,
      { timeoutMs: durationMs(spec.timeout) || usualTimeoutMs, insecure: spec.insecureSkipVerify },
      scope,
    );
    return {
      readsResponse: (namespace, own) => namespace === own,
      handle: (ctx) => (ctx.request === null ? '' : remote.handle(ctx, ctx.request)),
    };
  },
});

class Remote {
  private readonly url: string;
  private readonly options: { readonly timeoutMs: number; readonly insecure: boolean };
  private readonly scope: FilterScope;
  private readonly trouble: (error: unknown) => void;
  private waiting = 0;

  constructor(url: string, options: Remote['options'], scope: FilterScope) {
    this.url = url;
    this.options = options;
    this.scope = scope;
    this.trouble = scope.trouble(url);
  }

  handle(ctx: RequestContext, request: PipelineRequest): HandleResult<Result> {
    if (this.waiting >= maxWaiting) return this.fail(ctx, new Error(`${maxWaiting} requests wait for the server`));
    const cancel = new AbortController();
    const token = ctx.defer<Result>({
      aborted() {
        cancel.abort();
        return '';
      },
    });
    this.waiting++;
    this.exchange(ctx, request, cancel)
      .catch((error: unknown) => this.fail(ctx, error))
      .then((result) => token.complete(result))
      .catch((error: unknown) => token.fail(error))
      .finally(() => this.waiting--);
    return token;
  }

  private async exchange(ctx: RequestContext, request: PipelineRequest, cancel: AbortController): Promise<Result> {
    const { response } = ctx;
    const requestBody = await whole('request', (done) => wholeRequest(request, done, maxBodyBytes));
    const responseBody =
      response === null
        ? Buffer.alloc(0)
        : await whole('response', (done) => wholeResponse(response, done, maxBodyBytes));
    const { url, options, scope } = this;
    const message = { request, requestBody, responseBody };
    // The timer of AbortSignal.timeout() cannot be stopped, and would keep each finished call in memory.
    using _timer = startTimer(() => cancel.abort(new Error('the request timed out')), options.timeoutMs);
    const { status, body } = await scope.outbound.ask({
      url,
      body: remoteMessage(ctx, message),
      headers: { 'Content-Type': 'application/json' },
      insecure: options.insecure,
      signal: cancel.signal,
      timeoutMs: options.timeoutMs,
    });
    if (status < 200 || status >= 300) throw new Error(`the server responds with ${status}`);
    if (body.length > maxReplyBytes) throw new Error(`the reply is longer than ${maxReplyBytes} bytes`);
    const wasBlank = isBlank(response);
    applyReply(ctx, message, readReply(body));
    return status === 205 || (wasBlank && hasRefused(ctx)) ? 'responseAlready' : '';
  }

  private fail(ctx: RequestContext, error: unknown): Result {
    if (ctx.aborted !== null) return '';
    const message = messageOf(error);
    // A body that is too long is not the server's fault.
    if (!(error instanceof BodyError)) this.trouble(error);
    reject(ctx, rejection(this.scope, 503, message));
    return 'failed';
  }
}

class BodyError extends Error {}

function whole(what: string, read: (done: (error: ProxyError | null, data: Buffer) => void) => void): Promise<Buffer> {
  const { promise, resolve, reject: fail } = Promise.withResolvers<Buffer>();
  read((error, data) => {
    if (error === null) resolve(data);
    else fail(new BodyError(`the ${what} cannot be sent to the server: ${error.message}`));
  });
  return promise;
}
