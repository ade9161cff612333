// The backends and Pipelines of a route whose parent is a Service of a labelled namespace.

import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { portsWith, notFound, about } from '#operator/compile/tenancy/references.ts';
import type { RouteReference } from '#operator/dialects/gateway-api/compile/facts.ts';
import type { BackendReference } from '#operator/dialects/gateway-api/compile/routes/backends.ts';
import type { RuleBackend } from '#operator/dialects/gateway-api/compile/routes/rule-actions.ts';
import { diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { MeshServiceName } from '#proxy/common/contract/sidecar.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { meshService } from '../claims.ts';
import { targetCell, targetVariant } from '../target.ts';
import { filterCell } from '#operator/compile/pipelines/attached.ts';
import { pipelineCell } from '#operator/compile/pipelines/pipelines.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

interface BackendUse {
  readonly route: Origin;
  readonly path: string;
}

export function invalidBackend(
  { route, path }: BackendUse,
  reason: RouteReference,
  field: string,
  what: string | Statement,
): RuleBackend {
  const code = reason === 'BackendNotFound' ? 'ServiceNotFound' : 'BackendInvalid';
  const finding = diagnostic(code, route, `${path}${field}`, what);
  return { type: 'invalid', status: 500, unresolved: { reason, message: finding.message }, diagnostics: [finding] };
}

/** `key` is that of targetCell. */
export function targetBackend(read: Reader, key: string): RuleBackend {
  const { pipeline } = read.get(targetCell, key);
  if (pipeline === null) return { type: 'invalid', status: 503, unresolved: null, diagnostics: [] };
  return { type: 'pipeline', name: pipeline, diagnostics: [], variant: (rule) => targetVariant(read, key, rule) };
}

/** A Service without an entry in a ServiceMesh is called with the policies of the parent's entry. */
export function portBackend(
  read: Reader,
  ref: BackendReference,
  parent: MeshServiceName,
  use: BackendUse,
): RuleBackend {
  const namespace = ref.namespace ?? use.route.namespace;
  const title = `Service ${namespace}/${ref.name}`;
  if (namespace !== use.route.namespace && namespace !== parent.namespace) {
    const message = `${title} is in another namespace; routes of the mesh only have backends in their own and that of their parent`;
    return invalidBackend(use, 'RefNotPermitted', '.namespace', message);
  }
  const spec = find(read, 'Service', namespace, ref.name)?.object?.spec;
  if (spec === undefined || spec.type === 'ExternalName') {
    return invalidBackend(
      use,
      'BackendNotFound',
      '.name',
      notFound(`Service/${namespace}/${ref.name}`, { effect: ', or is of type ExternalName' }),
    );
  }
  const ports = portsWith('TCP', spec.ports).map(({ port }) => port);
  if (!ports.includes(ref.port ?? 0)) {
    return invalidBackend(
      use,
      'BackendNotFound',
      '.port',
      about(
        `Service/${namespace}/${ref.name}`,
        `${title} has no TCP port ${ref.port ?? 0}; it has ${ports.join(', ') || 'none'}`,
      ),
    );
  }
  const isListed = (name: string): boolean => meshService(read, namespace, name) !== null;
  const inherits = namespace === parent.namespace && !isListed(ref.name) && isListed(parent.name);
  return targetBackend(read, `${namespace}/${inherits ? parent.name : ref.name}/${ref.name}/${ref.port}`);
}

const portableKinds = new Set([
  'CORSAdaptor',
  'Mock',
  'RateLimiter',
  'Redirector',
  'RequestAdaptor',
  'ResponseAdaptor',
]);

/**
 * Whether the sidecars of other namespaces may get a Pipeline or Filter. It must not hand them credentials, and must not run code or
 * make calls with their identity.
 */
export function isPortable(read: Reader, key: string): boolean {
  const [made] = (
    key.startsWith('Filter/') ? read.get(filterCell, unitName('pipeline', key)) : read.get(pipelineCell, key)
  ).units;
  if (made?.unit.kind !== 'pipeline') return false;
  const { filters, data } = made.unit.content;
  return (
    Object.keys(data).length === 0 &&
    filters.every(
      ({ kind, spec, values, sharedValues }) =>
        portableKinds.has(kind) && (values ?? sharedValues ?? spec['sign']) === undefined,
    )
  );
}
