// The headers of a step that caches add to their keys. The operator uses this file too, to warn of a key that changes
// with each request.

import type { StepRequest } from '#proxy/common/contract/units/flow.ts';

/** These headers identify a request, and say nothing about its user. */
const ofRequest = /^(?:x-request-id|traceparent|tracestate)$/i;
/** A template that only prints one header of the client. */
const copy = /^\{\{\s*\.req\.Header\.Get\s+"([\w-]+)"\s*(?:\|\s*(?:coalesce|default\s+"")\s*)?\}\}$/;

/** Each header that the step writes or copies, as it is spelt there, except for unchanged copies of the request's IDs. */
export function keyedHeadersOf({ headers = {}, copyHeaders = [] }: StepRequest): string[] {
  const written = Object.entries(headers).filter(
    ([, source]) => typeof source !== 'string' || !ofRequest.test(copy.exec(source)?.[1] ?? ''),
  );
  return [...written.map(([name]) => name), ...copyHeaders.filter((name) => !ofRequest.test(name))];
}
