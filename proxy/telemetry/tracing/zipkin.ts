// Spans in version 2 of Zipkin's JSON (https://zipkin.io/zipkin-api/). OpenTelemetry's exporter for it opens its own
// connections, which would bypass the connect policy, and does not export its encoder.

import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import { shortTraceId } from './propagation.ts';
import { microseconds, tagsOf } from './span-fields.ts';

const kinds = new Map([
  [SpanKind.SERVER, 'SERVER'],
  [SpanKind.CLIENT, 'CLIENT'],
]);

export function encodeZipkin(spans: readonly ReadableSpan[]): Uint8Array {
  return Buffer.from(JSON.stringify(spans.map(zipkinSpan)));
}

function zipkinSpan(span: ReadableSpan): object {
  const { traceId, spanId } = span.spanContext();
  const all = [...tagsOf(span.resource.attributes), ...tagsOf(span.attributes)];
  const { 'service.name': serviceName, ...tags } = Object.fromEntries(all.map(([key, value]) => [key, String(value)]));
  if (span.status.code === SpanStatusCode.ERROR) tags['error'] = tags['error.type'] ?? 'true';
  return {
    traceId: shortTraceId(traceId),
    id: spanId,
    parentId: span.parentSpanContext?.spanId,
    name: span.name,
    kind: kinds.get(span.kind),
    timestamp: microseconds(span.startTime),
    duration: Math.max(1, microseconds(span.duration)),
    localEndpoint: { serviceName },
    tags,
  };
}
