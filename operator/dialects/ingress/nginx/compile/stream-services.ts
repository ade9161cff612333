// The ConfigMaps `tcp-services` and `udp-services` of ingress-nginx. The administrator names them in flags, so their
// Services need no ReferenceGrant.

import { type Diagnostic, diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import { type Output, type Source, emit, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { type Parsed, find, objects } from '#operator/compile/engine/inputs.ts';
import { holdEndpoints, streamUnits } from '#operator/compile/routes/stream-units.ts';
import { portNamed, notFound, about } from '#operator/compile/tenancy/references.ts';
import { keyOf } from '#operator/resources/object.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { ingressOptions } from '../../compile/options.ts';
import { type StreamProtocol, streamPort } from '../../compile/stream-ports.ts';
import { quoted } from '../annotations/values.ts';
import { placeholderFor } from '#operator/compile/unread.ts';

export interface StreamService {
  readonly port: number;
  readonly service: { readonly namespace: string; readonly name: string; readonly port: string };
  readonly readsProxyHeader: boolean;
  readonly sendsProxyHeader: boolean;
}

/** ingress-nginx's default for `proxy-stream-timeout`. A UDP flow holds a socket, and ends sooner. */
export const idleTimeouts = { tcp: 600_000, udp: 60_000 };

/** One entry, such as `5432: shop/postgres:5432:PROXY:PROXY`. Returns what is wrong if it is invalid. */
export function readStreamService(protocol: StreamProtocol, key: string, value: string): StreamService | string {
  const port = Number(key);
  if (!/^[1-9]\d*$/.test(key) || port > 65_535) return `${quoted(key)} is no port; use a number from 1 to 65535`;
  const [, namespace, name = '', target = '', reads = '', sends = ''] =
    /^([\w.-]+)\/([\w.-]+):([\w-]+)(?::(PROXY)?(?::(PROXY)?)?)?$/i.exec(value.trim()) ?? [];
  if (namespace === undefined) return `is ${quoted(value)}; expected \`namespace/service:port[:PROXY][:PROXY]\``;
  const isTcp = protocol === 'tcp';
  const service = { namespace, name, port: target };
  return { port, service, readsProxyHeader: isTcp && reads !== '', sendsProxyHeader: isTcp && sends !== '' };
}

/** Whether the ConfigMap has the port, which Gateways then cannot use. Key: `protocol/port`. */
export const hasStreamServiceCell: CellKind<boolean> = {
  name: 'has-stream-service',
  level: levels.lookups,
  same: (before, after) => before === after,
  compute(key, read) {
    const [protocol, port = ''] = key.split('/');
    const named = read.get(ingressOptions, '').streamServices[protocol === 'udp' ? 'udp' : 'tcp'];
    return named !== '' && Object.hasOwn(dataOf(read.get(objects, named)), port);
  },
};

/** Key: the object key of the ConfigMap. It may be missing, as ingress-nginx allows. */
export const streamServicesCell: CellKind<Output> = {
  name: 'stream-services',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key);
    if (parsed === null) return { units: [], diagnostics: [] };
    const { source } = parsed;
    // While the ConfigMap is unread it has no entries, and proxies keep the units that came from it.
    placeholderFor(read, source.origin, source.origin);
    const { streamServices } = read.get(ingressOptions, '');
    const outputs = (['tcp', 'udp'] as const)
      .filter((protocol) => streamServices[protocol] === key)
      .flatMap((protocol) =>
        Object.entries(dataOf(parsed)).map((entry) => compileEntry(read, source, protocol, entry)),
      );
    return {
      units: outputs.flatMap(({ units }) => units),
      diagnostics: [...parsed.diagnostics, ...outputs.flatMap(({ diagnostics }) => diagnostics)],
    };
  },
};

function dataOf(parsed: Parsed | null): Readonly<Record<string, string>> {
  return parsed?.object?.kind === 'ConfigMap' ? (parsed.object.spec.data ?? {}) : {};
}

function compileEntry(read: Reader, source: Source, protocol: StreamProtocol, [key, value]: [string, string]): Output {
  const finding = (code: Diagnostic['code'], what: string | Statement): Diagnostic[] => [
    diagnostic(code, source.origin, formatPath(['data', key]), what),
  ];
  const entry = readStreamService(protocol, key, value);
  if (typeof entry === 'string') return { units: [], diagnostics: finding('InvalidField', entry) };
  const port = streamPort(read, protocol, entry.port);
  if ('unavailable' in port) return { units: [], diagnostics: finding('PortNotExposed', port.unavailable) };
  const target = portOfService(read, entry.service, protocol);
  const stream: StreamContent = {
    mode: protocol,
    backends:
      typeof target !== 'number'
        ? []
        : [{ endpoints: holdEndpoints(read, entry.service, target, protocol === 'udp'), weight: 1 }],
    idleTimeout: idleTimeouts[protocol],
    ...(entry.sendsProxyHeader ? { proxyProtocol: 'v1' } : {}),
  };
  const proxyProtocolFrom = entry.readsProxyHeader ? (port.content.proxyProtocolFrom ?? ['0.0.0.0/0', '::/0']) : [];
  const name = `${keyOf(source.origin)}/${protocol}/${key}`;
  const precedence = { rank: 1, createdAt: '', key: name };
  return {
    units: [
      emit('listener', port.unit, { ...port.content, proxyProtocolFrom }, [source]),
      ...streamUnits({ name, listener: port.unit, precedence, hosts: [], ipFilter: null, stream }, source),
    ],
    diagnostics: typeof target !== 'number' ? finding('BackendInvalid', target) : [],
  };
}

/** The number of the port, or what is wrong. */
function portOfService(read: Reader, wanted: StreamService['service'], protocol: StreamProtocol): number | Statement {
  const key = `Service/${wanted.namespace}/${wanted.name}`;
  const title = `Service ${wanted.namespace}/${wanted.name}`;
  const service = find(read, 'Service', wanted.namespace, wanted.name)?.object?.spec;
  if (service === undefined) return notFound(key);
  if (service.type === 'ExternalName')
    return about(key, `${title} is of type ExternalName; use a Service with an EndpointSlice`);
  const found = portNamed(service, wanted.port, protocol.toUpperCase());
  return (
    found?.port ??
    about(key, `${title} has no ${protocol.toUpperCase()} port ${wanted.port}; add it or correct the port`)
  );
}
