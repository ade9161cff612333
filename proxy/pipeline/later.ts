// Helpers for filters that continue after a delay or once a body has been read. handle() returns their result: `return
// afterDelay(…)`. If the client disconnects meanwhile, the work is cancelled and the callback is not called.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Deferred, FilterScope, HandleResult, RequestContext } from './filter.ts';
import { type WholeBodyDone, wholeRequest, wholeResponse } from './bodies/whole-body.ts';

export interface Delay {
  readonly ms: number;
  /** Returns the result of the node. */
  readonly resume: () => string;
}

export function afterDelay(ctx: RequestContext, scope: Pick<FilterScope, 'timer'>, delay: Delay): HandleResult {
  const token = ctx.defer({
    aborted() {
      cancel();
      return '';
    },
  });
  const cancel = scope.timer(delay.ms, () => {
    let result: string;
    try {
      result = delay.resume();
    } catch (error) {
      return token.fail(error);
    }
    token.complete(result);
  });
  return token;
}

/** A result, or the node's token if the node has more to wait for. */
export type ResultOrToken = string | Deferred;

/** On an error `data` is empty, and the message's body stays broken. */
export type UseBody = (error: ProxyError | null, data: Buffer) => ResultOrToken;

/** Reads the whole body of the active request, at most 4 MiB, and leaves it there for later nodes. */
export function withRequestBody(ctx: RequestContext, use: UseBody): ResultOrToken {
  const { request } = ctx;
  return request === null ? use(null, empty) : withBody(ctx, use, (done) => wholeRequest(request, done));
}

/** Like withRequestBody(), for the active response. */
export function withResponseBody(ctx: RequestContext, use: UseBody): ResultOrToken {
  const { response } = ctx;
  return response === null ? use(null, empty) : withBody(ctx, use, (done) => wholeResponse(response, done));
}

const empty = Buffer.alloc(0);

function withBody(ctx: RequestContext, use: UseBody, read: (done: WholeBodyDone) => void): ResultOrToken {
  const token = ctx.defer();
  read((error, data) => {
    // The request was aborted, and `use` may have side effects.
    if (ctx.aborted !== null) return;
    let result: ResultOrToken;
    try {
      result = use(error, data);
    } catch (thrown) {
      // The client's connection may be on the call stack, and the error must not propagate to it.
      return token.fail(thrown);
    }
    if (typeof result === 'string') token.complete(result);
  });
  return token;
}
