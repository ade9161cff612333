// Discards a response because the request is retried. A short response is read to the end, so that the connection can
// be reused.

import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { UpstreamCall, UpstreamRequest } from './upstream.ts';

const maxDiscardedBytes = 64 * 1024;
export const unwanted = new ProxyError('UpstreamCancelled', 'the request is being retried');

/** Closes the connection if the request has a body, whose rest may be in transit and is needed again. */
export function discardAnswer(call: UpstreamCall, request: UpstreamRequest, body: Body | null): void {
  if (request.body !== null || (body !== null && body.length > maxDiscardedBytes)) {
    call.cancel(unwanted);
    return;
  }
  let read = 0;
  body?.start({
    chunk(data) {
      read += data.length;
      if (read > maxDiscardedBytes) call.cancel(unwanted);
    },
    end() {},
    error() {},
  });
}
