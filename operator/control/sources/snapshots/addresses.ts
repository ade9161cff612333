// Decides which changes need not wait for their snapshot, so that requests do not go to Pods that are gone. Only addresses
// qualify: they cannot change who may use a route.

import { mappingOf, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { endpointSliceKind, serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import type { RawObject } from '#operator/resources/object.ts';

/**
 * For a change of a live kind. `before` has applied, and `after` is null for a deletion. A slice that loses its ports or
 * its last endpoint must not overtake the edit that moves a route to another port or Service.
 */
export function goesAhead(kind: string, before: RawObject | undefined, after: RawObject | null): boolean {
  if (kind !== endpointSliceKind.kind || before === undefined) return true;
  return after !== null && sameValue(targetOf(before), targetOf(after)) && hasEndpoint(after);
}

function targetOf({ labels, spec }: RawObject): unknown {
  return [labels[serviceNameLabel], spec['ports']];
}

/** A terminating Pod that still serves gets requests if no other is ready. */
function hasEndpoint({ spec }: RawObject): boolean {
  return mappingsIn(spec['endpoints']).some(({ conditions }) => {
    const { ready, serving } = mappingOf(conditions);
    return ready !== false || serving === true;
  });
}
