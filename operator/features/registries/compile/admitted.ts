// Bounds the ServiceRegistries of a namespace, because each holds connections and responses in the operator.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, type InputKind, levels } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';

export const maxRegistries = 64;

/** The names of the ServiceRegistries, oldest first. Key: the namespace. */
export const registryClaims: InputKind<Group<string> | null> = { name: 'registry-claims', level: 0, absent: null };

/** The admitted registries. A separate cell, so that one more refused object recompiles no others. */
export const admittedRegistries: CellKind<readonly string[]> = {
  name: 'admitted-registries',
  level: levels.lookups,
  same: sameValue,
  compute(namespace, read) {
    const claims = read.get(registryClaims, namespace)?.entries() ?? [];
    return Array.from(claims, ([, name]) => name).slice(0, maxRegistries);
  },
};
