// Resolves a backendRef of a route: a port of a Service, a Pipeline or a FunctionSpec. It creates no pipeline. The caller
// builds the rule's pipeline around the result.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import type { Origin, PipelineContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { functionSchema, type FieldsOf, type PoolFields } from '#proxy/filters/schemas.ts';
import type { BackendScope } from '#operator/compile/backend-policies/apply.ts';
import { tlsOf } from '#operator/compile/upstreams/upstreams.ts';
import { holdEndpoints } from '#operator/compile/routes/stream-units.ts';
import { ownGroup } from '#operator/resources/index.ts';
import type { FilterEntry } from '#operator/resources/pipeline/pipeline.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import type { Source } from '#operator/compile/engine/emit.ts';
import { prefixed } from '#operator/resources/validation/finding.ts';
import type { Fault, RouteReference } from '../facts.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { functionNamed } from '#operator/compile/hooks.ts';
import { externalTarget } from '#operator/compile/upstreams/external-name.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { find, watchedNamespaces } from '#operator/compile/engine/inputs.ts';
import { pipelineCell } from '#operator/compile/pipelines/pipelines.ts';
import {
  hasErrors,
  serviceInCluster,
  type ServiceReference,
  backendService,
  type BackendService,
  notFound,
} from '#operator/compile/tenancy/references.ts';
import { keyOf, titleOf } from '#operator/resources/object.ts';
import { backendTlsOf } from '../backend-tls.ts';

type ServicePort = ServiceSpec['ports'][number];

export interface BackendReference {
  readonly group?: string | null | undefined;
  readonly kind?: string | null | undefined;
  readonly name: string;
  readonly namespace?: string | null | undefined;
  readonly port?: number | null | undefined;
}

export interface BackendUse {
  readonly route: Origin;
  readonly path: string;
  /** `namespace/name` of the Gateway whose client certificate applies, or ''. See backendIdentity(). */
  readonly gateway: string;
}

export type Backend = { readonly diagnostics: readonly Diagnostic[] } & (
  | {
      readonly type: 'pool';
      readonly title: string;
      readonly pool: PoolFields;
      /** Fields of the filter that has the pool. They belong to this backend alone. */
      readonly proxy: FieldsOf<'Proxy'>;
      /**
       * The Service that has the endpoints. If the route names an ExternalName that leads there, the ExternalName
       * follows.
       */
      readonly services: readonly ServiceReference[];
    }
  | { readonly type: 'pipeline'; readonly name: string; readonly content: PipelineContent; readonly source: Source }
  | { readonly type: 'function'; readonly filter: FilterEntry }
  | {
      readonly type: 'invalid';
      /** gRPC clients map 503 to UNAVAILABLE, which the specification requires. */
      readonly status: 500 | 503;
      /** Null if the reference is correct, but its target cannot be used. */
      readonly unresolved: Fault<RouteReference> | null;
    }
);

export function backendOf(read: Reader, ref: BackendReference, use: BackendUse): Backend {
  const group = ref.group ?? '';
  const kind = ref.kind ?? 'Service';
  if (group === '' && kind === 'Service') return serviceBackend(read, ref, use);
  if (group !== ownGroup || (kind !== 'Pipeline' && kind !== 'FunctionSpec')) {
    const message = `kind ${JSON.stringify(kind)} of group ${JSON.stringify(group)} cannot be a backend; use a Service, or a Pipeline or FunctionSpec with \`group: ${ownGroup}\``;
    return invalid(use, 'InvalidKind', diagnostic('BackendInvalid', use.route, `${use.path}.kind`, message));
  }
  const namespace = namespaceOf(ref, use);
  // Sessions, caches and shared data of filters are bound to the namespace that runs them.
  if (namespace !== use.route.namespace) {
    const message = `${kind} ${namespace}/${ref.name} is in another namespace, which only a Service may be; move the route to ${namespace}`;
    return invalid(use, 'RefNotPermitted', diagnostic('BackendInvalid', use.route, `${use.path}.namespace`, message));
  }
  return kind === 'Pipeline' ? pipelineBackend(read, ref.name, use) : functionBackend(read, ref.name, use);
}

export interface BackendShare<T> {
  readonly ref: T;
  /** The position in `backendRefs`. */
  readonly index: number;
  /** As in a path of a rule. The last backend has none, because it takes all remaining requests. */
  readonly share?: { readonly weight: number; readonly rest: number };
}

/** The backends that get requests. Invalid backends keep their share, as the specification requires. */
export function sharesOf<T extends { readonly weight?: number | null | undefined }>(
  refs: readonly T[],
): BackendShare<T>[] {
  let rest = refs.reduce((sum, { weight }) => sum + (weight ?? 1), 0);
  return refs.flatMap((ref, index) => {
    const weight = ref.weight ?? 1;
    if (weight === 0) return [];
    rest -= weight;
    return [rest === 0 ? { ref, index } : { ref, index, share: { weight, rest } }];
  });
}

/** For TCP, UDP and TLS routes: the endpoints unit of a Service. `terminates`: the gateway has decrypted the traffic. */
export function streamBackend(
  read: Reader,
  ref: BackendReference,
  use: BackendUse,
  terminates: boolean,
): Omit<StreamContent['backends'][number], 'weight'> | Invalid {
  const { route, path } = use;
  const refuse = (reason: RouteReference, field: string, message: string): Invalid =>
    invalid(use, reason, diagnostic('BackendInvalid', route, `${path}.${field}`, message));
  if (ref.group !== '' || ref.kind !== 'Service') {
    return refuse(
      'InvalidKind',
      'kind',
      `kind ${JSON.stringify(ref.kind)} of group ${JSON.stringify(ref.group)} cannot be a backend of a ${route.kind}; use a Service`,
    );
  }
  const found = servicePortOf(read, ref, use);
  if ('type' in found) return found;
  const { target, port, number } = found;
  const title = `Service ${target.namespace}/${target.name}`;
  if (found.service.type === 'ExternalName') {
    return refuse('BackendNotFound', 'name', `${title} is of type ExternalName; use a Service with an EndpointSlice`);
  }
  const policy = terminates ? backendTlsOf(read, target, { port: port?.name ?? '', gateway: use.gateway }) : null;
  if (policy !== null && 'closed' in policy) {
    const fault = prefixed(`${title} gets no connections, because `, policy.closed);
    return invalid(use, null, diagnostic('BackendTlsUnusable', route, path, fault));
  }
  const backend = {
    endpoints: holdEndpoints(read, target, number, route.kind === 'UDPRoute'),
    // policy-trust.ts has checked the fields against the schema of `mtls`.
    ...(policy !== null && { tls: tlsOf(policy.mtls as Parameters<typeof tlsOf>[0], true, undefined) }),
  };
  const declared = appProtocolOf(port);
  if (!terminates || declared === '' || declared === 'tcp') return backend;
  // These values of `appProtocol` describe the TLS connection to the backend, not a protocol inside it, so they set no
  // ALPN name.
  if (policy !== null && (tlsProtocols.has(declared) || declared === 'tls')) return backend;
  return { ...backend, alpn: http2Protocols.has(declared) ? 'h2' : (alpnNames.get(declared) ?? declared) };
}

/** Other values of `appProtocol`, such as `postgresql` and `mqtt`, are ALPN names themselves. */
const alpnNames: ReadonlyMap<string, string> = new Map([
  ['http', 'http/1.1'],
  ['kubernetes.io/ws', 'http/1.1'],
  ['postgres', 'postgresql'],
  ['dns', 'dot'],
  ['domain', 'dot'],
]);

type Invalid = Extract<Backend, { type: 'invalid' }>;

function protocolOf({ route }: BackendUse): string {
  return route.kind === 'UDPRoute' ? 'UDP' : 'TCP';
}

/** Resolves the port of a Service. An ExternalName that points to a Service in the cluster is followed for one hop. */
function servicePortOf(
  read: Reader,
  ref: BackendReference,
  use: BackendUse,
  isAliased = false,
): Omit<FoundPort, 'secure'> | Invalid {
  const { route, path } = use;
  const target = { kind: 'Service', namespace: namespaceOf(ref, use), name: ref.name };
  // Check the grant first, so that a route cannot find out which Services another namespace has.
  const refused = refusal(read, route, target, { object: route, path: `${path}.namespace` });
  if (refused !== null) return invalid(use, 'RefNotPermitted', refused);
  const service = backendService(read, target.namespace, { name: ref.name, port: ref.port ?? 0 }, protocolOf(use));
  if (service === undefined) {
    return invalid(
      use,
      'BackendNotFound',
      diagnostic('BackendInvalid', route, `${path}.name`, notFound(keyOf(target))),
    );
  }
  const inner = service.type === 'ExternalName' ? serviceInCluster(service.externalName.toLowerCase()) : null;
  // An ExternalName with its own BackendTLSPolicy is not followed, because that policy would be lost.
  const hasPolicy = (): boolean =>
    ['', ...service.ports.map(({ name }) => name)].some(
      (name) => backendTlsOf(read, target, { port: name, gateway: '' }) !== null,
    );
  if (inner !== null && !isAliased && read.get(ingressOptions, '').externalNames && !hasPolicy())
    return servicePortOf(read, { ...ref, ...inner }, use, true);
  const number = ref.port ?? 0;
  const port = service.ports.find((each) => each.port === number && each.protocol === protocolOf(use));
  // A Service of type ExternalName need not list its ports.
  const isMissing = port === undefined && (number === 0 || service.type !== 'ExternalName');
  return isMissing ? missingPort(service, number, target, use) : { target, service, port, number };
}

function serviceBackend(read: Reader, ref: BackendReference, use: BackendUse): Backend {
  const { route, path } = use;
  const found = servicePortOf(read, ref, use);
  if ('type' in found) return found;
  const { target, service, port, number } = found;
  const title = `Service ${target.namespace}/${target.name}`;
  const tls = backendTlsOf(read, target, { port: port?.name ?? '', gateway: use.gateway });
  if (tls !== null && 'closed' in tls) {
    const fault = prefixed(`${title} gets no requests, because `, tls.closed);
    return invalid(use, null, diagnostic('BackendTlsUnusable', route, path, fault));
  }
  const servers = serversOf(read, { target, service, port, number, secure: tls !== null }, use);
  if ('invalid' in servers) return servers.invalid;
  const serving = { namespace: target.namespace, name: target.name, port: number };
  const named = { namespace: namespaceOf(ref, use), name: ref.name, port: number };
  const http2 = route.kind === 'GRPCRoute' || http2Protocols.has(appProtocolOf(port));
  return {
    type: 'pool',
    title: `${target.namespace}/${target.name}:${number}`,
    pool: { ...servers.fields, ...(http2 ? { protocol: 'http2' } : {}) },
    proxy: { serverMaxBodySize: -1, ...tls },
    services: sameValue(serving, named) ? [serving] : [serving, named],
    diagnostics: [],
  };
}

/**
 * Resolves a standby like a backendRef, so that it has its own BackendTLSPolicy and `appProtocol`. The route needs no grant,
 * because the owner of the main Service has chosen the standby.
 */
export function standbyConnection(read: Reader, use: BackendUse): NonNullable<BackendScope['connectionTo']> {
  return (service) => {
    const found = serviceBackend(read, service, { ...use, route: { ...use.route, namespace: service.namespace } });
    if (found.type !== 'pool') return { fault: found.diagnostics[0]?.message ?? 'its Service cannot be used' };
    const { protocol, serviceScheme } = found.pool;
    return { pool: { protocol, serviceScheme }, filter: { mtls: found.proxy.mtls } };
  };
}

const http2Protocols: ReadonlySet<string> = new Set(['kubernetes.io/h2c', 'h2c', 'http2', 'grpc']);
const tlsProtocols: ReadonlySet<string> = new Set(['https', 'kubernetes.io/wss']);

function appProtocolOf(port: ServicePort | undefined): string {
  return port?.appProtocol.toLowerCase() ?? '';
}

function missingPort({ ports }: BackendService, number: number, target: Origin, use: BackendUse): Invalid {
  const title = titleOf(target);
  const wanted = protocolOf(use);
  const other = ports.find(({ port }) => port === number);
  const known = ports.filter(({ protocol }) => protocol === wanted).map(({ port }) => port);
  const remedy = known.length === 0 ? `add a ${wanted} port to the Service` : `set \`port\` to ${known.join(' or ')}`;
  const fault =
    other !== undefined
      ? `port ${number} of ${title} uses ${other.protocol}, not ${wanted}`
      : number === 0
        ? `the reference to ${title} has no port`
        : `${title} has no port ${number}`;
  const facts = { related: keyOf(target), ...(other === undefined && number !== 0 && { missingPort: String(number) }) };
  const found = diagnostic('BackendInvalid', use.route, `${use.path}.port`, { message: `${fault}; ${remedy}`, facts });
  return invalid(use, other === undefined ? 'BackendNotFound' : 'UnsupportedProtocol', found);
}

interface FoundPort {
  readonly target: Origin;
  readonly service: BackendService;
  readonly port: ServicePort | undefined;
  readonly number: number;
  /** A BackendTLSPolicy applies. */
  readonly secure: boolean;
}

function serversOf(
  read: Reader,
  { target: { namespace, name }, service, port, number, secure }: FoundPort,
  use: BackendUse,
): { readonly fields: PoolFields } | { readonly invalid: Backend } {
  const title = `Service ${namespace}/${name}`;
  const needsTls = tlsProtocols.has(appProtocolOf(port));
  if (service.type === 'ExternalName') {
    const inner = serviceInCluster(service.externalName);
    const found =
      inner === null
        ? externalTarget({ ...service, ports: port === undefined ? [] : [port] }, number, {
            ...read.get(ingressOptions, ''),
            namespaces: read.get(watchedNamespaces, ''),
            namespace,
          })
        : { refused: `which is in the cluster; use \`name: ${inner.name}\` and \`namespace: ${inner.namespace}\`` };
    if ('url' in found) {
      const url = secure || needsTls ? found.url.replace(/^\w+:/, 'https:') : found.url;
      return { fields: { servers: [{ url, keepHost: true }] } };
    }
    const message = `${title} is of type ExternalName and points to ${service.externalName || 'nothing'}, ${found.refused}`;
    const finding = diagnostic('ExternalNameRefused', use.route, `${use.path}.name`, message);
    return { invalid: invalid(use, 'BackendNotFound', finding) };
  }
  if (needsTls && !secure) {
    const message = `port ${number} of ${title} has \`appProtocol: ${port?.appProtocol}\`, but nothing says how to verify its certificate; create a BackendTLSPolicy for the Service`;
    const finding = diagnostic('BackendTlsUnusable', use.route, `${use.path}.port`, message);
    return { invalid: invalid(use, 'UnsupportedProtocol', finding) };
  }
  return { fields: { service: { namespace, name, port: number }, ...(secure ? { serviceScheme: 'https' } : {}) } };
}

function pipelineBackend(read: Reader, name: string, use: BackendUse): Backend {
  const { route } = use;
  const title = `Pipeline ${route.namespace}/${name}`;
  const path = `${use.path}.name`;
  if (find(read, 'Pipeline', route.namespace, name) === null) {
    return invalid(
      use,
      'BackendNotFound',
      diagnostic('BackendInvalid', route, path, notFound(`Pipeline/${route.namespace}/${name}`)),
    );
  }
  const { units, diagnostics } = read.get(pipelineCell, `Pipeline/${route.namespace}/${name}`);
  const [made] = units;
  if (made?.unit.kind !== 'pipeline') {
    return invalid(use, 'BackendNotFound', diagnostic('BackendInvalid', route, path, hasErrors(title, diagnostics)));
  }
  const source = { origin: { kind: 'Pipeline', namespace: route.namespace, name }, inputs: made.inputs };
  return { type: 'pipeline', name: made.unit.name, content: made.unit.content, source, diagnostics: [] };
}

function functionBackend(read: Reader, name: string, use: BackendUse): Backend {
  const found = functionNamed(read, name, { object: use.route, path: `${use.path}.name` });
  if ('missing' in found) return invalid(use, 'BackendNotFound', found.missing);
  const filter = { name: 'function', kind: functionSchema.kind, filterRef: null, spec: { function: name } };
  return { type: 'function', filter, diagnostics: [] };
}

function namespaceOf({ namespace }: BackendReference, { route }: BackendUse): string {
  return namespace === undefined || namespace === null || namespace === '' ? route.namespace : namespace;
}

function invalid({ route }: BackendUse, reason: RouteReference | null, finding: Diagnostic): Invalid {
  return {
    type: 'invalid',
    status: route.kind === 'GRPCRoute' ? 503 : 500,
    unresolved: reason === null ? null : { reason, message: finding.message },
    diagnostics: [finding],
  };
}
