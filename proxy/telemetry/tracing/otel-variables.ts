// OpenTelemetry's standard environment variables, as defaults for the flags of tracing and of the access log, and for
// the export of metrics (https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables/).
//
// Unlike in an SDK, an export needs its own variable, such as OTEL_TRACES_EXPORTER. Some clusters give every Pod an endpoint,
// and a gateway must not start to export all of its requests for that reason alone. For the same reason, a mistake in
// these variables turns its export off but does not stop the proxy.

import { type Collector, collectorUrl } from '#proxy/common/contract/units/collector.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { pairsOf, readAuthorities } from './settings.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface MetricExport {
  readonly collector: Collector;
  readonly intervalMs: number;
}

export interface OtelVariables {
  readonly metrics?: MetricExport | undefined;
  /** As variables of the proxy, such as EASEGRESS_TRACING_ENDPOINT. */
  readonly defaults: Environment;
  /** Attributes of the service, for spans and log records. */
  readonly resource: Readonly<Record<string, string>>;
  /** The sampler is not one of those that follow the client's decision. */
  readonly ignoresParent?: boolean;
  /** Variables that are set but have no effect, and `NAME=VALUE` for such a part of a variable. */
  readonly unused: readonly string[];
  /** Why a requested export is disabled. */
  readonly mistakes: readonly string[];
}

/** Returns the value of the first variable that is not empty. Names are without `OTEL_`. */
type Take = (...names: string[]) => { readonly name: string; readonly value: string } | null;

/** `configured`: the proxy's own settings. If one names a collector, no variable applies to that export. */
export function readOtelVariables(
  env: Environment,
  configured: { readonly tracingEndpoint: string; readonly accessLogOtlp: string },
): OtelVariables {
  const unused = new Set(Object.keys(env).filter((name) => name.startsWith('OTEL_') && env[name]?.trim() !== ''));
  const take: Take = (...names) => {
    const found = names.map((name) => `OTEL_${name}`).filter((name) => (env[name]?.trim() ?? '') !== '');
    for (const name of found) unused.delete(name);
    const [name] = found;
    return name === undefined ? null : { name, value: env[name]?.trim() ?? '' };
  };
  const mistakes: string[] = [];
  if (isTrue(take('SDK_DISABLED'), unused)) return { defaults: {}, resource: {}, unused: [], mistakes };
  const unlessMistaken = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      mistakes.push(error.message);
      return undefined;
    }
  };
  const exports = (signal: string): boolean => {
    return knownEntries(take(`${signal}_EXPORTER`), ['otlp', 'none'], unused).includes('otlp');
  };
  const resource = resourceOf(take, unused);
  const defaults = {
    EASEGRESS_TRACING_SERVICE_NAME: resource['service.name'] || undefined,
    ...(configured.tracingEndpoint === '' && exports('TRACES')
      ? unlessMistaken(() => tracingDefaults(take, unused))
      : {}),
    ...(configured.accessLogOtlp === '' && exports('LOGS') ? unlessMistaken(() => logDefaults(take, unused)) : {}),
  };
  const sampler = 'EASEGRESS_TRACING_ENDPOINT' in defaults ? take('TRACES_SAMPLER') : null;
  const ignoresParent = sampler !== null && !/^parentbased_/i.test(sampler.value);
  const metrics = exports('METRICS') ? unlessMistaken(() => metricExportOf(take, unused)) : undefined;
  return { defaults, resource, metrics, ignoresParent, unused: [...unused].toSorted(), mistakes };
}

function isTrue(variable: ReturnType<Take>, unused: Set<string>): boolean {
  return knownEntries(variable, ['true', 'false'], unused).includes('true');
}

/** The entries of a comma-separated list, in lower case. Those that are not `known` are added to `unused` instead. */
function knownEntries(variable: ReturnType<Take>, known: readonly string[], unused: Set<string>): string[] {
  const entries = variable?.value.toLowerCase().replaceAll(' ', '').split(',') ?? [];
  for (const entry of entries) if (entry !== '' && !known.includes(entry)) unused.add(`${variable?.name}=${entry}`);
  return entries.filter((entry) => known.includes(entry));
}

function resourceOf(take: Take, unused: Set<string>): Record<string, string> {
  const service = take('SERVICE_NAME');
  const named = service === null ? {} : { 'service.name': service.value };
  const { name = '', value = '' } = take('RESOURCE_ATTRIBUTES') ?? {};
  try {
    return { ...Object.fromEntries(pairsOf(value, name)), ...named };
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    unused.add(name);
    return named;
  }
}

const headerFormats = new Map([
  ['tracecontext', 'trace-context'],
  ['b3', 'b3'],
  ['b3multi', 'b3-multi'],
]);

function tracingDefaults(take: Take, unused: Set<string>): Environment {
  const { url, protocol, headers, caFile } = collectorOf(take, 'TRACES', unused);
  // Baggage needs no work, because it is passed on like any other header.
  const propagators = knownEntries(take('PROPAGATORS'), [...headerFormats.keys(), 'baggage', 'none'], unused);
  const formats = propagators.flatMap((name) => headerFormats.get(name) ?? []);
  return {
    EASEGRESS_TRACING_ENDPOINT: url,
    EASEGRESS_TRACING_PROTOCOL: protocol,
    EASEGRESS_TRACING_HEADERS: headers,
    EASEGRESS_TRACING_CA_FILE: caFile,
    EASEGRESS_TRACING_SAMPLE_RATE: sampleRateOf(take, unused),
    EASEGRESS_TRACING_HEADER_FORMAT: propagators.length === 0 ? undefined : formats.join() || 'none',
  };
}

function logDefaults(take: Take, unused: Set<string>): Environment {
  const { url, protocol, headers, caFile } = collectorOf(take, 'LOGS', unused);
  return {
    EASEGRESS_ACCESS_LOG_OTLP: url,
    EASEGRESS_ACCESS_LOG_OTLP_PROTOCOL: protocol,
    EASEGRESS_ACCESS_LOG_OTLP_HEADERS: headers,
    EASEGRESS_ACCESS_LOG_OTLP_CA_FILE: caFile,
  };
}

function metricExportOf(take: Take, unused: Set<string>): MetricExport {
  const { url, protocol, headers = '', caFile } = collectorOf(take, 'METRICS', unused);
  const interval = take('METRIC_EXPORT_INTERVAL')?.value ?? '60000';
  if (!/^[1-9]\d{2,7}$/.test(interval)) {
    const typed = JSON.stringify(interval);
    throw new SettingsError(`OTEL_METRIC_EXPORT_INTERVAL: ${typed} is invalid; expected 100 or more milliseconds`);
  }
  const pairs = pairsOf(headers, 'OTEL_EXPORTER_OTLP_HEADERS').map(
    ([name, value]) => [name.toLowerCase(), value] as const,
  );
  const trust = caFile === undefined ? {} : { ca: readAuthorities(caFile, 'OTEL_EXPORTER_OTLP_CERTIFICATE') };
  return {
    collector: { url, protocol, headers: Object.fromEntries(pairs), gzip: true, ...trust },
    intervalMs: Number(interval),
  };
}

const protocols = ['grpc', 'http/protobuf', 'http/json'] as const;

/** Messages quote neither the endpoint nor the headers, which may hold a key. */
function collectorOf(take: Take, signal: 'TRACES' | 'LOGS' | 'METRICS', unused: Set<string>) {
  const option = (name: string) => take(`EXPORTER_OTLP_${signal}_${name}`, `EXPORTER_OTLP_${name}`);
  const endpoint = option('ENDPOINT');
  if (endpoint === null) throw new SettingsError(`OTEL_${signal}_EXPORTER needs OTEL_EXPORTER_OTLP_ENDPOINT`);
  const href = collectorUrl(endpoint.value, isTrue(option('INSECURE'), unused));
  if (href === null) throw new SettingsError(`${endpoint.name}: expected an http or https URL without a user name`);
  const url = new URL(href);
  const configured = option('PROTOCOL');
  const written = configured?.value.toLowerCase() ?? (url.port === '4317' ? 'grpc' : 'http/protobuf');
  const protocol = protocols.find((known) => known === written);
  if (protocol === undefined) {
    const typed = JSON.stringify(written);
    throw new SettingsError(`${configured?.name}: ${typed} is invalid; expected one of grpc, http/protobuf, http/json`);
  }
  if (endpoint.name === 'OTEL_EXPORTER_OTLP_ENDPOINT' && protocol !== 'grpc') {
    url.pathname = `${url.pathname.replace(/\/$/, '')}/v1/${signal.toLowerCase()}`;
  }
  const headers = option('HEADERS');
  // Checked here, so that the message names the variable.
  if (headers !== null) pairsOf(headers.value, headers.name);
  const certificate = option('CERTIFICATE');
  if (certificate !== null) readAuthorities(certificate.value, certificate.name);
  return { url: url.href, protocol, headers: headers?.value, caFile: certificate?.value };
}

function sampleRateOf(take: Take, unused: Set<string>): string | undefined {
  const sampler = take('TRACES_SAMPLER')?.value;
  if (sampler === undefined) return undefined;
  const kind = sampler.toLowerCase().replace(/^parentbased_/, '');
  if (kind === 'always_on' || kind === 'always_off') return kind === 'always_on' ? '1' : '0';
  if (kind !== 'traceidratio' && kind !== 'jaeger_remote') {
    const expected = 'traceidratio, always_on or always_off, each with or without parentbased_';
    throw new SettingsError(`OTEL_TRACES_SAMPLER: ${JSON.stringify(sampler)} is not supported; expected ${expected}`);
  }
  const argument = take('TRACES_SAMPLER_ARG')?.value;
  let rate = argument ?? '1';
  if (kind === 'jaeger_remote') {
    // No strategies are fetched. This is the rate that the sampler keeps while it cannot reach its server.
    rate = /(?:^|,)\s*initialSamplingRate=([^,]+)/.exec(argument ?? '')?.[1] ?? '0.001';
    unused.add(`OTEL_TRACES_SAMPLER=${sampler}`);
  }
  if (Number(rate) >= 0 && Number(rate) <= 1) return rate;
  throw new SettingsError(
    `OTEL_TRACES_SAMPLER_ARG: ${JSON.stringify(rate)} is invalid; expected a fraction from 0 to 1`,
  );
}
