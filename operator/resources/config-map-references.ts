// Finds the ConfigMaps that filters of an object refer to, for the Kubernetes source, which fetches them. References have
// the form `{valueFrom: {configMapKeyRef: {name, namespace?}}}`, in any field. compile checks whether they are allowed.

import { parseObjectName } from '#operator/nginx/keys.ts';
import { configMapOptions, type NginxOptions } from '#operator/nginx/options.ts';
import { objectsNamed } from '#operator/nginx/translate.ts';
import { functionReferences } from './function/references.ts';
import { hasNginxClass } from './ingress/nginx-class.ts';
import type { RawObject } from './object.ts';

const kinds: ReadonlySet<string> = new Set([
  'Pipeline',
  'Filter',
  'GlobalFilter',
  'HTTPServer',
  'ServiceRegistry',
  'MQTTProxy',
]);
/** Maximum number per object. Further ones are ignored. */
const most = 1024;

/** `namespace/name`, without duplicates. */
export function configMapReferences(object: RawObject, nginx?: NginxOptions): readonly string[] {
  const { kind, namespace, spec, annotations } = object;
  if (kind === 'Ingress') {
    const options = hasNginxClass(object, nginx) ? configMapOptions : [];
    const named = [
      ...objectsNamed(annotations, 'ConfigMap'),
      ...options.flatMap((option) => parseObjectName(nginx?.config[option]?.trim() ?? '') ?? []),
    ];
    return [...new Set(named.map((one) => `${one.namespace ?? namespace}/${one.name}`))];
  }
  if (!kinds.has(kind)) return functionReferences(object, 'ConfigMap').map((name) => `${namespace}/${name}`);
  const found = new Set<string>();
  collect(kind === 'HTTPServer' ? spec['tracing'] : spec, namespace, found);
  return [...found];
}

function collect(value: unknown, namespace: string, found: Set<string>): void {
  if (typeof value !== 'object' || value === null || found.size >= most) return;
  if ('valueFrom' in value) {
    const named = referenceIn(value.valueFrom, namespace);
    if (named !== null) found.add(named);
  }
  for (const member of Object.values(value)) collect(member, namespace, found);
}

function referenceIn(from: unknown, usual: string): string | null {
  if (typeof from !== 'object' || from === null || !('configMapKeyRef' in from)) return null;
  const { configMapKeyRef: reference } = from;
  if (typeof reference !== 'object' || reference === null || !('name' in reference)) return null;
  const { name } = reference;
  if (typeof name !== 'string' || name === '') return null;
  const namespace = 'namespace' in reference ? reference.namespace : '';
  return `${typeof namespace === 'string' && namespace !== '' ? namespace : usual}/${name}`;
}
