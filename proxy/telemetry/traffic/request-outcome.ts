// How a finished request counts for verdicts on changes, and what caused its error.

import type { ErrorCause } from '#proxy/common/contract/reports/host-traffic.ts';
import { cacheTags } from '#proxy/pipeline/cache-tags.ts';
import type { UpstreamNote } from '#proxy/pipeline/filter.ts';
import { type CallOutcome, outcomeOf } from '#proxy/protocols/exchange/outcome.ts';
import { answeringCall, type RequestRecord } from '#proxy/telemetry/metrics/record.ts';

/** A response that lasts this long is a stream. */
const streamMs = 5_000;

/** `cached`: the request succeeded, but says nothing about the backend. */
export function requestOutcome(record: RequestRecord): CallOutcome | 'cached' {
  const own = ownOutcome(record);
  if (own !== 'succeeded') return own;
  const call = unsuccessfulCall(record);
  if (call !== null) return outcomeOf(call);
  const { tags } = record;
  if (tags.length === 0) return own;
  if (tags.includes(cacheTags.failing)) return 'failed';
  return tags.includes(cacheTags.hit) || tags.includes(cacheTags.stale) ? 'cached' : own;
}

/** The outcome for the client. A stream has succeeded once its response has begun, however it ends. */
function ownOutcome(record: RequestRecord): CallOutcome {
  const { status, error, grpcStatus, responseHeaders } = record;
  if (status >= 200 && status < 400 && error === null && grpcStatus === undefined) return 'succeeded';
  const hasBegun = status < 400 && responseHeaders?.has('grpc-status') === false;
  const isStream = status === 101 || record.durationMs >= streamMs || error === 'ClientAbort';
  return hasBegun && isStream ? 'succeeded' : outcomeOf(record);
}

/** Finds a call that a cache, a fallback or an optional part has hidden. An attempt that was repeated does not count. */
function unsuccessfulCall({ upstreams }: RequestRecord): UpstreamNote | null {
  for (let index = 0; index < upstreams.length; index++) {
    const call = upstreams[index] as UpstreamNote;
    if ((call.status >= 400 || call.error !== null) && upstreams[index + 1]?.upstream !== call.upstream) return call;
  }
  return null;
}

/** Describes the error of a request whose outcome is `failed` or `refused`, with the filter that caused it. */
export function causeOf(record: RequestRecord, outcome: CallOutcome): ErrorCause {
  const { status, error, errorLayer, rule, pipeline, traces } = record;
  const cause = { status, error: error ?? '', rule, pipeline, filter: '', count: 1, isRefusal: outcome === 'refused' };
  if (ownOutcome(record) === 'succeeded') return { ...cause, status: 0, error: '', isHidden: true };
  if (error === null ? answeringCall(record) !== null : errorLayer !== 'pipeline') return cause;
  // The filter that ended a flow with a result made the response. Filters may run after it, in other pipelines.
  const trace = traces.find(({ steps }) => Boolean(steps.at(-1)?.result)) ?? traces.at(-1);
  const step = trace?.steps.at(-1);
  return trace === undefined || step === undefined ? cause : { ...cause, pipeline: trace.unit, filter: step.node };
}
