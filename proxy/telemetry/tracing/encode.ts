// Converts a batch to OpenTelemetry spans and encodes them. This file is loaded on demand, and OpenTelemetry's packages
// with it.

import { isIP } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Attributes, SpanKind, SpanStatusCode, TraceFlags } from '@opentelemetry/api';
import { JsonTraceSerializer, ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer';
import { type Resource, resourceFromAttributes } from '@opentelemetry/resources';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import type { SpanCollector } from '#proxy/common/contract/units/tracing.ts';
import { build } from '#proxy/common/process/build.ts';
import type { Service } from './policy.ts';
import { shortTraceId } from './propagation.ts';
import { microseconds, type Tag, tagsOf } from './span-fields.ts';
import type { SpanFacts } from './spans.ts';
import { binaryStruct, compactCall, type Struct } from './thrift.ts';

/** Encoding this many blocks the thread for about a millisecond. */
const spansPerTurn = 128;

/** With Jaeger's protocols, all spans must belong to one service. */
export async function encodeSpans(
  batch: readonly SpanFacts[],
  protocol: SpanCollector['protocol'],
): Promise<Uint8Array> {
  const spans: ReadableSpan[] = [];
  const messages: Uint8Array[] = [];
  const isProtobuf = protocol === 'grpc' || protocol === 'http/protobuf';
  for (let at = 0; at < batch.length; at += spansPerTurn) {
    if (at > 0) await nextTurn();
    for (const facts of batch.slice(at, at + spansPerTurn)) spans.push(readableSpan(facts));
    if (isProtobuf) messages.push(ProtobufTraceSerializer.serializeRequest(spans.splice(0)) ?? new Uint8Array());
  }
  // Protobuf reads concatenated messages as one message and merges their lists.
  if (isProtobuf) return Buffer.concat(messages);
  if (protocol === 'zipkin') return encodeZipkin(spans, batch);
  if (protocol === 'http/json') return JsonTraceSerializer.serializeRequest(spans) ?? new Uint8Array();
  return encodeJaeger(spans, protocol === 'jaeger-agent');
}

const kinds = { server: SpanKind.SERVER, client: SpanKind.CLIENT, internal: SpanKind.INTERNAL } as const;
const instrumentationScope = { name: 'easegress', version: build };
const resources = new WeakMap<Service, Resource>();

/** A span from the SDK's tracer would cost as much again as its encoding, mostly to check and copy the attributes. */
function readableSpan(facts: SpanFacts): ReadableSpan {
  const { service, traceId, spanId, parentId, kind, time } = facts;
  const durationMs = Math.max(0, facts.durationMs);
  const context = { traceId, spanId, traceFlags: TraceFlags.SAMPLED };
  const isRemote = kind === 'server' && parentId !== '';
  const { attributes, dropped } = withinLimits(facts);
  return {
    name: facts.name,
    kind: kinds[kind],
    spanContext: () => context,
    // The encoders treat a parent with an empty ID as none.
    parentSpanContext: { traceId, spanId: parentId, traceFlags: TraceFlags.SAMPLED, isRemote },
    startTime: hrTime(time),
    endTime: hrTime(time + durationMs),
    duration: hrTime(durationMs),
    ended: true,
    status: { code: 'error.type' in facts.attributes ? SpanStatusCode.ERROR : SpanStatusCode.UNSET },
    attributes,
    droppedAttributesCount: dropped,
    links: [],
    droppedLinksCount: 0,
    events: [],
    droppedEventsCount: 0,
    resource: resources.getOrInsertComputed(service, resourceOf),
    instrumentationScope,
  };
}

function resourceOf({ name, attributes }: Service): Resource {
  return resourceFromAttributes({ ...attributes, 'service.name': name });
}

function withinLimits({ attributes, service: { spanLimits } }: SpanFacts): { attributes: Attributes; dropped: number } {
  if (spanLimits === undefined) return { attributes, dropped: 0 };
  const { attributeCountLimit: count, attributeValueLengthLimit: length } = spanLimits;
  if (length <= 0 && (count < 0 || Object.keys(attributes).length <= count)) return { attributes, dropped: 0 };
  const all = Object.entries(attributes);
  const kept = count < 0 ? all : all.slice(0, count);
  for (const entry of kept) if (length > 0 && typeof entry[1] === 'string') entry[1] = entry[1].slice(0, length);
  return { attributes: Object.fromEntries(kept), dropped: all.length - kept.length };
}

function hrTime(ms: number): [seconds: number, nanoseconds: number] {
  return [Math.floor(ms / 1000), Math.floor((ms % 1000) * 1e6)];
}

// Encodes spans in Jaeger's own format (jaeger.thrift in https://github.com/jaegertracing/jaeger-idl), which
// Easegress's `exporter.jaeger` requires. OpenTelemetry no longer has an exporter for it.

/** All spans must belong to one service. */
function encodeJaeger(spans: readonly ReadableSpan[], isForAgent: boolean): Uint8Array {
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
    4: signed(span.parentSpanContext?.spanId || '0'),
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

const zipkinKinds = new Map([
  [SpanKind.SERVER, 'SERVER'],
  [SpanKind.CLIENT, 'CLIENT'],
]);

/** Version 2 of Zipkin's JSON. OpenTelemetry's exporter would bypass the connect policy, and hides its encoder. */
function encodeZipkin(spans: readonly ReadableSpan[], batch: readonly SpanFacts[]): Uint8Array {
  return Buffer.from(JSON.stringify(spans.map((span, index) => zipkinSpan(span, batch[index]))));
}

function zipkinSpan(span: ReadableSpan, facts: SpanFacts | undefined): object {
  const { traceId, spanId } = span.spanContext();
  const all = [...tagsOf(span.resource.attributes), ...tagsOf(span.attributes)];
  const { 'service.name': serviceName, ...tags } = Object.fromEntries(all.map(([key, value]) => [key, String(value)]));
  if (span.status.code === SpanStatusCode.ERROR) tags['error'] = tags['error.type'] ?? 'true';
  return {
    traceId: shortTraceId(traceId),
    id: spanId,
    parentId: span.parentSpanContext?.spanId || undefined,
    name: span.name,
    kind: zipkinKinds.get(span.kind),
    timestamp: microseconds(span.startTime),
    duration: Math.max(1, microseconds(span.duration)),
    localEndpoint: { serviceName },
    remoteEndpoint: facts?.kind === 'client' ? remoteEndpointOf(facts) : undefined,
    tags,
  };
}

/** Zipkin's graph shows a server that does not trace by this name, so a Service is preferred to the address of its Pod. */
function remoteEndpointOf({ attributes, backendService }: SpanFacts): object | undefined {
  const { 'peer.service': peer, 'server.address': address, 'server.port': port } = attributes;
  const serviceName = peer ?? backendService ?? address;
  const family = isIP(String(address));
  return serviceName === undefined
    ? undefined
    : { serviceName, port, ...(family !== 0 && { [`ipv${family}`]: address }) };
}
