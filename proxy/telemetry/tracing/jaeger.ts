// Encodes spans in Jaeger's own format (jaeger.thrift in https://github.com/jaegertracing/jaeger-idl), which
// Easegress's `exporter.jaeger` requires. OpenTelemetry no longer has an exporter for it.

import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import { microseconds, type Tag, tagsOf } from './span-fields.ts';
import { binaryStruct, compactCall, type Struct } from './thrift.ts';

/** All spans must belong to one service. */
export function encodeJaeger(spans: readonly ReadableSpan[], isForAgent: boolean): Uint8Array {
  const { 'service.name': name, ...attributes } = spans[0]?.resource.attributes ?? {};
  const service = { 1: typeof name === 'string' ? name : '', 2: tagsOf(attributes).map(jaegerTag) };
  const batch = { 1: service, 2: spans.map(jaegerSpan) };
  return isForAgent ? compactCall('emitBatch', { 1: batch }) : binaryStruct(batch);
}

function jaegerSpan(span: ReadableSpan): Struct {
  const { traceId, spanId } = span.spanContext();
  const tags = tagsOf(span.attributes);
  if (span.kind !== SpanKind.INTERNAL) tags.push(['span.kind', span.kind === SpanKind.SERVER ? 'server' : 'client']);
  if (span.status.code === SpanStatusCode.ERROR) tags.push(['error', true]);
  return {
    1: signed(traceId.slice(16)),
    2: signed(traceId.slice(0, 16)),
    3: signed(spanId),
    4: signed(span.parentSpanContext?.spanId ?? '0'),
    5: span.name,
    // Flags: sampled.
    7: 1,
    8: BigInt(microseconds(span.startTime)),
    9: BigInt(microseconds(span.duration)),
    10: tags.map(jaegerTag),
  };
}

/** Field 2 selects which of the later fields holds the value. */
function jaegerTag([key, value]: Tag): Struct {
  if (typeof value === 'string') return { 1: key, 2: 0, 3: value };
  return typeof value === 'boolean' ? { 1: key, 2: 2, 5: value } : { 1: key, 2: 3, 6: BigInt(value) };
}

function signed(digits: string): bigint {
  return BigInt.asIntN(64, BigInt(`0x${digits}`));
}
