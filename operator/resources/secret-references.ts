// Finds the Secrets that an object refers to, for the Kubernetes source, which fetches them. compile checks whether the
// references are allowed.

import { isElsewhere, type SourcedText, sourcesIn, type SourceUse } from '#proxy/primitives/sourced-text.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { objectsNamed } from '#operator/nginx/translate.ts';
import { isOfClass } from './class-name.ts';
import { functionReferences } from './function/references.ts';
import { knativeClassOf } from './knative-ingress.ts';
import { mqttProxySchema } from './mqtt-proxy.ts';
import type { RawObject } from './object.ts';
import { serviceRegistrySchema } from './registry/service-registry.ts';
import { tracingSchema } from './tracing.ts';

/** Above the limits of all schemas. Further references are ignored. */
const most = 1024;

/** `namespace/name`, without duplicates. Ignores objects of other classes than these. */
export function secretReferences(
  object: RawObject,
  className?: string,
  knativeClass?: string | null,
): readonly string[] {
  if (className !== undefined && !isOfClass(object, className)) return [];
  const { kind, namespace, spec, annotations } = object;
  const names = new Set<string>();
  const add = (name: unknown, of: unknown): void => {
    if (typeof name !== 'string' || name === '' || names.size >= most) return;
    names.add(`${typeof of === 'string' && of !== '' ? of : namespace}/${name}`);
  };
  if (kind === 'Ingress') {
    for (const named of objectsNamed(annotations, 'Secret')) add(named.name, named.namespace);
    // `tls` can only refer to Secrets in the same namespace.
    for (const entry of entries(spec['tls'])) add(entry['secretName'], namespace);
  } else if (kind === 'KnativeIngress' && knativeClassOf(annotations) === knativeClass) {
    for (const entry of entries(spec['tls'])) add(entry['secretName'], entry['secretNamespace']);
  } else {
    if (kind === 'HTTPServer' || kind === 'MQTTProxy')
      for (const entry of entries(spec['certificateRefs'])) add(entry['name'], entry['namespace']);
    for (const name of functionReferences(object, 'Secret')) add(name, namespace);
    for (const { source } of filterSources(kind, spec)) {
      if (source.secretKeyRef !== undefined) add(source.secretKeyRef.name, source.secretKeyRef.namespace);
    }
  }
  return [...names];
}

/** Files that the filters of an object refer to, as written, without duplicates. */
export function fileReferences({ kind, spec }: RawObject): readonly string[] {
  return [...new Set(filterSources(kind, spec).flatMap(({ source }) => source.file ?? []))];
}

/** References of filters and exporters to Secrets, ConfigMaps and files. */
function filterSources(kind: string, spec: RawObject['spec']): readonly SourceUse[] {
  if (kind === 'HTTPServer') return sourcesIn(tracingSchema, spec['tracing']);
  if (kind === 'ServiceRegistry') return sourcesIn(serviceRegistrySchema, spec);
  if (kind === 'MQTTProxy') return sourcesIn(mqttProxySchema, spec);
  return filtersIn(kind, spec).flatMap(sourcesOf);
}

/** Fields of the filters of an object that may contain Rego source or refer to it. */
export function regoFields({ kind, spec }: RawObject): readonly SourcedText[] {
  return filtersIn(kind, spec).flatMap((filter) => {
    const field = filterSchemas.get(String(filter['kind']))?.regoField;
    const value = field === undefined ? null : filter[field];
    return typeof value === 'string' || isElsewhere(value) ? [value] : [];
  });
}

function filtersIn(kind: string, spec: RawObject['spec']): readonly RawObject['spec'][] {
  switch (kind) {
    case 'Filter':
      return [spec];
    case 'Pipeline':
      return entries(spec['filters']);
    case 'GlobalFilter':
      return entries([spec['beforePipeline'], spec['afterPipeline']]).flatMap((side) => filtersIn('Pipeline', side));
    default:
      return [];
  }
}

function sourcesOf(filter: Readonly<Record<string, unknown>>): readonly SourceUse[] {
  const schema = filterSchemas.get(String(filter['kind']));
  return schema === undefined ? [] : sourcesIn(schema.spec, filter);
}

function entries(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  if (!Array.isArray(value)) return [];
  return value
    .slice(0, most)
    .filter((entry): entry is Record<string, unknown> => typeof entry === 'object' && entry !== null);
}
