// The properties that a proxy-wasm module can read, with the names and encodings of Envoy: numbers have eight bytes, and times
// and durations are nanoseconds. https://www.envoyproxy.io/docs/envoy/latest/intro/arch_overview/advanced/attributes

import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import type { InstanceHost, PluginHost, StreamHost } from './host.ts';

type Value = string | number | boolean | undefined;

const maxOwnProperties = 256;

const ofPlugin = new Map<string, (plugin: PluginHost) => string>([
  ['plugin_name', ({ scope }) => scope.name],
  ['plugin_root_id', ({ spec }) => spec.rootId ?? ''],
  ['plugin_vm_id', () => ''],
  ['route_name', ({ scope }) => scope.pipeline],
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
    'request.size': (_, { headers }) => Number(headers.get('content-length')) || 0,
    'request.id': ({ ctx }) => ctx.requestId,
    'request.time': ({ ctx }) => Math.floor(performance.timeOrigin + ctx.startedAt) * 1e6,
    'request.duration': ({ ctx }) => Math.floor(performance.now() - ctx.startedAt) * 1e6,
    'response.code': ({ responseHead }) => responseHead?.status,
    'source.address': ({ ctx }) => joinHostPort(ctx.realIp, ctx.peer.port),
    'source.port': ({ ctx }) => ctx.peer.port,
    'destination.address': ({ ctx }) => joinHostPort(ctx.peer.localAddress, ctx.peer.localPort),
    'destination.port': ({ ctx }) => ctx.peer.localPort,
    'connection.mtls': ({ ctx }) => ctx.peer.tls?.authorized === true,
    'connection.requested_server_name': ({ ctx }) => ctx.peer.tls?.servername,
    'connection.tls_version': ({ ctx }) => ctx.peer.tls?.protocol,
    'connection.subject_peer_certificate': ({ ctx: { peer } }) =>
      peer.tls?.authorized === true ? Buffer.from(peer.tls.certificate?.subject ?? '').toString('latin1') : undefined,
  }),
);

/** The parts of `path` are separated by zero bytes. */
export function propertyOf(
  { plugin, stream, rootProperties }: InstanceHost,
  path: string,
): string | Buffer | undefined {
  const name = nameOf(path);
  const general = ofPlugin.get(name);
  if (general !== undefined) return Buffer.from(general(plugin));
  const value = stream === null ? undefined : ofRequest.get(name)?.(stream, stream.request.message);
  if (typeof value === 'boolean') return Buffer.of(Number(value));
  if (typeof value === 'number') return Buffer.from(BigInt64Array.of(BigInt(Math.trunc(value))).buffer);
  return value ?? stream?.properties?.get(name) ?? rootProperties.get(name);
}

/** Only this module can read it. */
export function setProperty({ stream, rootProperties }: InstanceHost, path: string, value: string): void {
  const own = stream === null ? rootProperties : (stream.properties ??= new Map());
  if (own.set(nameOf(path), value).size > maxOwnProperties)
    throw new Error(`it set more than ${maxOwnProperties} properties`);
}

function nameOf(path: string): string {
  return (path.endsWith('\0') ? path.slice(0, -1) : path).replaceAll('\0', '.');
}
