// Tells a filter that serves files where the operator's manifests and state are, so that it does not serve them.

import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import type { OwnPaths } from '#proxy/common/contract/units/units.ts';
import type { InputKind, Reader } from '../engine/graph.ts';

/** Null unless an operator serves a folder. Key: ``. */
export const ownPathsInput: InputKind<OwnPaths | null> = { name: 'own-paths', level: 0, absent: null, constant: true };

/** Fields for the filter's entry in the unit. */
export function ownPathsFor(read: Reader, { folderField }: FilterSchema): { readonly ownPaths?: OwnPaths } {
  const ownPaths = folderField === undefined ? null : read.get(ownPathsInput, '');
  return ownPaths === null ? {} : { ownPaths };
}
