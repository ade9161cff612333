// Discards a response because the request is retried. A short one is read to its end, so that the connection can be
// reused.

import type { Body } from '#proxy/exchange/exchange.ts';
import { ProxyError } from '#proxy/exchange/error.ts';
import type { UpstreamCall, UpstreamRequest } from './upstream.ts';

const mostRead = 64 * 1024;
const unwanted = new ProxyError('UpstreamCancelled', 'the request is being retried');

/** With a request body the connection is given up: its rest may still be on the way, and the next attempt needs it. */
export function discardAnswer(call: UpstreamCall, request: UpstreamRequest, body: Body | null): void {
  if (request.body !== null || (body !== null && body.length > mostRead)) {
    call.cancel(unwanted);
    return;
  }
  let read = 0;
  body?.start({
    chunk(data) {
      read += data.length;
      if (read > mostRead) call.cancel(unwanted);
    },
    end() {},
    error() {},
  });
}
