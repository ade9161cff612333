// Copies the messages that a parallel branch gets. A copy has its own headers, and shares the body of the original.

import { shareBody } from './bodies/shared-body.ts';
import type { PipelineRequest, PipelineResponse } from './filter.ts';

/**
 * The fields of a request that a branch gets. The first four exceptions are only read before the flow starts, and only
 * ForwardAuth's own request has `sendsProxyCredentials`. A new field is a type error until it is copied or listed here.
 */
type CopiedField = Exclude<
  keyof PipelineRequest,
  'caller' | 'destination' | 'listenerFilters' | 'isForApplication' | 'sendsProxyCredentials'
>;

/** Only the original request can be upgraded. */
export function copyOfRequest(request: PipelineRequest): PipelineRequest {
  const { method, target, authority, scheme, headers, version, deadline, verifiedToken, verifiedUser, finalize } =
    request;
  const body = shareBody(request, 'PayloadTooLarge');
  return {
    method,
    target,
    authority,
    scheme,
    headers: headers.clone(),
    version,
    body,
    tunnel: null,
    deadline,
    verifiedToken,
    hasSeveralIssuers: request.hasSeveralIssuers,
    isEmailAccepted: request.isEmailAccepted,
    verifiedUser,
    finalize,
    host: request.host,
    cacheKeyHeaders: request.cacheKeyHeaders,
    droppedForwarding: request.droppedForwarding,
  } satisfies Record<CopiedField, unknown>;
}

export function copyOfResponse(response: PipelineResponse): PipelineResponse {
  const { status, reason, headers, isAccepted } = response;
  return { status, reason, isAccepted, headers: headers.clone(), body: shareBody(response, 'UpstreamTooLarge') };
}
