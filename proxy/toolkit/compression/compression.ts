// Applies the field `compression` of a filter: decides whether and how a response is compressed, and corrects its header
// fields. This happens when the flow has ended, so later filters and the cache see the body as the server sent it.

import { type Coding, negotiate } from '#proxy/common/primitives/net/negotiate.ts';
import { encodeOnce } from '#proxy/toolkit/cache/encoded-hits.ts';
import { notModified } from '#proxy/toolkit/cache/reply.ts';
import { CompressedBody, hasEncoderFor } from './compressed-body.ts';
import { compressibleTypes, matchContentTypes } from './content-types.ts';
import { isEventStream } from '#proxy/protocols/exchange/stream-types.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { adjustValidators, hasChangedCopy } from '#proxy/pipeline/bodies/content-fields.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { FilterScope, PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { wrapResponseBody } from '#proxy/pipeline/bodies/transform.ts';
import type { CompressionSpec } from './compression-schema.ts';
import { mayCompress } from './gzip.ts';
import { addVary } from '#proxy/toolkit/fields/vary.ts';

const allCodings: readonly Coding[] = ['zstd', 'br', 'gzip'];
/** Brotli's own default, 11, takes a hundred times as long. */
const defaultLevels = { zstd: 3, br: 4, gzip: 4 } as const;
const isCompressible = matchContentTypes(compressibleTypes);

const postponed = new WeakMap<PipelineRequest, ((response: PipelineResponse) => void)[]>();

/**
 * For a filter that changes the body in `onResponse`, where the hooks of later filters run first. Their compression is
 * postponed until after the hooks that this filter registers following this call.
 */
export function postponeCompression(ctx: RequestContext, request: PipelineRequest): void {
  if (postponed.has(request)) return;
  postponed.set(request, []);
  ctx.onResponse((response) => {
    for (const compress of postponed.get(request) ?? []) compress(response);
  });
}

export class Compression {
  private readonly spec: CompressionSpec;
  private readonly scope: FilterScope;
  private readonly includes: (contentType: string) => boolean;
  private readonly excludes: ((contentType: string) => boolean) | null;
  private readonly assumed: string;
  private last: { readonly header: string; readonly accepted: readonly Coding[] } | null = null;

  /** `assumed` applies to clients without Accept-Encoding, which rarely decompress. */
  constructor(spec: CompressionSpec, scope: FilterScope, assumed = '') {
    const { contentTypes, excludedContentTypes } = spec;
    this.spec = spec;
    this.scope = scope;
    this.includes = contentTypes === undefined ? isCompressible : matchContentTypes(contentTypes);
    this.excludes = excludedContentTypes === undefined ? null : matchContentTypes(excludedContentTypes);
    this.assumed = assumed;
  }

  /** Compresses the response that the client gets, whichever namespace the filter runs in. */
  enable(ctx: RequestContext): void {
    const request = ctx.namespace === defaultNamespace ? ctx.request : ctx.requests.get(defaultNamespace);
    if (!request) return;
    const compress = (response: PipelineResponse): void => this.apply(response, request);
    const waiting = postponed.get(request);
    if (waiting === undefined) ctx.onResponse(compress);
    else waiting.push(compress);
  }

  private apply(response: PipelineResponse, { method, headers: requestHeaders }: PipelineRequest): void {
    const { status, headers, body } = response;
    if (status === 304) return adjustNotModified(headers, requestHeaders);
    if (!this.isEligible(response)) return;
    addVary(headers, 'Accept-Encoding');
    if (body === null || status === 206) return;
    // Servers that compare ETags as text do not recognize the weak form of their own.
    if (method === 'GET' && status === 200 && hasChangedCopy(headers, requestHeaders)) {
      body.cancel(null);
      Object.assign(response, notModified(headers));
      return adjustNotModified(headers, requestHeaders);
    }
    const coding = this.choose(headers, requestHeaders);
    if (coding === undefined) return;
    const level = this.spec.levels?.[coding] ?? defaultLevels[coding];
    wrapResponseBody(response, (source) =>
      encodeOnce(source, `${coding} ${level}`, () => new CompressedBody(source, coding, level)),
    );
    headers.set('Content-Encoding', coding);
    this.scope.count(coding);
  }

  private isEligible({ status, headers, body }: PipelineResponse): boolean {
    if (status < 200 || status === 204 || status === 205) return false;
    const length = body?.length ?? Number(headers.get('content-length') ?? -1);
    if (length === 0 || (length > 0 && length < this.spec.minLength)) return false;
    const type = headers.get('content-type') ?? '';
    return this.includes(type) && this.excludes?.(type) !== true && mayCompress(headers);
  }

  private choose(headers: HeaderList, requestHeaders: HeaderList): Coding | undefined {
    const sent = requestHeaders.getAll('accept-encoding');
    const accepted = this.acceptedBy(sent.length === 0 ? this.assumed : sent.join(','));
    // An event stream stays open for hours, and only gzip holds no encoder between events.
    if (isEventStream(headers)) return accepted.includes('gzip') ? 'gzip' : undefined;
    const coding = accepted.find(hasEncoderFor);
    if (coding !== accepted[0]) this.scope.count('encoders_exhausted');
    return coding;
  }

  /** Most clients send the same header, so the last result is kept. */
  private acceptedBy(header: string): readonly Coding[] {
    if (this.last?.header !== header)
      this.last = { header, accepted: negotiate(header, this.spec.encodings ?? allCodings) };
    return this.last.accepted;
  }
}

/** A 304 updates the fields of the response that the client has stored, so it must agree with them (RFC 9110 15.4.5). */
function adjustNotModified(headers: HeaderList, requestHeaders: HeaderList): void {
  const etag = headers.get('etag');
  const compressed = hasChangedCopy(headers, requestHeaders);
  if (compressed) adjustValidators(headers, 'weaken');
  // A strong ETag means that the client has the original bytes, which suit any Accept-Encoding.
  if (compressed || (headers.has('vary') && etag?.startsWith('"') !== true)) addVary(headers, 'Accept-Encoding');
}
