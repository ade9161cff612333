// The rows of docs/reference/limits.md about tracing.

import { traceBounds } from '#operator/telemetry/change-traces.ts';
import { largestBatchLimits, proxyBatchLimits, usualBatchLimits } from '#proxy/common/contract/units/tracing.ts';
import { maxWaitingSpans } from '#proxy/telemetry/tracing/span-exports.ts';
import { maxAttemptSpans } from '#proxy/telemetry/tracing/traced-request.ts';
import { count } from '../amounts.ts';

export const tracingRows = [
  [
    'spans that wait for the collector of the proxy, per data thread',
    `${count(proxyBatchLimits.maxQueueSize)}; once the queue is half full, one HTTPServer or host may only hold as much as is still free`,
    'none',
    'the spans of its further requests are dropped; `easegress_spans_dropped_total`',
  ],
  [
    'spans that wait for the collector of an HTTPServer, per data thread',
    `${count(usualBatchLimits.maxQueueSize)}; ${count(maxWaitingSpans)} for all of these together, and each may only hold as much as is still free`,
    `\`tracing.batchLimits.maxQueueSize\`, up to ${count(largestBatchLimits.maxQueueSize)}`,
    'the spans of further requests are dropped; `easegress_spans_dropped_total`',
  ],
  ['spans of attempts in one request', count(maxAttemptSpans), 'none', 'later attempts have no span'],
  [
    'traces of the operator',
    `${traceBounds.open} open at a time, each with ${traceBounds.followed} proxies and as many status writes`,
    'none',
    'the oldest trace ends early; further proxies and writes have no span',
  ],
] as const;
