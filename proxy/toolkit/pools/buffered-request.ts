// Holds a request back until its body has arrived, for a pool with `bufferRequests`. Filters that come earlier in the
// flow, such as logins and limits, have decided by then, so the body of a refused request is never read.

import { BrokenBody } from '#proxy/pipeline/bodies/whole-body.ts';
import type { HandleResult, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import type { BodyBuffer } from '#proxy/upstream/buffering/body-space.ts';
import { BodyCollector, isComplete } from '#proxy/upstream/buffering/collector.ts';
import { grpcEncoderSlot } from '#proxy/pipeline/grpc-encoder.ts';
import { failCall, type PoolResult } from './pool-call.ts';

/** `send` must end the node through the token of `ctx.defer()`, as a PoolCall does. */
export function sendBuffered(
  ctx: RequestContext,
  request: PipelineRequest,
  buffer: BodyBuffer,
  send: () => HandleResult<PoolResult>,
): HandleResult<PoolResult> {
  const { body } = request;
  if (body === null || isComplete(body) || isBidirectional(ctx, request)) return send();
  const collector = new BodyCollector(body, buffer, ctx.realIp);
  const release = (): void => collector.release(ctx.aborted);
  const deferred = ctx.defer<PoolResult>({
    aborted(cause) {
      request.body = new BrokenBody(body.length, cause);
      collector.release(cause);
      return 'clientError';
    },
  });
  // The body is kept until the response starts, because a retry or a later node may send it again.
  ctx.onResponse(release);
  ctx.onDone(release);
  collector.begin((outcome) => {
    request.body = outcome instanceof ProxyError ? new BrokenBody(body.length, outcome) : outcome;
    try {
      if (outcome instanceof ProxyError) deferred.complete(failCall(ctx, outcome));
      else void send();
    } catch (error) {
      // The client's connection or the file system is on the call stack, and must not see the exception.
      deferred.fail(error);
    }
  });
  return deferred;
}

/** The client of an upgrade or a gRPC call may wait for the server before it ends its body. */
function isBidirectional(ctx: RequestContext, { tunnel, version, headers }: PipelineRequest): boolean {
  return (
    tunnel !== null || ctx.get(grpcEncoderSlot) !== null || ((version === '2' || version === '3') && isGrpc(headers))
  );
}
