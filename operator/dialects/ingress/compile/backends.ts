// Creates the pipeline for the backend of an Ingress path: a Proxy filter with the endpoints of the Service port. Each
// Ingress has its own pipelines, because its annotations configure them. If the backend is invalid, there is no
// pipeline, and the path responds with 503.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { IngressBackend, IngressSpec } from '../resources/ingress.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import { externalTarget } from '#operator/compile/upstreams/external-name.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { ingressOptions } from './options.ts';
import { find, type Parsed, type Place, watchedNamespaces } from '#operator/compile/engine/inputs.ts';
import { servicePipeline } from '#operator/compile/pipelines/pipelines.ts';
import { type ServiceReference, serviceNamed, spokenOf } from '#operator/compile/tenancy/references.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';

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
    { ...pool, fields: withSettings(pool.fields, spec) },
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
    const message =
      found.code === 'TlsNotVerified'
        ? `certificates of Service ${origin.namespace}/${name} are not verified; to verify them, use a Pipeline with a \`Proxy\``
        : found.message;
    return { ...found, path: place.path, message };
  });
  return { pipeline: made.sound ? made.name : null, units: made.units, diagnostics };
}

/** Timeout until the response starts, as in nginx. The annotation `proxy-timeout` overrides it. */
export const defaultTimeout = '60s';

/** Target of a pool: a Service, or servers in its fields. */
export type Target = { readonly fields: Fields; readonly service?: ServiceReference };
type Fields = Readonly<Record<string, unknown>>;

export function backendTarget(
  read: Reader,
  origin: Origin,
  backend: IngressBackend,
  path: string,
): Target | { readonly refused: readonly Diagnostic[] } {
  if (backend.kind === 'unreadable') return { refused: [] };
  if (backend.kind === 'resource') {
    const message = `the backend is ${backend.title}, but only Services are supported; use a Service`;
    return { refused: [diagnostic('ResourceBackendNotSupported', origin, `${path}.resource`, message)] };
  }
  const { name, port } = backend;
  const service = find(read, 'Service', origin.namespace, name)?.object?.spec;
  const pool = poolOf(read, service, { name, port, place: { object: origin, path: `${path}.service` } });
  return 'missing' in pool ? { refused: [pool.missing] } : pool;
}

function poolOf(
  read: Reader,
  service: ServiceSpec | undefined,
  { name, port, place }: { readonly name: string; readonly port: number | string; readonly place: Place },
): Target | { readonly missing: Diagnostic } {
  if (service?.type === 'ExternalName') {
    const { namespace } = place.object;
    const target = externalTarget(service, port, {
      ...read.get(ingressOptions, ''),
      namespaces: read.get(watchedNamespaces, ''),
      namespace,
    });
    if ('url' in target) return { fields: { timeout: defaultTimeout, servers: [{ url: target.url }] } };
    const title = `Service ${place.object.namespace}/${name}`;
    const message = `${title} is of type ExternalName and points to ${service.externalName || 'nothing'}, ${target.refused}`;
    return { missing: diagnostic('ExternalNameRefused', place.object, `${place.path}.name`, message) };
  }
  const resolved = serviceNamed(read, { name, port }, place);
  if ('missing' in resolved) return resolved;
  // No timeout for gRPC: servers may send the headers with the first message, hours later, and calls have their own
  // deadlines.
  const calls = spokenOf(resolved.found.port).protocol === 'http2';
  return { fields: calls ? {} : { timeout: defaultTimeout }, service: { name, port } };
}

export function withSettings(fields: Fields, { settings }: IngressSpec): Fields {
  const { loadBalance: policy, headerHashKey, serverMaxBodySize, timeout } = settings;
  const loadBalance = headerHashKey === undefined ? { policy } : { policy, headerHashKey };
  return { ...fields, loadBalance, ...(timeout === '' ? {} : { timeout }), serverMaxBodySize };
}
