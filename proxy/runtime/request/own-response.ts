// Responses that the gateway generates after routing but before a flow starts, such as 413 or the redirect to HTTPS.
// They get the headers that the route's pipelines add to all responses. No other filter runs, so nothing is counted or
// called.

import { seesRequest, type Stage } from '#proxy/common/contract/units/route-plan.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { ProxyError, type ProxyErrorCode, proxyErrors, type Detail } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { reportUnexpected } from '#proxy/pipeline/unexpected-errors.ts';

interface Decorators {
  readonly pipelines: readonly PipelineInstance[];
  readonly after: PipelineInstance | null;
}

export interface Refusal {
  readonly code: ProxyErrorCode;
  /** For the access log. */
  readonly detail?: Detail;
}

/** The pipelines that a request would pass, up to the first that is not built, because that one may protect the later ones. */
export function decoratorsOf(stages: readonly Stage<PipelineInstance>[]): PipelineInstance[] {
  const pipelines: PipelineInstance[] = [];
  for (const stage of stages) {
    if (stage.pipeline === null || !seesRequest(stage)) break;
    pipelines.push(stage.pipeline);
  }
  return pipelines;
}

/**
 * `ctx` must not be used for anything else. `after` sees the response, as it would after a flow. If a filter fails, the
 * response keeps its status and goes out without the headers.
 */
export function decorate(response: PipelineResponse, ctx: Context, { pipelines, after }: Decorators): void {
  try {
    pipelines.reduce((isAdmitted, pipeline) => pipeline.decorate(ctx, isAdmitted), true);
    ctx.answer = response;
    after?.decorate(ctx, true);
    ctx.runResponseHooks(response);
  } catch (error) {
    reportUnexpected(error);
  }
}

export function emptyResponse(status: number, headers = new HeaderList()): PipelineResponse {
  return { status, reason: '', headers, body: null };
}

export function internalError(error: unknown): ProxyError {
  return new ProxyError('Internal', messageOf(error), { cause: error });
}

/** Runs the response hooks. If one throws, the response becomes a 500, which the remaining ones still see. */
export function afterHooks(ctx: Context, first: PipelineResponse, failed: (error: unknown) => void): PipelineResponse {
  for (let response = first; ;) {
    try {
      ctx.runResponseHooks(response);
      return response;
    } catch (error) {
      reportUnexpected(error);
      failed(error);
      response.body?.cancel(null);
      response = emptyResponse(proxyErrors.FilterFailed.status);
      ctx.answer = response;
      ctx.hold = null;
    }
  }
}
