// Finds the Secrets, ConfigMaps and files that an unvalidated object refers to, for the sources that fetch them. Compile
// checks whether the references are allowed.

import { isModuleAt } from '#proxy/common/contract/filter-schema.ts';
import { filterSchemas, stepSchema } from '#proxy/filters/schemas.ts';
import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import {
  isElsewhere,
  type SourcedText,
  sourcesIn,
  type SourceUse,
} from '#proxy/common/primitives/schema/sourced-text.ts';
import { isOurs } from './class-name.ts';
import type { ReadOptions, Kinds } from './kind.ts';
import type { RawObject } from './object.ts';

/** The most references that are read. It exceeds the limits of all schemas, so valid objects lose none. */
const max = 1024;

/** Keys of the Secrets and ConfigMaps to fetch, without duplicates. Objects of other gateways have none. */
export function referencesOf(object: RawObject, options: ReadOptions): readonly string[] {
  const kind = options.kinds.get(object.kind);
  if (kind === undefined || !isOurs(object, options)) return [];
  const sourced = (kind.sources?.(object.spec) ?? []).flatMap(({ source: { secretKeyRef } }) =>
    referenceKey('Secret', secretKeyRef?.name, secretKeyRef?.namespace, object.namespace),
  );
  const keys = [...new Set([...(kind.references?.(object, options) ?? []), ...sourced])];
  const keysOf = (wanted: string): string[] => keys.filter((key) => key.startsWith(`${wanted}/`)).slice(0, max);
  const readsConfigMaps = options.configMaps === true || kind.needs?.includes('ConfigMap') === true;
  return [...keysOf('Secret'), ...(readsConfigMaps ? keysOf('ConfigMap') : [])];
}

/** Returns a list with the object key, or an empty list if the name is not valid. `usual` is the default namespace. */
export function referenceKey(kind: 'Secret' | 'ConfigMap', name: unknown, namespace: unknown, usual: string): string[] {
  if (typeof name !== 'string' || name === '') return [];
  return [`${kind}/${typeof namespace === 'string' && namespace !== '' ? namespace : usual}/${name}`];
}

export function certificateReferences({ spec, namespace }: RawObject): string[] {
  return entries(spec['certificateRefs']).flatMap((ref) =>
    referenceKey('Secret', ref['name'], ref['namespace'], namespace),
  );
}

/** Finds `{valueFrom: {configMapKeyRef: {name, namespace?}}}` in any field below `value`. */
export function configMapsIn(value: unknown, namespace: string): string[] {
  const found = new Set<string>();
  const collect = (member: unknown): void => {
    if (typeof member !== 'object' || member === null || found.size >= max) return;
    if ('valueFrom' in member) {
      const reference = mappingOf(mappingOf(member.valueFrom)['configMapKeyRef']);
      for (const key of referenceKey('ConfigMap', reference['name'], reference['namespace'], namespace)) found.add(key);
    }
    for (const inner of Object.values(member)) collect(inner);
  };
  collect(value);
  return [...found];
}

export interface FileReference {
  /** The path as written in the object. */
  readonly file: string;
  readonly code: SourceUse['code'];
  /** The file may hold a key or passwords, so no FileServer may serve it. Code and OpenAPI documents hold neither. */
  readonly mayBeSecret?: boolean;
  /** A folder that a filter serves. `file` then has a slash appended. */
  readonly isFolder?: true;
}

/** Files and folders that an object refers to, without duplicates. */
export function fileReferences({ kind, spec }: RawObject, kinds: Kinds): readonly FileReference[] {
  const uses = kinds.get(kind)?.sources?.(spec) ?? [];
  const folders = filtersIn(kind, spec).flatMap(({ filter }) => {
    const field = filterSchemas.get(String(filter['kind']))?.folderField;
    return field !== undefined && typeof filter[field] === 'string' && filter[field] !== ''
      ? [`${filter[field]}/`]
      : [];
  });
  if (uses.length + folders.length === 0) return [];
  const codes = new Map(uses.map(({ source, code }) => [source.file, code]));
  const secrets = new Set(
    uses.filter(({ holder, code }) => holder !== 'ConfigMap' && !code).map(({ source }) => source.file),
  );
  return [
    ...[...codes].flatMap(([file, code]) =>
      file === undefined ? [] : [{ file, code, mayBeSecret: secrets.has(file) }],
    ),
    ...[...new Set(folders)].map((file) => ({ file, code: undefined, isFolder: true as const })),
  ];
}

/** References of an object's filters and steps to Secrets, ConfigMaps and files. Paths start below `spec`. */
export function filterSources(kind: string, spec: RawObject['spec']): readonly SourceUse[] {
  const sides = kind === 'GlobalFilter' ? ['beforePipeline', 'afterPipeline'] : [];
  return [
    ...filtersIn(kind, spec).flatMap(sourcesOf),
    ...(kind === 'Pipeline' ? stepSources(spec['flow'], ['flow']) : []),
    ...sides.flatMap((side) => stepSources(mappingOf(spec[side])['flow'], [side, 'flow'])),
  ];
}

function stepSources(nodes: unknown, at: SourceUse['path'], isBranch = false): SourceUse[] {
  return entries(nodes).flatMap((node, index) => {
    const branches = isBranch ? [] : listOf(mappingOf(node['parallel'])['branches']).slice(0, max);
    return [
      ...sourcesIn(stepSchema.spec, node).map((use) => ({ ...use, path: [...at, index, ...use.path] })),
      ...branches.flatMap((branch, number) =>
        stepSources(branch, [...at, index, 'parallel', 'branches', number], true),
      ),
    ];
  });
}

/** Fields of the filters of an object that may contain Rego source or refer to it. */
export function regoFields({ kind, spec }: RawObject): readonly SourcedText[] {
  return filtersIn(kind, spec).flatMap(({ filter }) => {
    const field = filterSchemas.get(String(filter['kind']))?.regoField;
    const value = field === undefined ? null : filter[field];
    return typeof value === 'string' || isElsewhere(value) ? [value] : [];
  });
}

interface PlacedFilter {
  readonly filter: RawObject['spec'];
  readonly at: SourceUse['path'];
}

function filtersIn(kind: string, spec: RawObject['spec'], at: SourceUse['path'] = []): readonly PlacedFilter[] {
  const { filters } = spec;
  switch (kind) {
    case 'Filter':
      return [{ filter: spec, at }];
    case 'Pipeline':
      if (!Array.isArray(filters)) return [];
      return filters.slice(0, max).map((each, index) => ({ filter: mappingOf(each), at: [...at, 'filters', index] }));
    case 'GlobalFilter':
      return ['beforePipeline', 'afterPipeline'].flatMap((side) =>
        filtersIn('Pipeline', mappingOf(spec[side]), [side]),
      );
    default:
      return [];
  }
}

function sourcesOf({ filter, at }: PlacedFilter): readonly SourceUse[] {
  const schema = filterSchemas.get(String(filter['kind']));
  if (schema === undefined) return [];
  return sourcesIn(schema.spec, filter).map((use) => ({
    ...use,
    ...(isModuleAt(schema, use.path) && { code: 'filter' as const }),
    path: [...at, ...use.path],
  }));
}

/** The mappings in an unvalidated list. */
export function entries(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  if (!Array.isArray(value)) return [];
  return value
    .slice(0, max)
    .filter((entry): entry is Record<string, unknown> => typeof entry === 'object' && entry !== null);
}
