// Rules for a response that is made from the responses of several calls. Steps and JSONMerger share them, so that a client
// gets the same answer whether the calls ran in sequence or in parallel.

import { maxJsonDepth } from '#proxy/common/primitives/exact-json.ts';
import { LimitFault } from '#proxy/toolkit/template/errors.ts';
import { isIdentityName } from '#proxy/common/primitives/text/credential-names.ts';
import { rejectWithProblem } from '#proxy/pipeline/answers.ts';
import type { RequestContext } from '#proxy/pipeline/filter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { forbidSharing, forbidStoring } from '#proxy/protocols/exchange/no-store.ts';
import { decodedBody, documentText } from '#proxy/toolkit/template/http/decoded-body.ts';

/** The status for the client after a call has failed with `status`. */
export function statusAfter(status: number): number {
  return status === 504 || (status >= 400 && status < 500) ? status : 502;
}

/** Responds with the status of `error`. The server's body stays out, because it was not written for the client. */
export function answerFailedCall(ctx: RequestContext, namespace: string, error: ProxyError, detail: string): void {
  const headers = new HeaderList();
  for (const name of ['www-authenticate', 'retry-after'])
    for (const value of ctx.responses.get(namespace)?.headers.getAll(name) ?? []) headers.append(name, value);
  rejectWithProblem(ctx, error, { detail }, headers);
}

/** The decompressed text of a JSON body, without a byte order mark. Throws if the body is damaged or too large. */
export function jsonTextOf(headers: HeaderList, body: Buffer): string {
  return documentText(headers, decodedBody(headers, body)).replace(/^\uFEFF/, '');
}

/** Names what a server has sent, for an error from decompressing or parsing its body. */
export function jsonProblemOf(error: unknown): string {
  if (error instanceof LimitFault) return 'a body that is larger than 4 MiB when decompressed';
  return error instanceof RangeError ? `JSON that is nested more than ${maxJsonDepth} levels deep` : 'no valid JSON';
}

/**
 * Makes the combined response as private as `part`, and dependent on the same request headers. `Accept-Encoding` is the
 * exception, because parts are decompressed.
 */
export function inheritCaching(combined: HeaderList, part: HeaderList): void {
  if (part.has('vary')) {
    const names = new Set(`${combined.joined('vary')} ${part.joined('vary')}`.toLowerCase().match(/[^\s,]+/g));
    names.delete('accept-encoding');
    if (names.size > 0) combined.set('Vary', names.has('*') ? '*' : [...names].join(', '));
  }
  if (cacheFields.some((name) => /private|no-store|no-cache/i.test(part.joined(name)))) forbidStoring(combined);
}

const cacheFields = ['cache-control', 'cdn-cache-control', 'surrogate-control'];

/** Standard headers that never say who the client is. */
const impersonal =
  /^(?:accept(?:-\w+)?|content-\w+|if-[\w-]+|range|cache-control|user-agent|origin|x-request-id|baggage)$/;

/**
 * Makes the client's response private if one of the client's `used` headers may have been a credential. A server may call
 * its response to `/users/ada` public, but a CDN would store that response for `/me`. Any unknown header may name the
 * user, so it counts too, unless `Vary` tells caches about it.
 */
export function keepPersonal(response: HeaderList, used: ReadonlySet<string> | null): void {
  if (used === null) return;
  const varied = response
    .joined('vary')
    .toLowerCase()
    .split(/[\s,]+/);
  if ([...used].some((name) => isIdentityName(name) || !(impersonal.test(name) || varied.includes(name))))
    forbidSharing(response);
}
