// Recognises loops and hanging servers from the record of a finished request. Nothing here refuses a request, so a
// configuration that passes through the gateway several times on purpose cannot be harmed.

import { patienceMs } from '#proxy/common/contract/reports/seen-requests.ts';
import { type Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import type { Diagnosis } from '#proxy/pipeline/diagnosis.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answeringCall, type RequestRecord } from '#proxy/telemetry/metrics/record.ts';

/** Gateways and sidecars in a deliberate chain stay far below this number of passes. */
const loopPasses = 20;

interface Sent {
  readonly exchange: Exchange;
  /** As the client sent it. The record's target may lack parameters. */
  readonly target: string;
}

/** For requests with a status of 300 or more. */
export function diagnose(record: RequestRecord, ctx: Context, { exchange, target }: Sent): Diagnosis | null {
  const { status, upstreams } = record;
  if (upstreams.length === 0) return null;
  if (status === 499) return unanswered(record, exchange);
  if (status === 431 || status >= 500) return forwardingLoop(record);
  return repeatsRequest(record) ? redirectLoop(record, ctx, target) : null;
}

function unanswered({ upstreams, bytesIn }: RequestRecord, { body }: Exchange): Diagnosis | null {
  const call = upstreams.findLast(({ error, endpoint }) => error === 'ClientAbort' && endpoint !== '');
  const mayAwaitUpload = body !== null && (body.length < 0 || bytesIn < body.length);
  if (call === undefined || call.durationMs < patienceMs || mayAwaitUpload) return null;
  const seconds = (call.durationMs / 1000).toFixed(1);
  return { code: 'Unanswered', detail: `the server had not responded after ${seconds} s, and the client has left` };
}

/** Each pass adds `Via` to the request and to the response, so the limit on headers ends a loop. */
function forwardingLoop({ requestHeaders, responseHeaders }: RequestRecord): Diagnosis | null {
  const earlier = passesIn(requestHeaders);
  const passes = earlier + passesIn(responseHeaders);
  // Each pass is a request of its own, and one loop must not fill the list of failures. The first pass is not enough,
  // because it may time out without a response, or belong to another gateway.
  if (passes < loopPasses || (earlier !== 0 && earlier !== loopPasses)) return null;
  const detail = `the request passed the gateway ${passes} times, so a pool leads back to the gateway; correct the address of its servers`;
  return { code: 'ForwardingLoop', detail };
}

function passesIn(headers: HeaderList | null): number {
  return headers?.joined('via').match(/\d easegress\b/g)?.length ?? 0;
}

/** Whether a client follows the response with the same method. A form may well redirect its POST to its own page. */
function repeatsRequest({ status, method }: RequestRecord): boolean {
  return (
    status === 307 || status === 308 || (status >= 301 && status <= 303 && (method === 'GET' || method === 'HEAD'))
  );
}

function redirectLoop(record: RequestRecord, ctx: Context, target: string): Diagnosis | null {
  const { requestHeaders, responseHeaders, authority } = record;
  const location = responseHeaders?.get('location');
  if (responseHeaders === null || location === undefined || answeringCall(record) === null) return null;
  // Behind a trusted load balancer, the client's scheme differs from that of the connection.
  const { scheme } = ctx.requests.get(defaultNamespace) ?? record;
  const asked = URL.parse(`${scheme}://${authority}${target}`)?.href;
  if (asked === undefined || URL.parse(location, asked)?.href.split('#')[0] !== asked) return null;
  // With a new cookie, or after a wait, the same URL can get another response.
  const cookies = requestHeaders.getAll('cookie').flatMap((line) => line.split(/;\s*/));
  const setsCookie = responseHeaders.getAll('set-cookie').some((line) => !cookies.includes(line.split(';')[0] ?? ''));
  if (setsCookie || responseHeaders.has('retry-after')) return null;
  const remedy = scheme === 'https' ? 'make it trust `X-Forwarded-Proto`, and check' : 'check';
  const detail = `the server redirects to the URL that the client asked for; ${remedy} the path and host that it gets`;
  return { code: 'RedirectLoop', detail };
}
