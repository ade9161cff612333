// How requests are traced. A proxy has settings for all routes from its flags. An owner and a path may replace some of
// them: what is absent there is inherited.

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
  /** The default is that of the proxy. If it is empty, spans are not exported. */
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

/** What the flags of a proxy say. */
export interface ProxyTracing extends TracingContent {
  /** False: only owners and paths that ask for it are traced. */
  readonly tracesAll: boolean;
  /** Name of the proxy. */
  readonly instance: string;
}

export const pathTracing = z.strictObject({
  enabled: z.boolean().optional(),
  trustIncoming: z.boolean().optional(),
  /** Of the request's span. */
  spanName: z.string().optional(),
  /** The object that states the path, if its rule is shared by several: `HTTPRoute/shop/items`. */
  route: z.string().optional().meta({ since: 16 }),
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
