// Changes a body while it streams, for compression, decompression and similar filters. Back-pressure and trailers are kept.
// Header fields that describe the former bytes (length, validators, ranges, digests) are corrected or removed. The filter
// sets those that describe the new ones (`Content-Encoding`, `Content-Type`).
//
//   if (transformResponse(response, () => createGzip())) response.headers.set('Content-Encoding', 'gzip');

import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { adjustValidators, dropLengthAndDigests, type Validators } from './content-fields.ts';
import type { PipelineRequest, PipelineResponse } from '../filter.ts';
import {
  type ChunkTransform,
  ChunkwiseBody,
  type MakeStream,
  StreamedBody,
  type TransformFault,
} from './transformed-body.ts';

/** False, without a change, if the body is absent or partial. If the transform fails later, the client gets 400. */
export function transformRequest(request: PipelineRequest, transform: MakeStream | ChunkTransform): boolean {
  const { body, headers } = request;
  if (body === null || headers.has('content-range')) return false;
  request.body = transformed(body, transform, 'BadRequest');
  dropLengthAndDigests(headers);
  return true;
}

/**
 * Returns false and changes nothing if the response has no content, or only a part of it (206), or is a tunnel (101).
 * Responses to HEAD and 304 have no body but describe one, so their header fields change as well. If the transform fails
 * later, the response is aborted.
 */
export function transformResponse(
  response: PipelineResponse,
  transform: MakeStream | ChunkTransform,
  validators: Validators = 'weaken',
): boolean {
  return wrapResponseBody(response, (body) => transformed(body, transform, 'UpstreamProtocol'), validators);
}

/** Like transformResponse(), for a transform that is itself a Body. */
export function wrapResponseBody(
  response: PipelineResponse,
  wrap: (body: Body) => Body,
  validators: Validators = 'weaken',
): boolean {
  const { body, headers, status } = response;
  if (status === 206 || status === 101) return false;
  if (body !== null) response.body = wrap(body);
  else if (status !== 304 && !(Number(headers.get('content-length')) > 0)) return false;
  dropLengthAndDigests(headers);
  // The origin would serve ranges of its own bytes, not of the transformed body.
  headers.delete('accept-ranges');
  adjustValidators(headers, validators);
  return true;
}

function transformed(body: Body, transform: MakeStream | ChunkTransform, fault: TransformFault): Body {
  return typeof transform === 'function'
    ? new StreamedBody(body, transform, fault)
    : new ChunkwiseBody(body, transform, fault);
}
