// Tells a filter that serves files where the operator's manifests, keys and state are, so that it does not serve them.

import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import type { OwnPaths } from '#proxy/common/contract/units/own-paths.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { Graph, InputKind, Reader } from '../engine/graph.ts';

/** Null unless an operator serves a folder. Key: ``. */
export const ownPathsInput: InputKind<OwnPaths | null> = { name: 'own-paths', level: 0, absent: null, constant: true };
/** Key: ``. */
const secretPathsInput: InputKind<readonly string[]> = { name: 'secret-paths', level: 0, absent: [] };

/** Returns a function that must get every change of a File object (named-file.ts). */
export function secretPathInputs(graph: Graph): (key: string, file: RawObject['spec'] | null) => void {
  const paths = new Map<string, string>();
  return (key, file) => {
    const path = file?.['secretPath'];
    if (path === paths.get(key)) return;
    if (typeof path === 'string') paths.set(key, path);
    else paths.delete(key);
    graph.set(secretPathsInput, '', [...paths.values()]);
  };
}

/** Fields for the filter's entry in the unit. */
export function ownPathsFor(read: Reader, { folderField }: FilterSchema): { readonly ownPaths?: OwnPaths } {
  const ownPaths = folderField === undefined ? null : read.get(ownPathsInput, '');
  if (ownPaths === null) return {};
  return { ownPaths: { ...ownPaths, secrets: [...new Set(read.get(secretPathsInput, ''))].toSorted() } };
}
