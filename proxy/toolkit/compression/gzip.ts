// The fields `compress` and `decompress` of filters, which apply gzip to a body while it streams.

import { constants, createGunzip, createGzip, type Gunzip } from 'node:zlib';
import { negotiate } from '#proxy/common/primitives/net/negotiate.ts';
import { CompressedBody } from './compressed-body.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { noteDecompressed } from '#proxy/pipeline/assembly/built-memory.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { transformRequest, transformResponse, wrapResponseBody } from '#proxy/pipeline/bodies/transform.ts';
import { addVary } from '#proxy/toolkit/fields/vary.ts';

export function compressRequest(request: PipelineRequest): void {
  const { body, headers } = request;
  if (isCoded(headers) || body === null) return;
  if (transformRequest(request, () => createGzip({ level }))) headers.set('Content-Encoding', 'gzip');
}

export function gzipped(body: Body): Body {
  return new CompressedBody(body, 'gzip', level);
}

/** `compress` may return a gzip copy of the body that it has kept. */
export function compressResponse(
  response: PipelineResponse,
  request: PipelineRequest | null,
  compress = gzipped,
): void {
  const { headers } = response;
  if (!mayCompress(headers)) return;
  addVary(headers, 'Accept-Encoding');
  if (request !== null && !acceptsGzip(request.headers)) return;
  if (wrapResponseBody(response, compress)) headers.set('Content-Encoding', 'gzip');
}

/** Returns false if the body is not compressed with gzip. */
export function decompressRequest(request: PipelineRequest): boolean {
  const length = request.body?.length ?? 0;
  if (!isGzip(request.headers) || !transformRequest(request, createGunzip)) return false;
  noteDecompressed(request, length);
  return decoded(request.headers);
}

/** Pass the bytes of the body as `whole` if they are in memory. */
export function decompressResponse(response: PipelineResponse, whole?: Buffer): boolean {
  const length = response.body?.length ?? 0;
  if (!isGzip(response.headers) || !transformResponse(response, () => gunzipFor(whole))) return false;
  noteDecompressed(response, length);
  return decoded(response.headers);
}

/** Bounds what a wrong length in a body can make the gateway allocate. */
const maxChunkBytes = 1024 * 1024;

/**
 * Each chunk of output costs a buffer and a trip to another thread. A body ends with its decompressed length (RFC 1952
 * 2.3.1), so one chunk can hold it. zlib would allocate another chunk if the first became full.
 */
function gunzipFor(whole: Buffer | undefined): Gunzip {
  if (whole === undefined || whole.length < 4) return createGunzip();
  const length = whole.readUInt32LE(whole.length - 4);
  return createGunzip({ chunkSize: Math.min(Math.max(length + 1, constants.Z_DEFAULT_CHUNK), maxChunkBytes) });
}

/** The fastest compression level. */
const level = 1;

function decoded(headers: HeaderList): true {
  headers.delete('content-encoding');
  return true;
}

function isCoded(headers: HeaderList): boolean {
  const coding = headers.get('content-encoding') ?? '';
  return coding !== '' && coding.toLowerCase() !== 'identity';
}

export function isGzip(headers: HeaderList): boolean {
  const codings = headers.getAll('content-encoding').join(',').trim().toLowerCase();
  return codings === 'gzip' || codings === 'x-gzip';
}

/** `no-transform` forbids changes (RFC 9111 5.2.2.6), and gRPC has its own compression. */
export function mayCompress(headers: HeaderList): boolean {
  return !(
    isCoded(headers) ||
    /\bno-transform\b/i.test(headers.getAll('cache-control').join(',')) ||
    /^application\/grpc/i.test(headers.get('content-type') ?? '')
  );
}

/** Without Accept-Encoding, any coding is acceptable (RFC 9110 12.5.3). */
function acceptsGzip(headers: HeaderList): boolean {
  const sent = headers.getAll('accept-encoding');
  return sent.length === 0 || negotiate(sent.join(','), ['gzip']).length > 0;
}
