// For filters that go on later: after a time, or when a body is there. Each function is the end of a handle():
// `return afterDelay(…)`. If the client leaves meanwhile, what was started is given up and the callback is not called.

import type { ProxyError } from '#proxy/exchange/error.ts';
import type { Deferred, FilterScope, HandleResult, RequestContext } from './filter.ts';
import { type WholeBodyDone, wholeRequest, wholeResponse } from './whole-body.ts';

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

/** A result, or the token of the node if something else is waited for before it ends. */
export type ResultOrToken = string | Deferred;

/** With an error there are no bytes, and the body of the message stays broken. */
export type UseBody = (error: ProxyError | null, data: Buffer) => ResultOrToken;

/** Reads the whole body of the active request, at most 4 MiB, and leaves it there for later nodes. */
export function withRequestBody(ctx: RequestContext, use: UseBody): ResultOrToken {
  const { request } = ctx;
  return request === null ? use(null, empty) : withBody(ctx, use, (done) => wholeRequest(request, done));
}

/** The same for the active response. */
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
      // We may stand on the stack of the client's connection, which has nothing to do with it.
      return token.fail(thrown);
    }
    if (typeof result === 'string') token.complete(result);
  });
  return token;
}
