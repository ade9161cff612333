// The proxy flags that configure tracing for all routes. They are part of settings.ts.

import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { collectorUrl, isCollectorHeader } from '#proxy/common/contract/units/collector.ts';
import { headerFormats, type ProxyTracing, type SpanCollector } from '#proxy/common/contract/units/tracing.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { inGroup, oneOf, SettingsError } from '#proxy/common/process/flags.ts';
import { canonicalOrOriginal } from '#proxy/common/primitives/crypto/pem.ts';

const switchField = oneOf('true', 'false').transform((text) => text === 'true');

export const tracingFlags = z.strictObject(
  inGroup('tracing', {
    tracingEndpoint: z
      .string()
      .default('')
      .describe('URL of the collector for traces, such as http://collector:4318; default: no tracing'),
    tracingProtocol: oneOf('http/protobuf', 'http/json', 'grpc', 'zipkin')
      .prefault('http/protobuf')
      .describe('protocol of that collector: http/protobuf, http/json or grpc for OTLP, or zipkin'),
    tracingHeaders: z
      .string()
      .default('')
      .describe('headers for the collector as name=value, comma-separated; set secrets in EASEGRESS_TRACING_HEADERS'),
    tracingCaFile: z
      .string()
      .default('')
      .describe('file with the certificate authorities to verify the collector with'),
    tracingRoutes: oneOf('all', 'selected')
      .prefault('all')
      .describe('routes to trace: all, or selected for those whose object asks for it'),
    tracingSampleRate: z
      .string()
      .refine((text) => text.trim() !== '' && Number(text) >= 0 && Number(text) <= 1, 'a fraction from 0 to 1')
      .transform(Number)
      .prefault('1')
      .describe('fraction of new traces to export'),
    tracingKeepSlowerThan: z
      .string()
      .refine((text) => (parseDuration(text) ?? -1) >= 0, 'a duration such as 500ms or 30s')
      .transform((text) => parseDuration(text) ?? 0)
      .prefault('0s')
      .describe('also export requests that take this long, if they were not sampled; 0s disables it'),
    tracingKeepFailed: switchField.prefault('false').describe('also export failed requests that were not sampled'),
    tracingServiceName: z.string().min(1, 'a name').prefault('easegress').describe('name of the gateway in traces'),
    tracingAttributes: z.string().default('').describe('attributes of the service as name=value, comma-separated'),
    tracingHeaderFormat: z
      .string()
      .transform((text) => (text === 'none' ? [] : text.split(',')))
      .pipe(z.array(oneOf(...headerFormats)))
      .prefault('trace-context')
      .describe('headers that pass a trace on to servers: trace-context, b3 or b3-multi, comma-separated, or none'),
    tracingTrustIncoming: switchField
      .prefault('true')
      .describe('continue the traces of clients and follow their sampling decision; false: always start a new trace'),
  }),
);

type TracingFlags = z.infer<typeof tracingFlags> & {
  readonly otel?: { readonly resource: Readonly<Record<string, string>>; readonly ignoresParent?: boolean };
};

/** Throws a SettingsError that does not quote the endpoint or the headers, which may hold a key. */
export function proxyTracingOf(flags: TracingFlags, instance: string): ProxyTracing {
  const hasCollector = flags.tracingEndpoint !== '';
  return {
    ...(hasCollector ? { collectors: [collectorOf(flags)] } : {}),
    tracesAll: hasCollector && flags.tracingRoutes === 'all',
    instance,
    serviceName: flags.tracingServiceName,
    attributes: {
      ...flags.otel?.resource,
      ...Object.fromEntries(pairsOf(flags.tracingAttributes, '--tracing-attributes')),
    },
    sampleRate: flags.tracingSampleRate,
    headerFormats: flags.tracingHeaderFormat,
    ignoresParent: flags.otel?.ignoresParent ?? false,
    trustIncoming: flags.tracingTrustIncoming,
    keepSlowerThan: flags.tracingKeepSlowerThan,
    keepFailed: flags.tracingKeepFailed,
  };
}

function collectorOf({ tracingEndpoint, tracingProtocol, tracingHeaders, tracingCaFile }: TracingFlags): SpanCollector {
  const url = tracingEndpoint.includes('://') ? collectorUrl(tracingEndpoint) : null;
  if (url === null) {
    throw new SettingsError(
      '--tracing-endpoint: expected a URL that starts with http:// or https:// and has no user name; credentials go into --tracing-headers',
    );
  }
  const headers = pairsOf(tracingHeaders, '--tracing-headers');
  const wrong = headers.findIndex(([name, value]) => !isCollectorHeader(name, value));
  if (wrong !== -1) throw new SettingsError(`--tracing-headers: entry ${wrong + 1} cannot be sent as a header`);
  return {
    protocol: tracingProtocol,
    url,
    headers: Object.fromEntries(headers.map(([name, value]) => [name.toLowerCase(), value])),
    gzip: false,
    ...(tracingCaFile === '' ? {} : { ca: readAuthorities(tracingCaFile, '--tracing-ca-file') }),
  };
}

/** Parses the format of OTEL_EXPORTER_OTLP_HEADERS. Values may be percent-encoded. */
export function pairsOf(text: string, flag: string): [name: string, value: string][] {
  const entries = text.split(',').filter((entry) => entry.trim() !== '');
  return entries.map((entry, index) => {
    const at = entry.indexOf('=');
    if (at < 1) throw new SettingsError(`${flag}: entry ${index + 1} is invalid; expected name=value`);
    const value = entry.slice(at + 1).trim();
    const decoded = value.replace(/(?:%[0-9a-f]{2})+/gi, (run) =>
      Buffer.from(run.replaceAll('%', ''), 'hex').toString(),
    );
    return [entry.slice(0, at).trim(), decoded];
  });
}

export function readAuthorities(file: string, flag: string): string {
  try {
    return canonicalOrOriginal(readFileSync(file, 'utf8'), 'ca');
  } catch (error) {
    throw new SettingsError(`${flag}: ${messageOf(error)}`);
  }
}
