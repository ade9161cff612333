// `tracing` of an HTTPServer: Easegress's fields and a few more. Absent fields default to the proxy's flags.

import { z } from 'zod';
import { flag, integer, map, text } from '#proxy/common/primitives/schema/fields.ts';
import { headerFormats } from '#proxy/common/contract/units/tracing.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { overriddenBy, needs } from '#proxy/common/primitives/schema/dependency.ts';
import { literalText } from '#proxy/common/primitives/schema/syntax.ts';

const limit = (description: string, fallback: number) => integer(description, -1, 1_000_000).default(fallback);
const rate = z.number().min(0).max(1).meta({
  description: 'Fraction of new traces to export. Default: 1 with an exporter, else the setting of the proxy.',
});

const spanLimitsSchema = z.strictObject({
  attributeValueLengthLimit: limit('Maximum length of an attribute value; -1 disables the limit.', -1),
  attributeCountLimit: limit('Maximum attributes per span.', 128),
  eventCountLimit: limit('Has no effect: spans have no events.', 128),
  linkCountLimit: limit('Has no effect: spans have no links.', 128),
  attributePerEventCountLimit: limit('Has no effect: spans have no events.', 128),
  attributePerLinkCountLimit: limit('Has no effect: spans have no links.', 128),
});

const batchLimitsSchema = z.strictObject({
  maxQueueSize: integer(
    'Maximum number of queued spans per data thread. Values above 16,384 count as that.',
    0,
    1_000_000,
  ).default(2048),
  batchTimeout: integer('Milliseconds that a span waits for others before it is exported.', 0, 3_600_000).default(5000),
  exportTimeout: integer('Timeout of an export, with its retries, in milliseconds.', 0, 3_600_000).default(30_000),
  maxExportBatchSize: integer('Maximum spans per export. Values above 2,048 count as that.', 0, 1_000_000).default(512),
});

const access = {
  headers: map(
    sourced(text('Value, such as an API key.', 8192).meta({ secret: true })),
    16,
    'Headers to send to the collector.',
  ).optional(),
  ca: sourced(
    text('Certificate authorities to verify the collector with, as PEM. Default: those of the system.', 262_144),
    { secrets: true },
  ).optional(),
};

const exporterSchema = z.strictObject({
  jaeger: z
    .strictObject({
      mode: z.enum(['agent', 'collector']).meta({ description: 'Whether spans go to a Jaeger agent or a collector.' }),
      endpoint: text(
        'URL of the collector, or `host:port` of the agent. Default: the usual port on localhost.',
        2048,
      ).optional(),
      username: text('User name.').optional(),
      password: sourced(text('Password.').meta({ secret: true }))
        .optional()
        .meta(needs('username')),
    })
    .meta({ description: 'Export to Jaeger by its Thrift protocols. Jaeger also takes OTLP.' })
    .optional(),
  zipkin: z
    .strictObject({ endpoint: text('URL. Default path: `/api/v2/spans`.', 2048), ...access })
    .meta({ description: 'Export to Zipkin.' })
    .optional(),
  otlp: z
    .strictObject({
      protocol: z
        .enum(['http', 'http/protobuf', 'http/json', 'grpc'])
        .meta({ description: 'Transport protocol. `http` is `http/protobuf`.' }),
      endpoint: text('`host:port` or a URL. Default path for HTTP: `/v1/traces`.', 2048),
      insecure: flag('Disables TLS for an endpoint without a scheme.').default(false),
      compression: text('`gzip` or `none`.', 32).optional(),
      ...access,
    })
    .meta({ description: 'Export by the OpenTelemetry protocol (OTLP).' })
    .optional(),
});

const zipkinSchema = z.strictObject({
  hostport: text('Has no effect: spans have the attribute `service.instance.id`.').optional(),
  serverURL: text('URL of the collector.', 2048).optional(),
  sampleRate: rate.optional(),
  disableReport: flag('Disables the export.').optional(),
  sameSpan: flag('Has no effect: the gateway always starts a span of its own.').optional(),
  id128Bit: flag('Has no effect: new trace IDs always have 128 bits.').optional(),
});

export const tracingSchema = z
  .strictObject({
    serviceName: text('Name of the service in traces. Default: the setting of the proxy, `easegress`.').optional(),
    attributes: map(
      text('Value.', 4096),
      64,
      'Attributes of the service, which are exported with every span; 8,192 characters in all.',
    )
      .default({})
      .meta(literalText('write a fixed value, which describes the service')),
    tags: map(text('Value.', 4096), 64, 'Older name of `attributes`.').default({}),
    spanLimits: spanLimitsSchema.meta({ description: 'Limits for each span.' }).optional(),
    sampleRate: rate.optional(),
    keepSlowerThan: durationField(
      'Also exports requests that take this long, if they were not sampled. 0 disables it.',
    ).optional(),
    keepFailed: flag('Also exports failed requests that were not sampled.').optional(),
    trustIncoming: flag(
      'Continues the traces of clients and follows their sampling decision. Default: the setting of the proxy, true.',
    ).optional(),
    batchLimits: batchLimitsSchema.meta({ description: 'Limits for exports to `exporter`.' }).optional(),
    exporter: exporterSchema
      .meta({ description: 'Where to send spans. Default: the collector of the proxy.' })
      .optional(),
    headerFormat: z
      .enum(headerFormats)
      .meta({
        description:
          'Format of the headers that pass a trace on to servers. Default: the setting of the proxy, `trace-context`.',
      })
      .optional(),
    zipkin: zipkinSchema
      .meta({ description: 'Older form of `exporter.zipkin`, with `b3` as the default format.' })
      .optional()
      .meta(overriddenBy(['exporter'], 'move its URL to `exporter.zipkin.endpoint`')),
  })
  .meta({ description: 'Distributed tracing.' });

export type TracingSpec = z.infer<typeof tracingSchema>;
