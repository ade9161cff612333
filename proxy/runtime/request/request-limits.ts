// Enforces the limits of a running request: the size of its body, the deadline of a gRPC client, and the route's timeout
// while other pipelines run before the route's own.

import { contain } from '#proxy/common/process/contain.ts';
import { LimitedBody, needsCounting } from '#proxy/pipeline/bodies/limited-body.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { routeTimeoutSlot } from '#proxy/pipeline/route-timeout.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { readTimeout } from '#proxy/protocols/exchange/grpc.ts';
import { startTimer } from '#proxy/common/process/timers.ts';
import type { ListenerRuntime } from './listener-runtime.ts';
import type { RequestOutcome } from './request-outcome.ts';

/** The part of a RequestRun that the limits need. The fields are explained there. */
export interface LimitedRequest {
  readonly listener: ListenerRuntime;
  readonly exchange: Exchange;
  readonly ctx: Context | null;
  readonly outcome: RequestOutcome;
}

/** Ends the request when a body of unknown length exceeds `bytes`. */
export function limitBody(run: LimitedRequest, request: PipelineRequest, bytes: number): void {
  if (!needsCounting(request.body, bytes)) return;
  request.body = new LimitedBody(request.body, { bytes, exceeded: (error) => run.outcome.endEarly(run.ctx, error) });
}

/** Forwards the remaining time to the upstream server, and ends the request when the deadline passes. */
export function startGrpcDeadline(run: LimitedRequest, request: PipelineRequest): void {
  const ms = readTimeout(request.headers.get('grpc-timeout'));
  if (ms < 0) return;
  request.deadline = run.exchange.startedAt + ms;
  run.outcome.startDeadline(run, Math.max(0, request.deadline - run.listener.now()));
}

/**
 * A route's timeout also covers its logins and rate limits. The caller clears the timer when the route's own pipeline
 * starts, whose pool enforces the remaining time. Returns undefined if `ms` is 0.
 */
export function startRouteTimeout(run: LimitedRequest, ms: number): NodeJS.Timeout | undefined {
  if (ms === 0) return undefined;
  run.ctx?.set(routeTimeoutSlot, ms);
  const expire = (): void =>
    run.outcome.endEarly(run.ctx, new ProxyError('UpstreamTimeout', `no response within ${ms} ms`));
  return startTimer(() => contain({ work: 'request' }, expire), ms);
}
