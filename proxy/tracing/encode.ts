// Makes OpenTelemetry's spans of a batch, and encodes them. This is the only file that loads OpenTelemetry's packages,
// and it is itself loaded on demand.

import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace, TraceFlags, type Tracer } from '@opentelemetry/api';
import { JsonTraceSerializer, ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { AlwaysOnSampler, type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace';
import type { SpanCollector } from '#proxy/contract/tracing.ts';
import { build } from '#proxy/process/build.ts';
import { encodeJaeger } from './jaeger.ts';
import type { Service } from './policy.ts';
import type { SpanFacts } from './spans.ts';
import { encodeZipkin } from './zipkin.ts';

/** With Jaeger's protocols, all spans must be of one service. */
export function encodeSpans(batch: readonly SpanFacts[], protocol: SpanCollector['protocol']): Uint8Array {
  const spans = batch.flatMap((facts) => makerOf(facts.service).make(facts));
  if (protocol === 'zipkin') return encodeZipkin(spans);
  if (protocol === 'jaeger' || protocol === 'jaeger-agent') return encodeJaeger(spans, protocol === 'jaeger-agent');
  const serializer = protocol === 'http/json' ? JsonTraceSerializer : ProtobufTraceSerializer;
  return serializer.serializeRequest(spans) ?? new Uint8Array();
}

const makers = new WeakMap<Service, SpanMaker>();

function makerOf(service: Service): SpanMaker {
  let maker = makers.get(service);
  if (maker === undefined) makers.set(service, (maker = new SpanMaker(service)));
  return maker;
}

const kinds = { server: SpanKind.SERVER, client: SpanKind.CLIENT, internal: SpanKind.INTERNAL } as const;

/** The IDs have long been sent to servers, so the SDK is handed those instead of generating its own. */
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

  make(facts: SpanFacts): ReadableSpan[] {
    const { traceId, spanId, parentId, kind, attributes, time } = facts;
    this.ids = { traceId, spanId };
    const parent = { traceId, spanId: parentId, traceFlags: TraceFlags.SAMPLED, isRemote: kind === 'server' };
    const context = parentId === '' ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, parent);
    const span = this.tracer.startSpan(facts.name, { kind: kinds[kind], startTime: hrTime(time) }, context);
    // As an option of startSpan() they would be checked and copied twice.
    span.setAttributes(attributes);
    if ('error.type' in attributes) span.setStatus({ code: SpanStatusCode.ERROR });
    span.end(hrTime(time + facts.durationMs));
    return this.ended.splice(0);
  }
}

function limitOf(stated = -1): number {
  return stated < 0 ? Number.POSITIVE_INFINITY : stated;
}

function hrTime(ms: number): [seconds: number, nanoseconds: number] {
  return [Math.floor(ms / 1000), Math.floor((ms % 1000) * 1e6)];
}
