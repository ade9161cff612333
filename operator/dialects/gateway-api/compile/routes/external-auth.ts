// Translates an ExternalAuth filter (GEP-1494) into a ForwardAuth filter.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { maxForwardedBody, type FieldsOf, type PoolFields } from '#proxy/filters/schemas.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { entries } from '#operator/resources/references.ts';
import type { ExternalAuthFilter } from '../../resources/route-filters.ts';
import { crdVersionOf, gatewayOptions } from '../options.ts';
import type { FilterFault, FilterStep } from './filter-steps.ts';

/** The resolved `backendRef`. */
interface AuthServer {
  readonly pool: PoolFields;
  readonly proxy: FieldsOf<'Proxy'>;
}

interface Place {
  readonly origin: Origin;
  /** The path of the field `externalAuth`. */
  readonly path: string;
}

/**
 * Gateway API 1.7.1 forbids these headers in `allowedResponseHeaders`, because copying them could smuggle a request.
 */
const controlHeaders =
  /^(?:content-length|transfer-encoding|te|connection|keep-alive|upgrade|trailer|http2-settings|expect|host|authority|proxy-(?:connection|authenticate|authorization))$/i;

export function externalAuthStep(
  read: Reader,
  filter: ExternalAuthFilter,
  server: AuthServer,
  { origin, path }: Place,
): { readonly step: FilterStep; readonly warnings: readonly Diagnostic[] } {
  const warnings: Diagnostic[] = [];
  const warn = (field: string, message: string): void =>
    void warnings.push(diagnostic('SuspiciousValue', origin, `${path}.${field}`, message));
  const { service } = server.pool;
  const { mtls } = server.proxy;
  const maxSize = filter.forwardBody?.maxSize ?? 0;
  if (maxSize > maxForwardedBody) {
    const message = `\`maxSize\` is ${maxSize}, but bodies over ${maxForwardedBody} bytes get 413; set at most that size`;
    warn('forwardBody.maxSize', message);
  }
  const fields = {
    ...(filter.protocol === 'GRPC'
      ? grpcFields(filter, server)
      : { ...httpFields(filter, server), ...unlistedHeaders(read, filter, warn) }),
    ...(maxSize === 0 ? {} : { forwardBody: { maxSize: Math.min(maxSize, maxForwardedBody) } }),
    ...(service === undefined ? {} : { service }),
    ...(mtls === undefined ? {} : { mtls }),
  };
  return { step: { name: 'external-auth', kind: 'ForwardAuth', fields, path }, warnings };
}

/**
 * Refuses control headers in `allowedResponseHeaders`. With CRDs before 1.7.1 they stay allowed, so that existing
 * routes keep working.
 */
export function externalAuthFault(read: Reader, { http }: ExternalAuthFilter, path: string): FilterFault | null {
  const name = http.allowedResponseHeaders.find((each) => controlHeaders.test(each));
  if (name === undefined || !hasStrictCrds(read)) return null;
  const message = `the header ${name} controls the connection, and cannot be copied; remove it from the list`;
  return { reason: 'UnsupportedValue', path: `${path}.http.allowedResponseHeaders`, message };
}

function grpcFields({ grpc: { allowedHeaders } }: ExternalAuthFilter, server: AuthServer): FieldsOf<'ForwardAuth'> {
  const sent = allowedHeaders.length === 0 ? {} : { sendHeaders: allowedHeaders };
  return { url: originOf(server), protocol: 'grpc', ...sent };
}

function httpFields({ http }: ExternalAuthFilter, server: AuthServer): FieldsOf<'ForwardAuth'> {
  const prefix = http.path.replace(/^\/?/, '/').replace(/\/$/, '');
  return {
    url: `${originOf(server)}${prefix}$request_uri`,
    method: '$request_method',
    headers: { Host: '$http_host' },
    sendHeaders: ['Authorization', ...http.allowedHeaders],
    copyHeaders: http.allowedResponseHeaders,
    ...(http.allowedResponseHeaders.length === 0 ? { copyAllHeaders: true } : {}),
    requireOk: true,
    envoy: true,
  };
}

/**
 * An empty `allowedResponseHeaders` copies all headers before Gateway API 1.7.1, and none from that version on. A
 * backend may still trust the headers that the authorization server sets, so in the second case the client's headers of
 * the same names are removed.
 */
function unlistedHeaders(
  read: Reader,
  { http }: ExternalAuthFilter,
  warn: (field: string, message: string) => void,
): FieldsOf<'ForwardAuth'> {
  if (http.allowedResponseHeaders.length > 0) return {};
  const copiesNone = hasStrictCrds(read) && read.get(gatewayOptions, '').copiesAllAuthHeaders !== true;
  const effect = copiesNone
    ? 'the backend gets no header of the authorization server, as Gateway API 1.7.1 requires'
    : 'all headers of the authorization server are copied, and a client can forge each one that the server leaves out';
  warn('http.allowedResponseHeaders', `the list is empty, so ${effect}; list the headers that the backend trusts`);
  return copiesNone ? { removeOnly: true } : {};
}

/** Whether the cluster's CRDs are of version 1.7.1 or later. */
function hasStrictCrds(read: Reader): boolean {
  const [, major = 0, minor = 0, patch = 0] = /^v?(\d+)\.(\d+)\.(\d+)/.exec(crdVersionOf(read))?.map(Number) ?? [];
  return (major - 1 || minor - 7 || patch - 1) >= 0;
}

function originOf({ pool: { service, servers, serviceScheme = 'http' } }: AuthServer): string {
  const url = entries(servers)[0]?.['url'];
  return typeof url === 'string' ? url : `${String(serviceScheme)}://${String(mappingOf(service)['name'])}`;
}
