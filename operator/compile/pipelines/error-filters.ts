// In a Pipeline without `flow`, a server's error must not skip the filters that hide data. A user who writes a flow
// decides that with `jumpIf`.

import type { KnownFilter } from './flow-walk.ts';
import type { FlowContent } from './flow.ts';

/** `flow` has the filters in the order in which they are defined. */
export function markErrorFilters(flow: FlowContent, filters: ReadonlyMap<string, KnownFilter>): FlowContent {
  const firstCall = flow.findIndex(({ filter }) => filters.get(filter)?.schema.role === 'forwarder');
  if (firstCall === -1) return flow;
  return flow.map((node, index) =>
    index > firstCall && filters.get(node.filter)?.schema.seesErrors === true ? { ...node, seesErrors: true } : node,
  );
}
