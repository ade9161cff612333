// OpenTelemetry's standard environment variables, as defaults for the flags of tracing and of the access log
// (https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables/).
//
// Unlike in an SDK, an export needs OTEL_TRACES_EXPORTER or OTEL_LOGS_EXPORTER. Some clusters give every Pod an endpoint,
// and a gateway must not start to export all of its requests for that reason alone. For the same reason, a mistake in
// these variables turns its export off but does not stop the proxy.

import { collectorUrl } from '#proxy/common/contract/units/collector.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { pairsOf, readAuthorities } from './settings.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface OtelVariables {
  /** As variables of the proxy, such as EASEGRESS_TRACING_ENDPOINT. */
  readonly defaults: Environment;
  /** Attributes of the service, for spans and log records. */
  readonly resource: Readonly<Record<string, string>>;
  /** Names of variables that are set but have no effect. */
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
  if (take('SDK_DISABLED')?.value.toLowerCase() === 'true') return { defaults: {}, resource: {}, unused: [], mistakes };
  const unlessMistaken = (read: () => Environment): Environment => {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      mistakes.push(error.message);
      return {};
    }
  };
  const exports = (signal: string): boolean => {
    const exporters = env[`OTEL_${signal}_EXPORTER`]?.toLowerCase().replaceAll(' ', '').split(',') ?? [];
    if (exporters.includes('otlp') || exporters.includes('none')) take(`${signal}_EXPORTER`);
    return exporters.includes('otlp');
  };
  const resource = resourceOf(take, unused);
  const defaults = {
    EASEGRESS_TRACING_SERVICE_NAME: resource['service.name'] || undefined,
    ...(configured.tracingEndpoint === '' && exports('TRACES')
      ? unlessMistaken(() => tracingDefaults(take, unused))
      : {}),
    ...(configured.accessLogOtlp === '' && exports('LOGS') ? unlessMistaken(() => logDefaults(take)) : {}),
  };
  return { defaults, resource, unused: [...unused].toSorted(), mistakes };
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
  const { url, protocol, headers, caFile } = collectorOf(take, 'TRACES');
  const propagators = take('PROPAGATORS')?.value.toLowerCase().split(',');
  const format = propagators?.map((name) => headerFormats.get(name.trim())).find((one) => one !== undefined);
  if (propagators !== undefined && format === undefined) unused.add('OTEL_PROPAGATORS');
  return {
    EASEGRESS_TRACING_ENDPOINT: url,
    EASEGRESS_TRACING_PROTOCOL: protocol,
    EASEGRESS_TRACING_HEADERS: headers,
    EASEGRESS_TRACING_CA_FILE: caFile,
    EASEGRESS_TRACING_SAMPLE_RATE: sampleRateOf(take),
    EASEGRESS_TRACING_HEADER_FORMAT: format,
  };
}

function logDefaults(take: Take): Environment {
  const { url, protocol, headers, caFile } = collectorOf(take, 'LOGS');
  return {
    EASEGRESS_ACCESS_LOG_OTLP: url,
    EASEGRESS_ACCESS_LOG_OTLP_PROTOCOL: protocol,
    EASEGRESS_ACCESS_LOG_OTLP_HEADERS: headers,
    EASEGRESS_ACCESS_LOG_OTLP_CA_FILE: caFile,
  };
}

/** Messages quote neither the endpoint nor the headers, which may hold a key. */
function collectorOf(take: Take, signal: 'TRACES' | 'LOGS') {
  const option = (name: string) => take(`EXPORTER_OTLP_${signal}_${name}`, `EXPORTER_OTLP_${name}`);
  const endpoint = option('ENDPOINT');
  if (endpoint === null) throw new SettingsError(`OTEL_${signal}_EXPORTER needs OTEL_EXPORTER_OTLP_ENDPOINT`);
  const href = collectorUrl(endpoint.value, option('INSECURE')?.value.toLowerCase() === 'true');
  if (href === null) throw new SettingsError(`${endpoint.name}: expected an http or https URL without a user name`);
  const url = new URL(href);
  const configured = option('PROTOCOL');
  const protocol = configured?.value.toLowerCase() ?? (url.port === '4317' ? 'grpc' : 'http/protobuf');
  if (!['grpc', 'http/protobuf', 'http/json'].includes(protocol)) {
    const typed = JSON.stringify(protocol);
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

function sampleRateOf(take: Take): string | undefined {
  const sampler = take('TRACES_SAMPLER')?.value;
  if (sampler === undefined) return undefined;
  const kind = sampler.toLowerCase().replace(/^parentbased_/, '');
  if (kind === 'always_on' || kind === 'always_off') return kind === 'always_on' ? '1' : '0';
  if (kind !== 'traceidratio') {
    const expected = 'parentbased_traceidratio, parentbased_always_on or parentbased_always_off';
    throw new SettingsError(`OTEL_TRACES_SAMPLER: ${JSON.stringify(sampler)} is not supported; expected ${expected}`);
  }
  const rate = take('TRACES_SAMPLER_ARG')?.value ?? '1';
  if (Number(rate) >= 0 && Number(rate) <= 1) return rate;
  throw new SettingsError(
    `OTEL_TRACES_SAMPLER_ARG: ${JSON.stringify(rate)} is invalid; expected a fraction from 0 to 1`,
  );
}
