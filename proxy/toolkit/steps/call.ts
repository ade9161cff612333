// One call of a step. The step's filter runs in a context of its own, so that the calls of a loop can overlap, and so
// that the pool's retries, breaker and cache work as they do for any other request.

import type { StepParts } from '#proxy/pipeline/build/create-step.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export interface CallOutcome {
  /** The result of the step, if this call decides it. `` = success. */
  readonly result: string;
  /** The server's response, or an empty one with the status of `error`. */
  readonly response: PipelineResponse;
  /** Why there is no usable response from a server. Null if the server's status has decided the result. */
  readonly error: ProxyError | null;
}

/** Sends `request`. `done` is called once, possibly before this returns. Aborting the returned context cancels the call. */
export function startCall(
  { call, node }: StepParts,
  ctx: Context,
  request: PipelineRequest,
  done: (outcome: CallOutcome) => void,
): Context {
  const own = ctx.forCall(request);
  call.run(own, (end) => {
    const result = end === 'failed' ? 'internalError' : (own.steps[0]?.result ?? 'internalError');
    const { response } = own;
    const error = own.aborted ?? own.failure;
    // With these results the server has responded, so its status decides.
    const isAnswer = result === 'failureCode' || call.nodes[0]?.schema?.answers?.includes(result) === true;
    if (response === null) done(failedCall(result || 'internalError', error));
    else if (error !== null || (result !== '' && !isAnswer))
      done({ result: result || 'internalError', response, error });
    else done({ result: resultOfStatus(response, result === 'failureCode', node.accept), response, error });
  });
  return own;
}

export function failedCall(result: string, error: ProxyError | null): CallOutcome {
  const response = { status: error?.status ?? 500, reason: '', headers: new HeaderList(), body: null };
  return { result, response, error };
}

/** Also marks a response whose status `accept` lists. `hasFailed` means that the pool counts the status as a failure. */
function resultOfStatus(response: PipelineResponse, hasFailed: boolean, accept: readonly number[] | undefined): string {
  const { status } = response;
  if (accept?.includes(status) === true) {
    if (status >= 300) response.isAccepted = true;
    return '';
  }
  if (hasFailed) return 'failureCode';
  if (status >= 400 && status < 500) return 'refused';
  return status >= 200 && status < 300 ? '' : 'failureCode';
}
