import { configMapKind } from './builtin/config-map.ts';
import type { ReadOptions, ResourceKind } from './kind.ts';

/** The namespaces to read the kind in. `` stands for all of them, and an empty list means that it is not read. */
export function namespacesOf(kind: ResourceKind, options: ReadOptions): readonly string[] {
  const { namespaces = [], configMaps = false } = options;
  const enabled =
    kind === configMapKind ? configMaps || isNeeded('ConfigMap', options) : (kind.enabled?.(options) ?? true);
  if (enabled === false) return [];
  if (enabled !== true) return enabled.filter((name) => namespaces.length === 0 || namespaces.includes(name));
  if (namespaces.length === 0) return [''];
  // Permissions that are limited to some namespaces do not cover cluster-scoped kinds.
  return kind.scope === 'Cluster' ? [] : namespaces;
}

/** Whether an enabled kind needs the objects of this one. */
export function isNeeded(kind: 'ConfigMap' | 'Namespace', options: ReadOptions): boolean {
  return options.kinds.all.some(({ needs, enabled }) => needs?.includes(kind) === true && enabled?.(options) !== false);
}

/**
 * GlobalFilters, the kinds that they refer to, and the policies for their calls. In the operator's namespace, these objects
 * protect the Ingresses of all namespaces. So they are read even if that namespace is not watched, and are kept while it is
 * being deleted.
 */
export const classFilterKinds: ReadonlySet<string> = new Set([
  'GlobalFilter',
  'Filter',
  'Secret',
  'ConfigMap',
  'Service',
  'EndpointSlice',
  'ServiceRegistry',
  'BackendPolicy',
  'BackendTLSPolicy',
  'Consumer',
  'Plan',
  'WAFController',
]);

/** Whether the kind is read in the operator's namespace although that namespace is not watched. */
export function isReadForClass(kind: ResourceKind, options: ReadOptions, ownNamespace: string): boolean {
  const watched = namespacesOf(kind, options);
  if (ownNamespace === '' || watched.length === 0) return false;
  return classFilterKinds.has(kind.kind) && !watched.includes('') && !watched.includes(ownNamespace);
}
