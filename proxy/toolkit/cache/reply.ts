// Applies the conditions and ranges of a request to a complete response (RFC 9111 4.3.2, RFC 9110 14).

import type { Body, RequestHead, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { contentRange, multipart, rangesOf } from '#proxy/protocols/exchange/ranges.ts';
import { etagOf, timeOf } from './fields.ts';
import type { CacheRequest } from './request.ts';
import { storedBody } from './stored-body.ts';

export interface Reply extends ResponseHead {
  body: Body | null;
}

/** Takes ownership of the headers of `head`. */
export function replyTo(request: RequestHead, facts: CacheRequest, head: ResponseHead, bytes: Buffer): Reply {
  const { status, reason, headers } = head;
  if (facts.isConditional && isNotModified(request.headers, head)) return notModified(headers);
  if (request.method === 'HEAD' || status === 204) {
    if (bytes.length > 0) headers.set('Content-Length', String(bytes.length));
    return { status, reason, headers, body: null };
  }
  const part = facts.hasRange && status === 200 && bytes.length > 0 ? partOf(request.headers, headers, bytes) : null;
  return part ?? { status, reason, headers, body: storedBody(bytes) };
}

export function isNotModified(request: HeaderList, { status, headers }: ResponseHead): boolean {
  if (status < 200 || status > 299) return false;
  if (request.has('if-none-match')) {
    const tags = request.getAll('if-none-match').join(',');
    const own = etagOf(headers)?.replace(/^W\//, '');
    return tags === '*' || (tags.match(/"[^"]*"/g) ?? []).some((tag) => tag === own);
  }
  const since = timeOf(request.get('if-modified-since'));
  const modified = timeOf(headers.get('last-modified') ?? headers.get('date'));
  return since !== null && modified !== null && modified <= since;
}

export function notModified(headers: HeaderList): Reply {
  for (const name of ['content-length', 'content-type', 'content-encoding', 'content-language']) headers.delete(name);
  return { status: 304, reason: '', headers, body: null };
}

/** Null if the client gets the whole body. */
function partOf(request: HeaderList, headers: HeaderList, bytes: Buffer): Reply | null {
  if (!isCurrent(request.get('if-range'), headers)) return null;
  const size = bytes.length;
  const ranges = rangesOf(request.getAll('range').join(','), size);
  if (ranges === 'whole') return null;
  if (ranges === 'none') {
    return { status: 416, reason: '', headers: HeaderList.of(['Content-Range', `bytes */${size}`]), body: null };
  }
  const single = ranges.length === 1 ? ranges[0] : undefined;
  // A client would apply the coding to the multipart body.
  if (single === undefined && headers.has('content-encoding')) return null;
  for (const name of ['content-length', 'content-digest', 'content-md5']) headers.delete(name);
  if (single !== undefined) {
    headers.set('Content-Range', contentRange(single, size));
    return { status: 206, reason: '', headers, body: storedBody(bytes, [bytes.subarray(single.start, single.end)]) };
  }
  const { boundary, pieces } = multipart(ranges, {
    type: headers.get('content-type') ?? 'application/octet-stream',
    size,
  });
  headers.set('Content-Type', `multipart/byteranges; boundary=${boundary}`);
  const parts = pieces.map((piece) => (Buffer.isBuffer(piece) ? piece : bytes.subarray(piece.start, piece.end)));
  return { status: 206, reason: '', headers, body: storedBody(bytes, parts) };
}

/** If-Range needs a strong validator (RFC 9110 13.1.5). */
function isCurrent(condition: string | undefined, headers: HeaderList): boolean {
  if (condition === undefined) return true;
  if (condition.startsWith('"')) return condition === etagOf(headers);
  const time = timeOf(condition);
  return time !== null && time === timeOf(headers.get('last-modified')) && time < (timeOf(headers.get('date')) ?? 0);
}
