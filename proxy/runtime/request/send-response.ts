// Hands the final response of a request to its exchange. If the gateway itself has failed the request, a gRPC client gets
// the failure as a gRPC status, and the client of a sidecar gets a description. Other errors may get a page.

import { reportUnexpected } from '#proxy/pipeline/unexpected-errors.ts';
import { ProxyError, type ProxyErrorCode, type Detail, detailText } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead, BodySink, Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { grpcAnswer, grpcNotFound, isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import { GrpcStatus } from './grpc-status.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import { grpcEncoderSlot } from '#proxy/pipeline/grpc-encoder.ts';
import { renderErrorPage, type RoutedRequest } from './error-page.ts';
import type { GrpcDeadline } from './grpc-deadline.ts';
import type { OpenTunnel } from './tunnels.ts';

/** The part of a RequestRun that sending needs. The fields are explained there. */
interface RespondingRequest extends RoutedRequest {
  readonly grpcNotFound: boolean;
  readonly pipelineTitle: string;
  readonly ctx: Context | null;
  answered: boolean;
  responseHeaders: HeaderList | null;
  readonly refusal: ProxyErrorCode | null;
  readonly refusalDetail: Detail;
  readonly deadline: GrpcDeadline | null;
  grpcStatus: GrpcStatus | null;
  translated: boolean;
  readonly isGrpcCall: boolean;
  readonly tunnel: OpenTunnel | null;
  openTunnel(): void;
}

const unmatched: ReadonlySet<ProxyErrorCode> = new Set(['NoRoute', 'ConditionFailed', 'MethodNotAllowed']);

/** Only the first call for a request has an effect. */
export function sendResponse(run: RespondingRequest, response: PipelineResponse): void {
  if (run.answered) return;
  run.answered = true;
  // A request that is refused because of overload gets no error page, since rendering a page would add to the load.
  const mayGetPage = response.status >= 400 && run.refusal !== 'Overloaded' && !run.isGrpcCall;
  if (mayGetPage) respondWithPage(run, response);
  else respond(run, response);
}

function respondWithPage(run: RespondingRequest, response: PipelineResponse): void {
  if (!renderErrorPage(run, response, () => respond(run, response))) respond(run, response);
}

/** After a bug, no other response can follow, and the client must not be left waiting. */
function respond(run: RespondingRequest, response: PipelineResponse): void {
  try {
    handToExchange(run, response);
  } catch (thrown) {
    reportUnexpected(thrown);
    const cause = new ProxyError('Internal', 'cannot send the response', { cause: thrown });
    // An exchange is the sink of its response's body. Unlike abort(), error() is also allowed after respond().
    const exchange: Exchange & Partial<BodySink> = run.exchange;
    exchange.error?.(cause);
    response.body?.cancel(cause);
  }
}

function handToExchange(run: RespondingRequest, response: PipelineResponse): void {
  const own = ownFailure(run, response);
  let { body } = response;
  let head: ResponseHead = response;
  if (own !== null && run.isGrpcCall) {
    run.translated = true;
    head = grpcAnswer(own, response.status, response.headers);
    if (run.grpcNotFound && unmatched.has(own)) head.headers.set('grpc-status', String(grpcNotFound));
    body?.cancel(null);
    body = null;
  }
  if (own !== null) body ??= failureBody(run, head, own);
  run.responseHeaders = head.headers;
  run.listener.port.transport?.announce?.(head.headers, run.authority);
  if (head.status === 101) run.openTunnel();
  if (body === null) run.deadline?.stop();
  else body = run.deadline?.wrap(body) ?? body;
  if (run.isGrpcCall) run.grpcStatus = new GrpcStatus(head.headers, body);
  body &&= run.grpcStatus ?? body;
  body = run.ctx?.get(grpcEncoderSlot)?.(head.headers, body) ?? body;
  run.tunnel?.onResponse?.(head.status, body);
  run.exchange.respond(head, body);
}

function failureBody(run: RespondingRequest, head: ResponseHead, code: ProxyErrorCode): Body | null {
  const { describeFailure } = run.listener;
  if (describeFailure === undefined) return null;
  const { ctx, authority, pipelineTitle } = run;
  const detail = run.refusal === null ? (ctx?.failure?.message ?? '') : detailText(run.refusalDetail);
  const endpoint = ctx?.upstreamNotes?.at(-1)?.endpoint ?? '';
  return describeFailure(head, { code, detail, peer: run.exchange.peer, authority, pipelineTitle, endpoint });
}

/** The error behind the gateway's own response; null for responses of upstream servers and filters. */
function ownFailure(run: RespondingRequest, { status, headers, body }: PipelineResponse): ProxyErrorCode | null {
  if (run.refusal !== null) return run.refusal;
  const failure = run.ctx?.failure ?? null;
  if (failure?.status !== status) return null;
  // An error page is of no use to a gRPC client.
  return body === null || (run.isGrpcCall && !isGrpc(headers)) ? failure.code : null;
}
