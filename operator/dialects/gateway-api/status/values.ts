// Reads the parts of unvalidated objects that status needs: references in a spec, and a stored status.

import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';

/** Items keep their positions. */
export function listOf(value: unknown): readonly Mapping[] {
  return Array.isArray(value) ? value.map(mappingOf) : [];
}
