// Decompresses a response. Bodies with a known length of up to 4 MiB are decompressed before the flow continues, so
// that errors can be handled. Larger bodies, and those of unknown length, are decompressed while they stream.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { keepBuilt, refusalToKeep } from '#proxy/pipeline/build/built-memory.ts';
import type { PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withResponseBody } from '#proxy/pipeline/later.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { decompressResponse } from '#proxy/toolkit/compression/gzip.ts';

export function decompress(ctx: RequestContext, response: PipelineResponse): ResultOrToken {
  const { body } = response;
  if (body === null || body.length < 0 || body.length > maxWholeBody) {
    decompressResponse(response);
    return '';
  }
  const headers = response.headers.clone();
  return withResponseBody(ctx, (error, data) => {
    if (error !== null) return 'decompressFailed';
    if (!decompressResponse(response)) return '';
    return withResponseBody(ctx, (fault, { length }) => {
      if (fault === null && refusalToKeep(ctx, length) === null) {
        keepBuilt(ctx, length);
        return '';
      }
      response.headers = headers;
      response.body = new BufferBody(data);
      if (fault !== null && fault.code !== 'UpstreamTooLarge') return 'decompressFailed';
      // Too large to buffer, or memory is short, so it streams.
      decompressResponse(response);
      return '';
    });
  });
}
