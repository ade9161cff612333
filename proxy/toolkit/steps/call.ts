// One call of a step. The step's filter runs in a context of its own, so that the calls of a loop can overlap, and so
// that the pool's retries, breaker and cache work as they do for any other request.

import { replaceResponseBody } from '#proxy/pipeline/bodies/whole-body.ts';
import type { StepParts } from '#proxy/pipeline/assembly/create-step.ts';
import type { Context, FlowEnd } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { awaitBody, type BodyWait } from './response-body.ts';

export interface CallOutcome {
  /** The result of the step, if this call decides it. `` = success. */
  readonly result: string;
  /** The server's response, or an empty one with the status of `error`. */
  readonly response: PipelineResponse;
  /** Why there is no usable response from a server. Null if the server's status has decided the result. */
  readonly error: ProxyError | null;
}

export type OnOutcome = (outcome: CallOutcome) => void;

/** Cancels a call, or the reading of its body. */
export type Cancel = (cause: ProxyError) => void;

export interface CallPlan {
  readonly ctx: Context;
  readonly request: PipelineRequest;
  /** How to wait for the body of a response. Null ends the call at the response's head. */
  readonly waitFor: (outcome: CallOutcome) => BodyWait | null;
}

/** Sends a request. `done` is called once, possibly before this returns. */
export function startCall(parts: StepParts, { ctx, request, waitFor }: CallPlan, done: OnOutcome): Cancel {
  const own = ctx.forCall(request);
  parts.call.run(own, (end) => {
    const outcome = outcomeOf(parts, own, end);
    const wait = outcome.error === null ? waitFor(outcome) : null;
    if (wait === null) return done(outcome);
    awaitBody(outcome.response, wait, (error) => {
      // A refusal stays a refusal without its body, because the flow may have to undo an earlier step.
      if (error !== null) replaceResponseBody(outcome.response, Buffer.alloc(0));
      const final = error !== null && outcome.result === '' ? readFailure(error) : outcome;
      if (outcome.response.upstream?.content?.maxConcurrent === undefined) return done(final);
      // This call counts against `maxConcurrentRequests` until the pool has delivered the end of its response, so the
      // next call must begin later.
      Promise.resolve(final)
        .then(done)
        .catch((thrown: unknown) => ctx.deferred?.fail(thrown));
    });
  });
  return (cause) => (own.flow === null ? own.response?.body?.cancel(cause) : own.abort(cause));
}

function outcomeOf({ call, node }: StepParts, own: Context, end: FlowEnd): CallOutcome {
  const result = end === 'failed' ? 'internalError' : (own.steps[0]?.result ?? 'internalError');
  const { response } = own;
  const error = own.aborted ?? own.failure;
  // With these results the server has responded, so its status decides.
  const isAnswer = result === 'failureCode' || call.nodes[0]?.schema?.answers?.includes(result) === true;
  if (response === null) return failedCall(result || 'internalError', error);
  if (error !== null || (result !== '' && !isAnswer)) return { result: result || 'internalError', response, error };
  return { result: resultOfStatus(response, result === 'failureCode', node.accept), response, error };
}

/** The outcome of a call whose body could not be read. */
export function readFailure(error: ProxyError): CallOutcome {
  return failedCall(error.code === 'UpstreamTimeout' ? 'timeout' : 'serverError', error);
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
