// Sends a request's body as a copy, which neither delays nor fails a request that goes to its backend. A copy that cannot
// be sent is dropped. Only a filter's own confirmation of a write waits for the brokers, because nobody else has that write.

import { readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { TeeBody } from '#proxy/protocols/exchange/tee-body.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withRequestBody } from '#proxy/pipeline/later.ts';
import { safeMethods } from '#proxy/pipeline/side-effects.ts';

export type Result = 'parseErr' | 'sendErr';

/** Resolves with null when the brokers have the message, or with the reason why they do not. */
export type Delivery = Promise<ProxyError | null>;

const tooLarge = new ProxyError('PayloadTooLarge', `body is larger than ${maxWholeBody} bytes`);

/** Passes the body to `send`, or the reason why there is none. The request keeps its body, whatever its size. */
export function copyBody(
  ctx: RequestContext,
  request: PipelineRequest,
  send: (error: ProxyError | null, body: Buffer) => Result | '',
): ResultOrToken<Result> {
  const { body } = request;
  if (body !== null && body.length > maxWholeBody) return send(tooLarge, Buffer.alloc(0));
  if (body === null || body.length >= 0 || ctx.copy === 'afterBackend' || ctx.namespace !== defaultNamespace)
    return withRequestBody(ctx, send);
  // A body without a length may be a stream, whose end only comes after the backend has responded.
  const upload = (request.body = new Upload(body, maxWholeBody));
  const { promise, resolve } = Promise.withResolvers();
  readWhole(upload.second, maxWholeBody, (error, data) => resolve(send(error, data)));
  ctx.onResponse(() => (upload.drain() && !ctx.isServed ? promise : undefined));
  return '';
}

/** If a filter confirms a write itself, its response waits for `delivery`, and `fail` changes it if the message is lost. */
export function holdConfirmation(
  ctx: RequestContext,
  delivery: Delivery,
  fail: (response: PipelineResponse, error: ProxyError) => void,
): void {
  if (safeMethods.has(ctx.requests.get(defaultNamespace)?.method ?? 'GET')) return;
  ctx.onResponse((response) => {
    if (ctx.isServed || response.status < 200 || response.status > 299) return undefined;
    return delivery.then((error) => (error === null || ctx.aborted !== null ? undefined : fail(response, error)));
  });
}

/** A body that is copied while the backend reads it. If it reaches no backend, it is read for the copy alone. */
class Upload extends TeeBody {
  /** Returns false if somebody has read the body already. */
  drain(): boolean {
    if (this.sink !== null) return false;
    this.start({ chunk() {}, end() {}, error() {} });
    return true;
  }

  /** The copy still needs a body that nobody has read, because a filter has replaced it or the backend was unreachable. */
  override cancel(cause: ProxyError | null): void {
    if (!this.drain()) super.cancel(cause);
  }
}
