// Finds the Secrets and ConfigMaps that a function or one of its revisions needs the operator to read. The values for a
// container are not among them, because the kubelet reads those.

import type { RawObject } from '#operator/resources/object.ts';

/** Names in the namespace of the object. The object is not validated yet. */
export function functionReferences({ kind, spec }: RawObject, wanted: 'Secret' | 'ConfigMap'): string[] {
  if (kind !== 'FunctionSpec' && kind !== 'ControllerRevision') return [];
  const template = kind === 'FunctionSpec' ? spec : spec['data'];
  const prefix = wanted === 'Secret' ? 'secret' : 'configMap';
  const values = [
    at(template, 'source', `${prefix}Ref`, 'name'),
    ...entries(at(template, 'env')).map((entry) => at(entry, 'valueFrom', `${prefix}KeyRef`, 'name')),
    ...entries(at(template, 'envFrom')).map((entry) => at(entry, `${prefix}Ref`, 'name')),
  ];
  const names = [
    ...(wanted === 'Secret' ? [at(spec, 'route', 'tls', 'secretName')] : []),
    ...(at(template, 'runtime') === 'inline' ? values : []),
  ];
  return [...new Set(names.filter((name): name is string => typeof name === 'string' && name !== ''))];
}

function entries(list: unknown): readonly unknown[] {
  return Array.isArray(list) ? list.slice(0, 256) : [];
}

function at(value: unknown, ...path: readonly string[]): unknown {
  let found = value;
  for (const step of path) found = typeof found === 'object' && found !== null ? Reflect.get(found, step) : undefined;
  return found;
}
