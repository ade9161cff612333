// Converts a batch to OpenTelemetry spans and encodes them. This file is loaded on demand, and OpenTelemetry's packages
// with it.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace, TraceFlags, type Tracer } from '@opentelemetry/api';
import { JsonTraceSerializer, ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { AlwaysOnSampler, type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace';
import type { SpanCollector } from '#proxy/common/contract/units/tracing.ts';
import { build } from '#proxy/common/process/build.ts';
import { encodeJaeger } from './jaeger.ts';
import type { Service } from './policy.ts';
import type { SpanFacts } from './spans.ts';
import { encodeZipkin } from './zipkin.ts';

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
    for (const facts of batch.slice(at, at + spansPerTurn)) spans.push(makerOf(facts.service).make(facts));
    if (isProtobuf) messages.push(ProtobufTraceSerializer.serializeRequest(spans.splice(0)) ?? new Uint8Array());
  }
  // Protobuf reads concatenated messages as one message and merges their lists.
  if (isProtobuf) return Buffer.concat(messages);
  if (protocol === 'zipkin') return encodeZipkin(spans);
  if (protocol === 'http/json') return JsonTraceSerializer.serializeRequest(spans) ?? new Uint8Array();
  return encodeJaeger(spans, protocol === 'jaeger-agent');
}

const makers = new WeakMap<Service, SpanMaker>();

function makerOf(service: Service): SpanMaker {
  let maker = makers.get(service);
  if (maker === undefined) makers.set(service, (maker = new SpanMaker(service)));
  return maker;
}

const kinds = { server: SpanKind.SERVER, client: SpanKind.CLIENT, internal: SpanKind.INTERNAL } as const;

/** The IDs have already been sent to servers, so the SDK is given these IDs instead of generating its own. */
class SpanMaker {
  private readonly tracer: Tracer;
  private readonly ended: ReadableSpan[] = [];
  private ids = { traceId: '', spanId: '' };

  constructor({ name, attributes, spanLimits }: Service) {
    const provider = new TracerProvider({
      resource: resourceFromAttributes({ ...attributes, 'service.name': name }),
      sampler: new AlwaysOnSampler(),
      spanLimits: {
        attributeCountLimit: limitOf(spanLimits?.attributeCountLimit),
        attributeValueLengthLimit: limitOf(spanLimits?.attributeValueLengthLimit),
      },
      idGenerator: { generateTraceId: () => this.ids.traceId, generateSpanId: () => this.ids.spanId },
      spanProcessors: [
        {
          onStart() {},
          onEnd: (span) => void this.ended.push(span),
          forceFlush: () => Promise.resolve(),
          shutdown: () => Promise.resolve(),
        },
      ],
    });
    this.tracer = provider.getTracer('easegress', build);
  }

  make(facts: SpanFacts): ReadableSpan {
    const { traceId, spanId, parentId, kind, attributes, time } = facts;
    this.ids = { traceId, spanId };
    const parent = { traceId, spanId: parentId, traceFlags: TraceFlags.SAMPLED, isRemote: kind === 'server' };
    const context = parentId === '' ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, parent);
    const span = this.tracer.startSpan(facts.name, { kind: kinds[kind], startTime: hrTime(time) }, context);
    // If passed as an option of startSpan(), the attributes would be checked and copied twice.
    span.setAttributes(attributes);
    if ('error.type' in attributes) span.setStatus({ code: SpanStatusCode.ERROR });
    span.end(hrTime(time + facts.durationMs));
    const ended = this.ended.pop();
    if (ended === undefined) throw new Error('the SDK has not recorded a span');
    return ended;
  }
}

function limitOf(stated = -1): number {
  return stated < 0 ? Number.POSITIVE_INFINITY : stated;
}

function hrTime(ms: number): [seconds: number, nanoseconds: number] {
  return [Math.floor(ms / 1000), Math.floor((ms % 1000) * 1e6)];
}
