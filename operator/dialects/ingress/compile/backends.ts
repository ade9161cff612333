// Creates the pipeline for the backend of an Ingress path: a Proxy filter with the endpoints of the Service port. Each
// Ingress has its own pipelines, because its annotations configure them. If the backend is invalid, there is no
// pipeline, and the path responds with 503.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { prefixed } from '#operator/resources/validation/finding.ts';
import type { IngressBackend, IngressSpec } from '../resources/ingress.ts';
import { externalTarget } from '#operator/compile/upstreams/external-name.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { ingressOptions } from './options.ts';
import { ingressScope } from './policy-targets.ts';
import { find, type Parsed, type Place, watchedNamespaces } from '#operator/compile/engine/inputs.ts';
import { compilePipeline, pipelineOf, servicePipeline } from '#operator/compile/pipelines/pipelines.ts';
import {
  portNamed,
  serviceInCluster,
  type ServiceReference,
  serviceNamed,
  spokenOf,
  backendService,
  type BackendService,
  about,
} from '#operator/compile/tenancy/references.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { Source } from '#operator/compile/engine/emit.ts';
import { attachedNamed } from '#operator/compile/pipelines/attached.ts';
import { withoutResponse } from '#operator/compile/routes/backend-warnings.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { functionSchema, type PoolFields } from '#proxy/filters/schemas.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

interface ServedBackend {
  /** Null if the path responds with 503. */
  readonly pipeline: string | null;
  readonly units: readonly CompiledUnit[];
  readonly diagnostics: readonly Diagnostic[];
}

/** `path`: path of the backend in the object. `keys`: the keys of all pipelines of the Ingress. */
export function ingressBackend(
  read: Reader,
  ingress: Parsed<'Ingress'>,
  backend: IngressBackend,
  { path, keys }: { readonly path: string; readonly keys: Set<string> },
): ServedBackend {
  const { origin } = ingress.source;
  const spec = ingress.object?.spec;
  const pool = backendTarget(read, origin, backend, path);
  if ('refused' in pool) return { pipeline: null, units: [], diagnostics: pool.refused };
  if (spec === undefined || backend.kind !== 'service') return { pipeline: null, units: [], diagnostics: [] };
  const { name, port } = backend;
  const place = { object: origin, path: `${path}.service` };
  let key = `Ingress/${origin.namespace}/${origin.name}/${name}/${port}`;
  if (keys.has(key)) key += '/plain';
  keys.add(key);
  const made = servicePipeline(
    read,
    { ...pool, fields: withSettings(pool.fields, spec), scope: ingressScope(read, { origin, spec, target: pool }) },
    {
      source: ingress.source,
      key,
      title: `${origin.namespace}/${name}:${port}`,
      path: place.path,
    },
  );
  const inside = `${place.path}.filters[0].pools[0]`;
  const diagnostics = made.diagnostics.map((found) => {
    if (!found.path.startsWith(inside)) return found;
    if (found.code !== 'TlsNotVerified') return { ...found, path: place.path };
    const message = `certificates of Service ${origin.namespace}/${name} are not verified; to verify them, use a Pipeline with a \`Proxy\``;
    return { ...found, path: place.path, ...about(`Service/${origin.namespace}/${name}`, message) };
  });
  return { pipeline: made.sound ? made.name : null, units: made.units, diagnostics };
}

type OwnBackend = Extract<IngressBackend, { kind: 'Pipeline' | 'FunctionSpec' }>;

export function isOwnBackend(backend: IngressBackend | null): backend is OwnBackend {
  return backend?.kind === 'Pipeline' || backend?.kind === 'FunctionSpec';
}

/**
 * Resolves a backend that is one of our own objects instead of a Service. That object has its own timeouts and
 * balancing, which no annotation changes. The arguments are those of ingressBackend().
 */
export function ownBackend(
  read: Reader,
  source: Source,
  { kind, name }: OwnBackend,
  { path, keys }: { readonly path: string; readonly keys: Set<string> },
): ServedBackend {
  const { origin } = source;
  const place = { object: origin, path: `${path}.resource.name` };
  if (kind === 'Pipeline') {
    const found = attachedNamed(read, { kind, name }, place);
    if ('unit' in found) return { pipeline: found.unit, units: [], diagnostics: withoutResponse(read, name, place) };
    return {
      pipeline: null,
      units: [],
      diagnostics: [diagnostic('PipelineNotFound', origin, place.path, found.fault)],
    };
  }
  const key = `Ingress/${origin.namespace}/${origin.name}/${kind}/${name}`;
  if (keys.has(key)) return { pipeline: unitName('pipeline', key), units: [], diagnostics: [] };
  const spec = pipelineOf({ name: 'function', kind: functionSchema.kind, filterRef: null, spec: { function: name } });
  const { units, diagnostics, sound } = compilePipeline(read, {
    spec,
    key,
    title: `${origin.namespace}/${name}`,
    source,
    imported: false,
    path,
  });
  if (sound) keys.add(key);
  return {
    pipeline: sound ? unitName('pipeline', key) : null,
    units,
    diagnostics: diagnostics.map((one) => ({ ...one, ...place })),
  };
}

/** Timeout until the response starts, as in nginx. The annotation `proxy-timeout` overrides it. */
export const defaultTimeout = '60s';

/** Target of a pool: a Service, or servers in its fields. */
export interface Target {
  readonly fields: PoolFields;
  readonly service?: ServiceReference;
  /** The Service of type ExternalName that leads to the target. */
  readonly alias?: ServiceReference;
}

export function backendTarget(
  read: Reader,
  origin: Origin,
  backend: IngressBackend,
  path: string,
): Target | { readonly refused: readonly Diagnostic[] } {
  if (backend.kind === 'unreadable') return { refused: [] };
  if (backend.kind !== 'service') {
    const message =
      backend.kind === 'resource'
        ? `the backend is ${backend.title}; use a Service, or a Pipeline or FunctionSpec with \`apiGroup: ${ownGroup}\``
        : `a canary or an ACME challenge cannot have a ${backend.kind} as its backend; use a Service`;
    return { refused: [diagnostic('ResourceBackendNotSupported', origin, `${path}.resource`, message)] };
  }
  const { name, port } = backend;
  const service = backendService(read, origin.namespace, backend);
  const pool = poolOf(read, service, { name, port, place: { object: origin, path: `${path}.service` } });
  return 'missing' in pool ? { refused: [pool.missing] } : pool;
}

function poolOf(
  read: Reader,
  service: BackendService | undefined,
  { name, port, place }: { readonly name: string; readonly port: number | string; readonly place: Place },
): Target | { readonly missing: Diagnostic } {
  const isAlias = service?.type === 'ExternalName';
  const inner =
    isAlias && read.get(ingressOptions, '').externalNames ? serviceInCluster(service.externalName.toLowerCase()) : null;
  if (isAlias && inner === null) {
    const { namespace } = place.object;
    const target = externalTarget(service, port, {
      ...read.get(ingressOptions, ''),
      namespaces: read.get(watchedNamespaces, ''),
      namespace,
    });
    if ('url' in target)
      return { fields: { timeout: defaultTimeout, servers: [{ url: target.url }] }, alias: { name, port } };
    const title = `Service ${place.object.namespace}/${name}`;
    const message = `${title} is of type ExternalName and points to ${service.externalName || 'nothing'}, ${target.refused}`;
    return { missing: diagnostic('ExternalNameRefused', place.object, `${place.path}.name`, message) };
  }
  const reference =
    isAlias && inner !== null ? { ...inner, port: portNamed(service, port)?.port ?? port } : { name, port };
  const resolved = serviceNamed(read, reference, place);
  if ('missing' in resolved) {
    if (inner === null) return resolved;
    const isChain =
      resolved.missing.code === 'ServiceNotFound' && find(read, 'Service', inner.namespace, inner.name) !== null;
    const fault = isChain
      ? `Service ${name} points to another ExternalName; name the Service that has the endpoints`
      : prefixed('the backend is an ExternalName, and ', resolved.missing);
    return {
      missing: diagnostic(
        isChain ? 'ExternalNameRefused' : resolved.missing.code,
        place.object,
        `${place.path}.name`,
        fault,
      ),
    };
  }
  // No timeout for gRPC: servers may send the headers with the first message, hours later, and calls have their own
  // deadlines.
  const calls = spokenOf(resolved.found.port).protocol === 'http2';
  return {
    fields: calls ? {} : { timeout: defaultTimeout },
    service: reference,
    ...(isAlias && { alias: { name, port } }),
  };
}

export function withSettings(fields: PoolFields, { settings }: IngressSpec): PoolFields {
  const { loadBalance: policy, headerHashKey, serverMaxBodySize, timeout } = settings;
  const loadBalance = {
    ...(policy !== undefined && { policy }),
    ...(headerHashKey !== undefined && { headerHashKey }),
  };
  const balancing = Object.keys(loadBalance).length === 0 ? {} : { loadBalance };
  return { ...fields, ...balancing, ...(timeout === '' ? {} : { timeout }), serverMaxBodySize };
}
