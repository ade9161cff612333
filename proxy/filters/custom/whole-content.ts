// Prepares a request whose response a function for `onResponse` may read. Such a function needs the whole content, but
// whether it reads only shows once the response is there. So the server is asked for the whole of what may be a page or
// an API response, and files such as videos and scripts keep their ranges. If the function leaves the body alone, the
// gateway answers the client's conditions in place of the server.

import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { requestSlot } from '#proxy/pipeline/slot.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { isNotModified, notModified } from '#proxy/toolkit/cache/reply.ts';
import { postponeCompression } from '#proxy/toolkit/compression/compression.ts';

const isPreparedSlot = requestSlot(false);

const fileExtension = /\.[a-z][a-z\d]{0,4}$/i;
const documentExtension = /\.(?:[sx]?html?|json|xml|txt|php|aspx?|jsp|cgi|do)$/i;

/**
 * Call this function before registering the hook that reads the body. Hooks run in reverse order, so compression and the
 * check for 304 then see the body as all readers have left it.
 */
export function prepareForReading(ctx: RequestContext): void {
  const request = ctx.requests.get(defaultNamespace);
  if (request === undefined || ctx.get(isPreparedSlot)) return;
  ctx.set(isPreparedSlot, true);
  postponeCompression(ctx, request);
  const path = rawPathOf(request.target);
  if (fileExtension.test(path) && !documentExtension.test(path)) return;
  ctx.askForWholeResponse();
  if (request.method === 'GET' || request.method === 'HEAD') answerConditions(ctx, request);
}

function answerConditions(ctx: RequestContext, request: PipelineRequest): void {
  const sent = ['If-None-Match', 'If-Modified-Since'].flatMap((name) =>
    request.headers.getAll(name.toLowerCase()).map((value) => [name, value] as const),
  );
  if (sent.length === 0) return;
  ctx.onResponse((response) => {
    const { status, headers } = response;
    // Replacing the body removes ETag and Last-Modified, so a changed response never becomes a 304.
    if (status !== 200 || !(headers.has('etag') || headers.has('last-modified'))) return;
    if (!isNotModified(HeaderList.of(...sent), response)) return;
    response.body?.cancel(null);
    Object.assign(response, notModified(headers));
    // The conditions were removed for the server. Compression needs them to learn whether the client's copy is compressed.
    for (const [name, value] of sent) request.headers.append(name, value);
  });
}
