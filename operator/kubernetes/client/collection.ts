import type { ResourceKind } from '#operator/resources/kind.ts';

/** The path of all objects of a kind, or of those in `namespace`. */
export function collectionPath({ group, version, plural }: ResourceKind, namespace = ''): string {
  const root = group === '' ? `/api/${version}` : `/apis/${group}/${version}`;
  return namespace === '' ? `${root}/${plural}` : `${root}/namespaces/${encodeURIComponent(namespace)}/${plural}`;
}

export function otherCollectionPaths(kind: ResourceKind, namespace: string): string[] {
  return (kind.otherVersions ?? []).map((version) => collectionPath({ ...kind, version }, namespace));
}

export function objectPath(kind: ResourceKind, namespace: string, name: string): string {
  return `${collectionPath(kind, namespace)}/${encodeURIComponent(name)}`;
}
