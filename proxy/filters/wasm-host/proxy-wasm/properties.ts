// The properties that a proxy-wasm module can read, with the names and encodings of Envoy: numbers have eight bytes, and times
// and durations are nanoseconds. https://www.envoyproxy.io/docs/envoy/latest/intro/arch_overview/advanced/attributes

import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { distinguishedName } from '#proxy/toolkit/variables/client-certificate.ts';
import type { PeerCertificate } from '#proxy/protocols/exchange/exchange.ts';
import { type HeaderMap, pairsOf, valueOf } from './header-maps.ts';
import type { InstanceHost, PluginHost, StreamHost } from './host.ts';
import { serialized } from './memory.ts';

type Value = string | number | boolean | undefined;

const maxOwnProperties = 256;

const ofPlugin = new Map<string, (plugin: PluginHost) => string>([
  ['plugin_name', ({ scope }) => scope.name],
  ['plugin_root_id', ({ spec }) => spec.rootId ?? ''],
  ['plugin_vm_id', () => ''],
  ['route_name', ({ scope }) => scope.pipeline],
  ['xds.route_name', ({ scope }) => scope.pipeline],
]);

const ofRequest = new Map(
  Object.entries<(stream: StreamHost, request: PipelineRequest) => Value>({
    'request.path': (_, { target }) => target,
    'request.url_path': (_, { target }) => rawPathOf(target),
    'request.query': (_, { target }) => rawQueryOf(target).slice(1),
    'request.host': (_, { authority }) => authority,
    'request.scheme': (_, { scheme }) => scheme,
    'request.method': (_, { method }) => method,
    'request.protocol': (_, { version = '1.1' }) => `HTTP/${version}`,
    'request.referer': (_, { headers }) => headers.get('referer'),
    'request.useragent': (_, { headers }) => headers.get('user-agent'),
    'request.size': ({ request }, { headers }) => Number(headers.get('content-length')) || request.receivedBytes,
    'request.headers_bytes': (_, request) => sizeOf(request),
    'request.total_size': ({ request }) => sizeOf(request.message) + request.receivedBytes,
    'request.id': ({ ctx }, { headers }) => ctx.requestId || (headers.get('x-request-id') ?? ''),
    'request.time': ({ ctx }) => Math.floor(Date.now() - (performance.now() - ctx.startedAt)) * 1e6,
    'request.duration': ({ ctx }) => (performance.now() - ctx.startedAt) * 1e6,
    'response.code': ({ responseHead }) => responseHead?.status,
    'response.size': ({ response }) => response?.receivedBytes ?? 0,
    'response.headers_bytes': ({ responseHead }) => sizeOf(responseHead),
    'response.total_size': ({ response, responseHead }) =>
      sizeOf(responseHead) + (response?.receivedBytes ?? 0) + sizeOf(response?.trailers),
    'response.grpc_status': ({ response, responseHead }) => {
      const text = response?.trailers?.headers.get('grpc-status') ?? responseHead?.headers.get('grpc-status') ?? '';
      return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
    },
    'source.address': ({ ctx }) => joinHostPort(ctx.realIp, ctx.peer.port),
    'source.port': ({ ctx }) => ctx.peer.port,
    'destination.address': ({ ctx }) => joinHostPort(ctx.peer.localAddress, ctx.peer.localPort),
    'destination.port': ({ ctx }) => ctx.peer.localPort,
    'connection.mtls': ({ ctx }) => ctx.peer.tls?.authorized === true,
    'connection.requested_server_name': ({ ctx }) => ctx.peer.tls?.servername ?? '',
    'connection.tls_version': ({ ctx }) => ctx.peer.tls?.protocol,
    'connection.subject_peer_certificate': ofClient(({ x509 }) => distinguishedName(x509.subject)),
    'connection.dns_san_peer_certificate': ofClient((certificate) => firstName(certificate, 'DNS:')),
    'connection.uri_san_peer_certificate': ofClient((certificate) => firstName(certificate, 'URI:')),
    'connection.sha256_peer_certificate_digest': ofClient(({ fingerprint }) =>
      fingerprint.replaceAll(':', '').toLowerCase(),
    ),
    'connection.peer_certificate': ofClient(({ x509 }) => encodeURIComponent(x509.toString())),
  }),
);

/** Properties that are header maps. A longer path, such as `request.headers.accept`, selects one header. */
const headerMaps = new Map<string, (stream: StreamHost) => HeaderMap | undefined>([
  ['request.headers', ({ request }) => request.message],
  ['response.headers', ({ responseHead }) => responseHead],
  ['response.trailers', ({ response }) => response?.trailers],
]);

/** The parts of `path` are separated by zero bytes. */
export function propertyOf(
  { plugin, stream, rootProperties }: InstanceHost,
  path: string,
): string | Buffer | undefined {
  const name = nameOf(path);
  const general = ofPlugin.get(name);
  if (general !== undefined) return Buffer.from(general(plugin));
  const start = name.split('.', 2).join('.');
  const map = stream === null ? undefined : headerMaps.get(start)?.(stream);
  if (map !== undefined) return name === start ? serialized(pairsOf(map)) : valueOf(map, name.slice(start.length + 1));
  const value = stream === null ? undefined : ofRequest.get(name)?.(stream, stream.request.message);
  if (typeof value === 'boolean') return Buffer.of(Number(value));
  if (typeof value === 'number') return Buffer.from(BigInt64Array.of(BigInt(Math.trunc(value))).buffer);
  return value ?? stream?.properties?.get(name) ?? rootProperties.get(name);
}

/** Stores a property. Other modules and filters cannot read it. */
export function setProperty({ stream, rootProperties }: InstanceHost, path: string, value: string): void {
  const own = stream === null ? rootProperties : (stream.properties ??= new Map());
  if (own.set(nameOf(path), value).size > maxOwnProperties)
    throw new Error(`it set more than ${maxOwnProperties} properties`);
}

function nameOf(path: string): string {
  return (path.endsWith('\0') ? path.slice(0, -1) : path).replaceAll('\0', '.');
}

/** A property of the client certificate. It is absent unless the certificate was verified, because modules trust it. */
function ofClient(read: (certificate: PeerCertificate) => Value): (stream: StreamHost) => Value {
  return ({ ctx }) => {
    const { authorized = false, certificate = null } = ctx.peer.tls ?? {};
    return authorized && certificate !== null ? read(certificate) : undefined;
  };
}

/** Node writes a name with a comma as a JSON string, and escapes the comma. */
function firstName({ alternativeNames }: PeerCertificate, type: string): string | undefined {
  const name = alternativeNames
    .split(', ')
    .find((each) => each.startsWith(type))
    ?.slice(type.length);
  return name?.startsWith('"') === true ? String(JSON.parse(name)) : name;
}

function sizeOf(map: HeaderMap | undefined): number {
  return map === undefined ? 0 : pairsOf(map).reduce((size, [name, value]) => size + name.length + value.length, 0);
}
