// How requests are traced. A proxy's flags provide the settings for all routes. An owner or a path may override some of
// them and inherits the rest.

import { z } from 'zod';
import { collectorContent } from './collector.ts';

const count = z.number().int().min(1);

export const headerFormats = ['trace-context', 'b3', 'b3-multi'] as const;
export type HeaderFormat = (typeof headerFormats)[number];

/** Jaeger's own protocols: Thrift over HTTP, and over UDP, for which `url` only gives host and port. */
const spanCollector = collectorContent.extend({
  protocol: z.enum([...collectorContent.shape.protocol.options, 'jaeger', 'jaeger-agent']),
});
export type SpanCollector = z.infer<typeof spanCollector>;

export const tracingContent = z.strictObject({
  /** Defaults to the proxy's collectors. If the list is empty, spans are not exported. */
  collectors: z.array(spanCollector).optional(),
  /** For `collectors`. */
  batchLimits: z
    .strictObject({ maxQueueSize: count, maxExportBatchSize: count, batchTimeout: count, exportTimeout: count })
    .optional(),
  serviceName: z.string().optional(),
  attributes: z.record(z.string(), z.string()).optional(),
  sampleRate: z.number().min(0).max(1).optional(),
  headerFormat: z.enum(headerFormats).optional(),
  trustIncoming: z.boolean().optional(),
  /** Milliseconds. With 0, none are kept for being slow. */
  keepSlowerThan: z.number().int().min(0).optional(),
  keepFailed: z.boolean().optional(),
  /** -1 disables the limit. */
  spanLimits: z.strictObject({ attributeValueLengthLimit: z.number(), attributeCountLimit: z.number() }).optional(),
});
export type TracingContent = z.infer<typeof tracingContent>;

/** The settings from a proxy's flags. */
export interface ProxyTracing extends Omit<TracingContent, 'headerFormat'> {
  /** If a request has several of them, the last one counts. With an empty list, traces are not passed on. */
  readonly headerFormats?: readonly HeaderFormat[];
  /** The trace ID decides on sampling, whatever the client has decided. */
  readonly ignoresParent?: boolean;
  /** If false, only owners and paths that opt in are traced. */
  readonly tracesAll: boolean;
  /** Name of the proxy. */
  readonly instance: string;
}

export const pathTracing = z.strictObject({
  enabled: z.boolean().optional(),
  trustIncoming: z.boolean().optional(),
  spanName: z.string().optional(),
  /** The object that defines the path, if several objects share its rule: `HTTPRoute/shop/items`. */
  route: z.string().optional(),
});
export type PathTracing = z.infer<typeof pathTracing>;

/** Per data thread and collector. The defaults are those of OpenTelemetry. */
export const usualBatchLimits = {
  maxQueueSize: 2048,
  maxExportBatchSize: 512,
  batchTimeout: 5000,
  exportTimeout: 30_000,
} as const;

/** For the collector of the proxy, whose queue all owners share. Each request to it costs as much as hundreds of spans. */
export const proxyBatchLimits = { ...usualBatchLimits, maxQueueSize: 4096, maxExportBatchSize: 1024 } as const;

/** Bounds the memory that one object can claim, and the time for which encoding a batch holds up a data thread. */
export const largestBatchLimits = { maxQueueSize: 16_384, maxExportBatchSize: 2048 } as const;
