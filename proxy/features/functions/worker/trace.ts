// Passes the trace of a call on to the requests of its `fetch`. The runner makes no spans, so the headers stay as the
// proxy sent them. `baggage` is left out, because it may hold user data and functions call third parties.

import { AsyncLocalStorage } from 'node:async_hooks';

/** Gives the headers of the call on whose behalf code runs, as in `CallMessage`; `` once that call has ended. */
export const currentCall = new AsyncLocalStorage<{ readonly liveHeaders: string }>();

const traceHeader = /^(?:traceparent|tracestate|b3|x-b3-(?:traceid|spanid|parentspanid|sampled|flags))$/i;

/** A request that has any trace header is left as it is, so that two traces never mix. */
export function passTraceOn(headers: Headers): void {
  for (const name of headers.keys()) if (traceHeader.test(name)) return;
  const fields = currentCall.getStore()?.liveHeaders.split('\n') ?? [];
  for (let i = 0; i + 1 < fields.length; i += 2) {
    const name = fields[i] as string;
    if (traceHeader.test(name)) headers.append(name, fields[i + 1] as string);
  }
}
